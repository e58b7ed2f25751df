// Makes periods of the times in which endpoints were slow, or slowed down steadily (slowness.ts).

import { ANSWER_TIMES, SERVER, stretchesOf } from "../../metrics/series/answer-times.ts";
import { PER_SECOND, perSlotOf } from "../../metrics/series/per-second.ts";
import { type Gauge, OTHER } from "../../metrics/series/series.ts";
import type { Found, TimelineInput } from "./found-period.ts";
import { concurrent, endpointCountOf, isOngoing, spanOf, sumIn } from "./found-period.ts";
import { compareText, tagOf } from "./series-table.ts";
import { type Asked, loadIn } from "./server-load.ts";
import { slownessOf, type Surroundings } from "./slowness.ts";
import { sum } from "./sums.ts";

export function slowPeriodsOf(input: TimelineInput): Found<"slow" | "slowing">[] {
  const { merged, elapsedMs, isFinal, widthMs } = input;
  const around = { rows: rowsOf(input), knownUntilMs: elapsedMs, widthMs };
  const hasNames = endpointCountOf(input) > 1;
  const asked = askedOf(input);
  const all = asked.flatMap((own) =>
    slownessOf(own.stretches, { ...around, loadIn: (span) => loadIn(span, own, asked, input) }).map((one) => ({
      ...one,
      names: hasNames && own.endpoint !== OTHER ? [own.endpoint] : [],
    })),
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

/** Each scenario is judged by itself, because two of them may ask one endpoint for different work. */
function askedOf({ merged: { readings } }: TimelineInput): Asked[] {
  const byEndpoint = [...readings.tableOf(ANSWER_TIMES).by("endpoint")].sort(([a], [b]) => compareText(a, b));
  return byEndpoint.flatMap(([endpoint, series]) => {
    const hashes = readings.tableOf(SERVER).by("endpoint").get(endpoint)?.[0]?.value as Gauge | undefined;
    const server = hashes?.min === hashes?.max ? hashes?.min : undefined;
    const byScenario = [...Map.groupBy(series, (one) => Number(tagOf(one, "scenario")))];
    return byScenario.map(([scenario, own]) => ({ endpoint, scenario, server, stretches: stretchesOf(own) }));
  });
}
