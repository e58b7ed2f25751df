// Divides the ceilings on the rate and on the VUs among the agents of a run.
//
// An agent's part follows from the plan and its stripe alone. So no start waits for a message, and the parts add up to the
// ceiling without any agreement.

import type { Plan, Scenario } from "../types.ts";
import { curveOf } from "./curve.ts";
import { lastStartMs } from "./duration.ts";
import { hasFixedIterations } from "./iteration-shares.ts";
import { type Factor, factorsOf, scaled } from "./scaling.ts";
import { CIRCLE, ownedBelow, type Stripe } from "./stripe.ts";
import { plannedVus } from "./vu-ids.ts";
import { hasVuTime, vusWith } from "./vu-time.ts";

/** The lowest ceilings of the swarm, in iterations per second, VUs and milliseconds. A kind without one is absent. */
export interface Allowed {
  readonly rate?: number;
  readonly vus?: number;
  readonly duration?: number;
}

/** Returns the swarm time from which a run may start no request, or Infinity. */
export function allowedUntilMs(run: { readonly startAtMs: number; readonly allowed?: Allowed | undefined }): number {
  return run.startAtMs + (run.allowed?.duration ?? Number.POSITIVE_INFINITY);
}

/**
 * Iterations may go on for this long after that time, to get their responses and to sleep. With less than the default
 * graceful stop, a test that lasts exactly as long as it may would lose its last iterations.
 */
export const LAST_RESPONSES_MS = 30_000;

/** What an agent knows of its run at `elapsedMs` after the start. */
export interface Moment {
  readonly plan: Plan;
  readonly factors: readonly Factor[];
  readonly stripe: Stripe;
  readonly elapsedMs: number;
}

/** Returns how many iterations the agent's looping VUs may start in a second. They share what the arrival rates leave. */
export function rateAllowance(limit: number, moment: Moment): number {
  const { plan, stripe, elapsedMs } = moment;
  const left = Math.max(0, limit - sumOf(plan.scenarios, (one) => arrivalsOf(one, moment)));
  if (stripe.width === CIRCLE) return left;
  const vusAt = (scenario: Scenario, atMs: number): number =>
    atMs >= scenario.startTimeMs && atMs < lastStartMs(scenario)
      ? loopingVus(scenario, { ...moment, elapsedMs: atMs })
      : 0;
  const own = sumOf(plan.scenarios, (one) => ownedOf(one, stripe, vusAt(one, elapsedMs)));
  // An agent may use a whole second's part at once, so it must leave room for the VUs that others have within a second.
  const endsMs = plan.scenarios.map((one) => lastStartMs(one) - 1).filter((atMs) => Math.abs(atMs - elapsedMs) < 1000);
  const nearMs = [elapsedMs - 1000, elapsedMs, elapsedMs + 1000, ...new Set(endsMs)];
  const all = nearMs.map((atMs) => sumOf(plan.scenarios, (one) => vusAt(one, atMs)));
  // An agent may still have to finish the iterations of a VU that has left its stripe.
  return (left * Math.max(1, own)) / Math.max(1, ...all);
}

/** Returns by what factor arrivals may exceed their planned rate. It is 1 if looping VUs have the rest of the ceiling. */
export function catchUpSpeed(limit: number, moment: Moment): number {
  const { plan, elapsedMs } = moment;
  const loops = (one: Scenario): boolean =>
    elapsedMs >= one.startTimeMs && elapsedMs < lastStartMs(one) && loopingVus(one, moment) > 0;
  if (plan.scenarios.some(loops)) return 1;
  const rateAt = (atMs: number): number =>
    sumOf(plan.scenarios, (one) => arrivalsOf(one, { ...moment, elapsedMs: atMs }));
  // The arrivals that wait were due a while ago, when the rate may have been higher.
  return Math.max(1, limit / Math.max(rateAt(elapsedMs), rateAt(elapsedMs - 1000)));
}

/** Returns how many of the agent's VUs may be busy at once: its own looping VUs, and a part of those that are left. */
export function vuAllowance(limit: number, moment: Moment): number {
  const { plan, stripe, elapsedMs } = moment;
  const begun = plan.scenarios.filter(
    (one) => elapsedMs >= one.startTimeMs && elapsedMs < lastStartMs(one) + one.gracefulStopMs,
  );
  const mostOf = (one: Scenario): number => Math.max(plannedVus(one.executor), loopingVus(one, moment)) || Infinity;
  if (sumOf(begun, mostOf) <= limit) return Number.POSITIVE_INFINITY;
  let left = limit;
  let own = 0;
  // The latest scenarios come first, because the earlier ones may have ended before their time was over.
  for (const scenario of begun.sort((a, b) => b.startTimeMs - a.startTimeMs)) {
    const vus = Math.min(left, loopingVus(scenario, moment));
    own += ownedOf(scenario, stripe, vus);
    left -= vus;
  }
  const below = (position: number): number => Math.round((left * position) / CIRCLE);
  // No other agent can start this one's arrivals, so it needs a VU even if there are more agents than VUs.
  return Math.max(1, own + below(stripe.low + stripe.width) - below(stripe.low));
}

function sumOf(scenarios: readonly Scenario[], valueOf: (scenario: Scenario) => number): number {
  return scenarios.reduce((sum, one) => sum + valueOf(one), 0);
}

/** Returns the rate of a scenario's arrivals, or those of the last second if they were more. */
function arrivalsOf(scenario: Scenario, { factors, elapsedMs }: Moment): number {
  const { executor, startTimeMs } = scenario;
  const sinceMs = elapsedMs - startTimeMs;
  if (!("curve" in executor) || sinceMs < 0) return 0;
  const curve = curveOf(scaled(executor, factorsOf(scenario, factors)));
  return Math.max(
    curve.rateAt(sinceMs),
    curve.firstAtOrAfter(sinceMs) - curve.firstAtOrAfter(Math.max(0, sinceMs - 1000)),
  );
}

function loopingVus(scenario: Scenario, { factors, elapsedMs }: Moment): number {
  const { executor, startTimeMs } = scenario;
  if (hasVuTime(executor)) return vusWith(executor, factorsOf(scenario, factors), elapsedMs - startTimeMs);
  return hasFixedIterations(executor) ? executor.vus : 0;
}

function ownedOf({ firstPlace }: Scenario, stripe: Stripe, vus: number): number {
  return stripe.width === CIRCLE ? vus : ownedBelow(stripe, vus, firstPlace);
}
