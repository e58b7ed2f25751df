// Computes the time that a run's counts cover, by which every rate is divided, and the time of each scenario.

import { COUNTED_UNTIL, PHASE_TIME, SCENARIO_END } from "../../metrics/series/series.ts";
import type { Tags } from "../../plan/requests.ts";
import { executorDurationMs } from "../../plan/schedule/duration.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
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

/** Returns the seconds by which a count with these tags is divided to give its rate. */
export type RateSeconds = (tags: Tags) => number;

/**
 * A count that selects a scenario covers that scenario's own time, so that a threshold need not allow for the other
 * scenarios. k6 divides every count by the whole run. `lengthsMs` has the time of each scenario so far.
 */
export function rateSecondsOf(
  plan: Plan,
  readings: Readings,
  lengthsMs: readonly number[],
  loadMs: number,
  warmUpMs = 0,
): RateSeconds {
  const ofRun = Math.max(0, countedMsOf(readings, loadMs) - warmUpMs) / 1000;
  if (k6OptionsOf(plan)["ratesAsK6"] === true) return () => ofRun;
  const until = readings.read(COUNTED_UNTIL);
  const lastMs = Math.max(loadMs, until?.type === "gauge" ? until.max : 0);
  const own = new Map(
    plan.scenarios.map(({ name, startTimeMs }, i) => {
      const endMs = startTimeMs + lengthsMs[i]!;
      // The counts of a scenario that lasts to the end also have what it did in the graceful stop.
      const coveredMs = (endMs >= loadMs ? lastMs : endMs) - Math.max(startTimeMs, warmUpMs);
      return [name, lengthsMs[i] === 0 ? 0 : Math.max(0, coveredMs) / 1000];
    }),
  );
  return (tags) => own.get(tags["scenario"]!) ?? ofRun;
}
