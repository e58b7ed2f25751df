// Divides the load that no agent has reported among the periods that can account for it. Nobody recorded when it was due,
// so each period gets a part in proportion to the load that its agents had, and never much more than that.

import { curveOf } from "../../plan/schedule/curve.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import { type Found, lengthOf, type Span, type TimelineInput } from "./found-period.ts";
import { TAKEOVER_MS } from "./generator-periods.ts";
import { sum } from "./sums.ts";
import type { VuLedger } from "./vu-time.ts";

/** Agents differ in their weights, and their periods are not exact, so a period may take this many times its estimate. */
const MAX_EXCESS = 2;
/** The others have taken over the share of an agent that is out of reach after this long (docs/guarantees.md). */
const MAX_WITHOUT_OWNER_MS = 8000;
/** A lost agent's results are missing from its last report on, and its load moves a little after its removal. */
const MARGIN_MS = 1000;

export function addLostLoad(periods: readonly Found[], input: TimelineInput): void {
  const { iterations, plan } = input;
  const absent = periods.filter(
    ({ kind, detail, wait }) => kind === "agent_lost" || kind === "no_quorum" || detail === "paused" || wait,
  );
  // Fixed iterations have no time at which they are due, so any period can have lost all that its agents had left.
  const isFixed = plan.scenarios.some(({ executor }) => hasFixedIterations(executor));
  const arrivals = absent.map((one) => fractionOf(one, input) * (1 + arrivalsIn(withoutOwner(one, input), input)));
  divided(iterations.lost, arrivals, isFixed ? Number.POSITIVE_INFINITY : MAX_EXCESS).forEach((count, i) => {
    absent[i]!.missedIterations = (absent[i]!.missedIterations ?? 0) + count;
  });
  // VUs that an agent has no room for lose their time too. They are dropped in a period of the target or of the agent.
  const idle = [
    ...new Set([...absent, ...periods.filter((one) => (one.missedIterations ?? 0) > (one.withoutVu ?? 0))]),
  ];
  if (input.vuLedger !== null && idle.length > 0) addLostVuTime(idle, input.vuLedger, input);
}

/** Each live update comes through here with all intervals of the run, so the loop makes no objects. */
function addLostVuTime(periods: readonly Found[], { lostMs, plannedMs }: VuLedger, input: TimelineInput): void {
  const { widthMs, elapsedMs } = input;
  const reaches = periods.map(reachOf);
  const fractions = Float64Array.from(periods, (one) => fractionOf(one, input));
  const [estimates, missedMs] = [new Float64Array(periods.length), new Float64Array(periods.length)];
  for (let index = 0; index < lostMs.length; index++) {
    if (lostMs[index] === 0) continue;
    const fromMs = index * widthMs;
    const vus = plannedMs[index]! / Math.min(widthMs, elapsedMs - fromMs);
    let estimated = 0;
    for (let i = 0; i < periods.length; i++) {
      const coveredMs = Math.min(reaches[i]!.untilMs, fromMs + widthMs) - Math.max(reaches[i]!.fromMs, fromMs);
      // However few the VUs are, any agent may have had one.
      estimated += estimates[i] = coveredMs > 0 ? Math.max(1, fractions[i]! * vus) * coveredMs : 0;
    }
    if (!(estimated > 0)) continue;
    const factor = Math.min(MAX_EXCESS, lostMs[index]! / estimated);
    for (let i = 0; i < periods.length; i++) missedMs[i]! += factor * estimates[i]!;
  }
  for (const [i, one] of periods.entries()) one.missedVuMs = Math.round(missedMs[i]!);
}

/** Returns the arrivals that were planned in a time. */
export function arrivalsIn({ fromMs, untilMs }: Span, { plan, elapsedMs }: TimelineInput): number {
  const counts = plan.scenarios.map(({ executor, startTimeMs }) => {
    if (!("curve" in executor)) return 0;
    const before = (atMs: number): number => curveOf(executor).firstAtOrAfter(Math.min(atMs, elapsedMs) - startTimeMs);
    return before(untilMs) - before(fromMs);
  });
  return sum(counts);
}

/** Returns the part of the load that the agents of a period had. */
export function fractionOf({ kind, count, isTotal, fromMs, wait }: Found, input: TimelineInput): number {
  if (wait) return fractionOf(wait.after, input);
  const isOfAgents = kind === "agent_lost" || kind === "no_quorum" || kind === "overloaded";
  if (!isOfAgents || isTotal || count === undefined) return 1;
  return count / Math.max(count, input.membersAt(fromMs));
}

function reachOf(period: Found): Span {
  const { fromMs, untilMs } = period.wait ?? period;
  return { fromMs: fromMs - MARGIN_MS, untilMs: untilMs + TAKEOVER_MS };
}

function withoutOwner(period: Found, input: TimelineInput): Span {
  const { kind, fromMs, wait } = period;
  if (wait) return wait;
  const isTakenOver = kind !== "agent_lost" && 2 * fractionOf(period, input) < 1;
  const lengthMs = isTakenOver ? Math.min(MAX_WITHOUT_OWNER_MS, lengthOf(period)) : lengthOf(period);
  return { fromMs: fromMs - MARGIN_MS, untilMs: fromMs + lengthMs + MARGIN_MS };
}

/** Divides a whole number in proportion to the estimates. The parts are whole, and each is at most `maxExcess` estimates. */
function divided(total: number, estimates: readonly number[], maxExcess: number): number[] {
  const factor = Math.min(maxExcess, total / sum(estimates) || 0);
  let before = 0;
  return estimates.map((estimate) => {
    const given = Math.round(before);
    before += factor * estimate;
    return Math.round(before) - given;
  });
}
