// Computes how long a plan lasts from its executors.

import type { Executor, Plan, Scenario } from "../types.ts";
import { hasFixedIterations } from "./iteration-shares.ts";

/** Returns the length of the period in which an executor starts iterations. */
export function executorDurationMs(executor: Executor): number {
  if (hasFixedIterations(executor)) return executor.maxDurationMs;
  if (executor.kind === "constant-vus") return executor.durationMs;
  return ("curve" in executor ? executor.curve : executor).stages.reduce((sum, stage) => sum + stage.durationMs, 0);
}

/** Returns the time since the start of the run from which a scenario starts no more iterations. */
export function lastStartMs({ startTimeMs, executor, cutAtMs = Number.POSITIVE_INFINITY }: Scenario): number {
  return Math.min(startTimeMs + executorDurationMs(executor), cutAtMs);
}

/** Returns the time from the start of the run until no more iterations start. Cached, since it is needed very often. */
export function durationMs(plan: Plan): number {
  return durations.getOrInsertComputed(plan, () => Math.max(...plan.scenarios.map(lastStartMs)));
}

const durations = new WeakMap<Plan, number>();

/** Returns a bound on `durationMs` that is the same before and during a run, whenever its scenarios start. */
export function maxDurationMs(plan: Plan): number {
  return plan.longestMs ?? durationMs(plan);
}

/** Returns the shortest time that a run can last. Fixed iterations do not count, since they may end at any time. */
export function minDurationMs(plan: Plan): number {
  if (plan.mayEndEarly) return 0;
  const timed = plan.scenarios.filter(({ executor }) => !hasFixedIterations(executor));
  return Math.max(0, ...timed.map(lastStartMs));
}

/** Returns the time from the start of the run by which the last iteration has finished or been interrupted. */
export function endMs(plan: Plan): number {
  return Math.max(...plan.scenarios.map(latestEndMs));
}

/** Returns the time since the start of the run by which a scenario's last iterations are interrupted. */
export function latestEndMs({ after, startTimeMs, executor, gracefulStopMs }: Scenario): number {
  return (after?.latestMs ?? startTimeMs) + executorDurationMs(executor) + gracefulStopMs;
}
