// Finds the fixed iterations that have fallen to an agent which refuses the run, so that it can pass them on.
//
// Fixed iterations are divided once, at their scenario's start. A member that refuses a run is normally left out before
// then. On a busy machine that may come too late, and no engine would ever hold the iterations of that member's VUs.

import { placeOfRange, poolsOf, type Range, roundCountOf } from "../../plan/schedule/pools.ts";
import { type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { owns } from "../../plan/schedule/stripe.ts";
import type { Membership } from "../membership/membership.ts";
import type { RunRecord } from "../records.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";

/**
 * Returns the ranges that this agent's engine would have got with `share`, by pool. A pool is missing until it is
 * certain that no other agent got them.
 */
export function refusedRanges(
  run: RunRecord,
  share: readonly Segment[],
  { self, agreement }: Membership,
  nowMs: number,
): Map<number, Range[]> {
  const byPool = new Map<number, Range[]>();
  const { startAtMs, absences = [] } = run.control;
  // An agent that has not heard of its absence cannot know whether that began before the scenario.
  if (startAtMs === null || !absences.some(({ member }) => member === self) || !agreement.hasLease(nowMs))
    return byPool;
  const pools = poolsOf(run.spec.plan);
  for (const [pool, { kind, scenario, vus }] of pools.entries()) {
    const startMs = startAtMs + timedPlanOf(run).scenarios[scenario]!.startTimeMs;
    if (kind !== "iterations" || startMs < agreement.shareKeptSinceMs() || startMs > nowMs) continue;
    const stripe = stripeAt(share, startMs);
    const all = Array.from({ length: vus }, (_, vu) => ({ pool, vu, from: 0, to: roundCountOf(pools[pool]!, vu) }));
    byPool.set(
      pool,
      all.filter((range) => range.to > 0 && owns(stripe, placeOfRange(pools, range))),
    );
  }
  return byPool;
}
