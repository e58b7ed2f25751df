// Decides how soon a run can start after the poll that has found the members ready.
//
// Every member must have the start time before it comes, and must have left idle mode and gained a lease. That takes a
// few trips across the swarm. The poll has just made one such trip there and back, with the delays of the network and of
// busy members as they are now. So the lead is a multiple of its duration, and the full lead is for a swarm that is in trouble.

import { QUICK_START, startOf } from "../limits.ts";
import type { Deps, Gather } from "../results/coordinator.ts";
import { count, isEmpty, isWithin } from "../view/bitset.ts";

/** Returns Infinity if the poll says too little, because a member has not responded, is short of CPU or is still joining. */
export function leadAfter(
  { wanted, dialled, askedAtMs, pendingQuery }: Gather,
  { agreement: { slowdown }, members }: Deps,
  nowMs: number,
): number {
  const { view, collected, heardMs } = pendingQuery;
  // An agent that is alone may be about to find a swarm.
  const hasAskedAll = view.size > 1 && count(wanted) === view.size - 1;
  const haveAllResponded = isWithin(wanted, collected.heard) && isEmpty(dialled);
  if (!hasAskedAll || !haveAllResponded || slowdown.isActive) return Number.POSITIVE_INFINITY;
  // A newcomer gets its share only when its view takes effect. A run that began earlier would put its VUs on the others.
  const isJoining = members.all().some(({ id, state }) => state === "alive" && !view.has(id));
  if (isJoining || nowMs < startOf(view.fromWindow)) return Number.POSITIVE_INFINITY;
  return QUICK_START.minLeadMs + QUICK_START.roundTrips * Math.ceil(heardMs - askedAtMs);
}
