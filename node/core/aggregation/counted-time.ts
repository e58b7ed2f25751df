// Computes the time that a run's counts cover, by which every rate is divided.

import { COUNTED_UNTIL, PHASE_TIME } from "../../metrics/series/series.ts";
import type { Readings } from "./readings.ts";

/** `loadMs` is the time of the load so far. The result includes the warm-up. */
export function countedMsOf(readings: Readings, loadMs: number): number {
  const until = readings.read(COUNTED_UNTIL);
  const phases = readings.read(PHASE_TIME);
  return Math.max(loadMs, until?.type === "gauge" ? until.max : 0) + (phases?.type === "counter" ? phases.sum : 0);
}
