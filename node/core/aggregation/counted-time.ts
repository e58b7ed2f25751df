// Computes the time that a run's counts cover, by which every rate is divided, and the time of each scenario.

import { COUNTED_UNTIL, PHASE_TIME, SCENARIO_END } from "../../metrics/series/series.ts";
import { executorDurationMs } from "../../plan/schedule/duration.ts";
import type { Scenario } from "../../plan/types.ts";
import type { Readings } from "./readings.ts";

/** `loadMs` is the time of the load so far. The result includes the warm-up. */
export function countedMsOf(readings: Readings, loadMs: number): number {
  const until = readings.read(COUNTED_UNTIL);
  const phases = readings.read(PHASE_TIME);
  return Math.max(loadMs, until?.type === "gauge" ? until.max : 0) + (phases?.type === "counter" ? phases.sum : 0);
}

/** Returns for how long a scenario has run. `isDone` says that no fixed iterations are left, so that their end is known. */
export function scenarioMsOf(readings: Readings, scenario: Scenario, isDone: boolean, elapsedMs: number): number {
  const { name, startTimeMs, executor } = scenario;
  const end = isDone ? readings.read(SCENARIO_END, { scenario: name }) : null;
  const endMs = Math.min(elapsedMs, end?.type === "gauge" ? end.max : elapsedMs);
  return Math.max(0, Math.min(endMs - startTimeMs, executorDurationMs(executor)));
}
