// Makes periods of the times in which endpoints were slow, or slowed down steadily (slowness.ts).

import { ANSWER_TIMES, stretchesOf } from "../../metrics/series/answer-times.ts";
import { PER_SECOND, perSlotOf } from "../../metrics/series/per-second.ts";
import { OTHER } from "../../metrics/series/series.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import type { Found, Span, TimelineInput } from "./found-period.ts";
import { concurrent, endpointCountOf, isOngoing, spanOf, sumIn } from "./found-period.ts";
import { arrivalsIn } from "./lost-load.ts";
import { compareText, tagOf } from "./series-table.ts";
import { slownessOf, type Surroundings } from "./slowness.ts";
import { sum } from "./sums.ts";

export function slowPeriodsOf(input: TimelineInput): Found<"slow" | "slowing">[] {
  const { merged, elapsedMs, isFinal, widthMs } = input;
  const around = {
    rows: rowsOf(input),
    knownUntilMs: elapsedMs,
    widthMs,
    loadIn: (span: Span) => loadIn(span, input),
  };
  const hasNames = endpointCountOf(input) > 1;
  const byEndpoint = [...merged.readings.tableOf(ANSWER_TIMES).by("endpoint")].sort(([a], [b]) => compareText(a, b));
  // Each scenario is judged by itself, because two of them may ask one endpoint for different work.
  const all = byEndpoint.flatMap(([endpoint, series]) =>
    [...Map.groupBy(series, (one) => tagOf(one, "scenario")).values()]
      .flatMap((own) => slownessOf(stretchesOf(own), around))
      .map((one) => ({ ...one, names: hasNames && endpoint !== OTHER ? [endpoint] : [] })),
  );
  let answers: number[] | undefined;
  // The endpoints that were slow at the same time make one period, with the durations of the one with the most requests.
  return concurrent(all, (a, b) => a.kind === b.kind).map((group) => {
    const [main, span, count] = [group[0], spanOf(group), sum(group.map((one) => one.count))];
    return {
      ...main,
      ...span,
      count,
      share: Math.min(
        1,
        count / sumIn((answers ??= perSlotOf(merged.readings.tableOf(PER_SECOND.answered).all)), span),
      ),
      names: [...new Set(group.flatMap(({ names }) => names))],
      slowMs: Number(main.slowMs.toPrecision(2)),
      usualMs: Number(main.usualMs.toPrecision(2)),
      ongoing: isOngoing(span.untilMs + (isFinal ? 0 : main.slowMs), input),
    };
  });
}

/** A row is read only once it is needed, which in a healthy run is never. */
export function rowsOf({ merged }: TimelineInput): Surroundings["rows"] {
  const [table, rows] = [merged.readings.tableOf(PER_SECOND.answered), new Map<string, number[]>()];
  return (key) => rows.getOrInsertComputed(key, () => perSlotOf(table.select({ key })));
}

function loadIn({ fromMs, untilMs }: Span, input: TimelineInput): number[] {
  const { plan, merged, widthMs } = input;
  const hasArrivals = plan.scenarios.some(({ executor }) => "curve" in executor);
  // Fixed iterations have no VU time. With arrivals, the busy VUs would be an effect of the slowness.
  const isFixed = !hasArrivals && plan.scenarios.some(({ executor }) => hasFixedIterations(executor));
  const own = merged.intervals.filter(({ index }) => (index + 1) * widthMs > fromMs && index * widthMs < untilMs);
  const loads = [
    own.map(({ vuMs = 0 }) => vuMs),
    own.map(({ vus = 0 }) => (isFixed ? vus : 0)),
    // The iterations of VUs vary by chance, and their root varies by less than one.
    own.map(({ started, dropped }) => Math.sqrt(started + dropped)),
  ];
  const arrivals = (arrivalsIn({ fromMs, untilMs }, input) * widthMs) / (untilMs - fromMs);
  // The median leaves out the intervals that the load covers only in part.
  return [arrivals, ...loads.map((all) => all.sort((a, b) => a - b)[all.length >> 1] ?? 0)];
}
