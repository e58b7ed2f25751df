// Measures the load on an endpoint and on its server, so that the timeline can tell a steady rise from a ramp.

import type { Stretch } from "../../metrics/series/answer-times.ts";
import { startMsOf } from "../../metrics/series/per-second.ts";
import { curveOf } from "../../plan/schedule/curve.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import { hasVuTime, vusAt } from "../../plan/schedule/vu-time.ts";
import type { Scenario } from "../../plan/types.ts";
import { lengthOf, overlapMs, type Span, type TimelineInput } from "./found-period.ts";
import type { Load } from "./slowness.ts";

/** The answers that one scenario had from one endpoint. */
export interface Asked {
  readonly endpoint: string;
  readonly scenario: number;
  /** It is undefined if the endpoint has several servers, or if they are not known. Any server may then be its own. */
  readonly server: number | undefined;
  readonly stretches: readonly Stretch[];
}

/** Each scenario has a measure of its own, because a small one that grows would be lost in the sum. */
export function loadIn(span: Span, own: Asked, all: readonly Asked[], input: TimelineInput): Load[] {
  const { scenarios } = input.plan;
  const near = all.filter(({ server }) => server === undefined || own.server === undefined || server === own.server);
  const has = (some: readonly Asked[], i: number): boolean => some.some(({ scenario }) => scenario === i);
  // A scenario that has had no answer may have asked any server.
  const asking = scenarios.filter((_, i) => has(near, i) || !has(all, i));
  return [
    ...asking.map((one) => ({ value: plannedAt((span.fromMs + span.untilMs) / 2, one) })),
    answersIn(span, [own], input),
    answersIn(span, near, input),
    ...(asking.length === scenarios.length ? wholeRunIn(span, input) : []),
  ];
}

function plannedAt(atMs: number, { executor, startTimeMs }: Scenario): number {
  if (atMs < startTimeMs) return 0;
  if ("curve" in executor) return curveOf(executor).rateAt(atMs - startTimeMs);
  return hasVuTime(executor) ? vusAt(executor, atMs - startTimeMs) : 1;
}

/** A script may shift its requests between endpoints, which no plan shows. */
function answersIn(span: Span, asked: readonly Asked[], { elapsedMs }: TimelineInput): Load {
  let count = 0;
  for (const { stretches } of asked)
    for (const { first, end, answers } of stretches) {
      const own = { fromMs: startMsOf(first), untilMs: Math.min(elapsedMs, startMsOf(end)) };
      if (overlapMs(own, span) > 0) count += (answers * overlapMs(own, span)) / lengthOf(own);
    }
  return { value: count / lengthOf(span), doubt: (2 * Math.sqrt(count)) / lengthOf(span) };
}

/** Only these show a load that was changed during the run while a saturated target answered no more than before. */
function wholeRunIn({ fromMs, untilMs }: Span, { plan, merged, widthMs }: TimelineInput): Load[] {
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
  // The median leaves out the intervals that the load covers only in part.
  return loads.map((all) => ({ value: all.sort((a, b) => a - b)[all.length >> 1] ?? 0, doubt: 0.5 }));
}
