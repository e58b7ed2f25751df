// Finds out whether a plan needs more VUs at once than the load threads can hold.

import { executorDurationMs } from "../plan/schedule/duration.ts";
import type { Plan, Scenario } from "../plan/types.ts";
import { MAX_IN_FLIGHT_PER_WORKER } from "./limits.ts";

/** Returns a warning if the plan's VUs exceed what `loadThreads` threads can run at once, and otherwise null. */
export function vuLimitWarning(plan: Plan, loadThreads: number): string | null {
  const vus = peakVus(plan);
  const limit = loadThreads * MAX_IN_FLIGHT_PER_WORKER;
  if (vus <= limit) return null;
  const threads = loadThreads === 1 ? "1 load thread holds" : `${loadThreads} load threads hold`;
  return (
    `the plan runs up to ${vus.toLocaleString("en")} VUs at once, but ${threads} at most ${limit.toLocaleString("en")}, ` +
    `so iterations will be dropped; it needs ${threadsNeeded(plan)} load threads in all (more agents, or --workers)`
  );
}

/** Returns the least number of load threads that can hold the plan's VUs. */
export function threadsNeeded(plan: Plan): number {
  return Math.max(1, Math.ceil(peakVus(plan) / MAX_IN_FLIGHT_PER_WORKER));
}

/** Returns the highest number of VUs that run at once. It is reached where a scenario or a stage begins or ends. */
export function peakVus({ scenarios }: Plan): number {
  const courses = scenarios.map(courseOf).filter((course) => course.length > 0);
  let peak = 0;
  for (const { atMs } of courses.flat()) {
    // Evaluate just before and just after each instant, so that back-to-back scenarios are not counted together.
    for (const side of ["before", "after"] as const) {
      const vus = courses.reduce((sum, course) => sum + vusAt(course, atMs, side), 0);
      peak = Math.max(peak, vus);
    }
  }
  return Math.round(peak);
}

interface Point {
  readonly atMs: number;
  readonly vus: number;
}

/** Returns a scenario's VU count over time, as points joined by lines. Arrival-rate scenarios have no planned count. */
function courseOf({ executor, startTimeMs }: Scenario): Point[] {
  if ("curve" in executor) return [];
  if (executor.kind === "ramping-vus") {
    let atMs = startTimeMs;
    const ends = executor.stages.map((stage) => ({ atMs: (atMs += stage.durationMs), vus: stage.target }));
    return [{ atMs: startTimeMs, vus: executor.startVUs }, ...ends];
  }
  const vus = executor.kind === "shared-iterations" ? Math.min(executor.vus, executor.iterations) : executor.vus;
  return [startTimeMs, startTimeMs + executorDurationMs(executor)].map((atMs) => ({ atMs, vus }));
}

function vusAt(course: readonly Point[], atMs: number, side: "before" | "after"): number {
  const next = course.findIndex((point) => (side === "before" ? point.atMs >= atMs : point.atMs > atMs));
  if (next <= 0) return 0;
  const [from, to] = [course[next - 1]!, course[next]!];
  return from.vus + ((to.vus - from.vus) * (atMs - from.atMs)) / (to.atMs - from.atMs);
}
