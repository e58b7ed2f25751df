// Divides the load that no agent has reported among the periods that can account for it. Nobody recorded when it was due,
// so each period gets a part in proportion to the load that its agents had, and never much more than that.

import { curveOf } from "../../plan/schedule/curve.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import { type Cost, type Found, lengthOf, type Span, type TimelineInput } from "./found-period.ts";
import { TAKEOVER_MS, withholdsLoad } from "./generator-periods.ts";
import { sum } from "./sums.ts";
import type { VuLedger } from "./vu-time.ts";

/** Agents differ in their weights, and their periods are not exact, so a period may take this many times its estimate. */
const MAX_EXCESS = 2;
/** The others have taken over the share of an agent that is out of reach after this long (docs/guarantees.md). */
const MAX_WITHOUT_OWNER_MS = 8000;
/** A lost agent's results are missing from its last report on, and its load moves a little after its removal. */
const MARGIN_MS = 1000;

/** `dropped` has what the periods have cost in iterations that the agents did report. */
export function lostLoadOf(periods: readonly Found[], dropped: readonly Cost[], input: TimelineInput): Cost[] {
  const { iterations, plan, vuLedger } = input;
  const absent = periods.filter((one) => withholdsLoad(one) || (one.kind === "overloaded" && one.detail === "paused"));
  // Fixed iterations have no time at which they are due, so any period can have lost all that its agents had left.
  const isFixed = plan.scenarios.some(({ executor }) => hasFixedIterations(executor));
  const arrivals = absent.map((one) => fractionOf(one, input) * (1 + arrivalsIn(withoutOwner(one, input), input)));
  const counts = divided(iterations.lost, arrivals, isFixed ? Number.POSITIVE_INFINITY : MAX_EXCESS);
  const costs = absent.map((period, i) => ({ period, missedIterations: counts[i]! }));
  // VUs that an agent has no room for lose their time too. They are dropped in a period of the target or of the agent.
  const full = dropped.filter((one) => one.missedIterations && !one.withoutVu).map(({ period }) => period);
  const idle = [...new Set([...absent, ...full])];
  return vuLedger === null || idle.length === 0 ? costs : [...costs, ...lostVuTimeOf(idle, vuLedger, input)];
}

/** Each live update comes through here with all intervals of the run, so the loop makes no objects. */
function lostVuTimeOf(periods: readonly Found[], { lostMs, plannedMs }: VuLedger, input: TimelineInput): Cost[] {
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
  return periods.map((period, i) => ({ period, missedVuSeconds: Math.round(missedMs[i]!) / 1000 }));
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
export function fractionOf(one: Found, input: TimelineInput): number {
  if (one.kind === "renewal" && one.wait) return fractionOf(one.wait.after, input);
  if (one.kind !== "agent_lost" && one.kind !== "no_quorum" && one.kind !== "overloaded" && one.kind !== "unreachable")
    return 1;
  return one.count === undefined || "total" in one ? 1 : one.count / Math.max(one.count, input.membersAt(one.fromMs));
}

function reachOf(period: Found): Span {
  const { fromMs, untilMs } = (period.kind === "renewal" && period.wait) || period;
  return { fromMs: fromMs - MARGIN_MS, untilMs: untilMs + TAKEOVER_MS };
}

function withoutOwner(period: Found, input: TimelineInput): Span {
  const { kind, fromMs } = period;
  if (kind === "renewal" && period.wait) return period.wait;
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
