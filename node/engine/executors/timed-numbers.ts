// Numbers each iteration of constant-vus or ramping-vus by its VU and its start time, so agents need not coordinate.

import { MAX_FACTOR } from "../../plan/schedule/scaling.ts";

/** VU numbers fall into groups. Group 0 has the planned VUs. Each further group doubles the total, for scaled-up runs. */
const GROUPS = 1 + Math.ceil(Math.log2(MAX_FACTOR + 1));

/** Converts elapsed time to ticks of `GROUPS` microseconds. Any request takes longer, so a VU never sees a tick twice. */
export function tickAt(elapsedMs: number): number {
  return Math.floor((elapsedMs * 1000) / GROUPS);
}

/**
 * Returns a number that is unique to the VU and the tick. The number does not depend on how the run is scaled, because
 * an agent may learn of a change late. It is exact while VUs * microseconds stays below 2^53, which allows 10,000
 * planned VUs for ten days.
 */
export function timedNumber(vu: number, plannedVus: number, tick: number): number {
  const multiple = Math.floor(vu / plannedVus);
  const group = 32 - Math.clz32(multiple);
  return (vu % plannedVus) + plannedVus * (group + GROUPS * (multiple + (1 << group) * tick));
}
