// Numbers the iterations of constant or ramping VUs by their VU and their time, which needs no coordination.

import { MAX_FACTOR } from "../../plan/schedule/scaling.ts";

/** VU numbers fall into groups. Group 0 has the planned VUs, and each further group doubles the total for scaling up. */
const GROUPS = 1 + Math.ceil(Math.log2(MAX_FACTOR + 1));

/** Converts elapsed time to ticks of `GROUPS` microseconds. No request is that fast, so a VU never repeats a tick. */
export function tickAt(elapsedMs: number): number {
  return Math.floor((elapsedMs * 1000) / GROUPS);
}

/**
 * Returns a number that is unique to the VU and the tick. It does not depend on the run's scaling, of which an agent
 * may learn late. It is exact while VUs * microseconds stays below 2^53, which allows 10,000 planned VUs for ten days.
 */
export function timedNumber(vu: number, plannedVus: number, tick: number): number {
  const multiple = Math.floor(vu / plannedVus);
  const group = 32 - Math.clz32(multiple);
  return (vu % plannedVus) + plannedVus * (group + GROUPS * (multiple + (1 << group) * tick));
}
