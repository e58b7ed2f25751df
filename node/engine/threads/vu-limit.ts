// Finds out whether a plan needs more VUs at once than the load threads or an agent's memory can hold.

import { MAX_IN_FLIGHT_PER_WORKER, MIN_HELD } from "../../budget/limits.ts";
import { TLS_KIB } from "../../budget/sizes.ts";
import { isOverTls } from "../../net/hosts.ts";
import { executorDurationMs } from "../../plan/schedule/duration.ts";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import { CIRCLE } from "../../plan/schedule/stripe.ts";
import type { Plan, Scenario } from "../../plan/types.ts";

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

/** VUs that need less than this together fit any usual agent, so a rough measurement of them is enough. */
export const MIN_CHECKED_BYTES = 128 * 2 ** 20;

/** Returns a warning if this agent's part of the VUs, of `vuBytes` each, needs more memory than `freeBytes`. */
export function memoryWarning(assignment: Assignment, vuBytes: number, freeBytes: number): string | null {
  const vus = ownVus(assignment);
  if ((vus <= MIN_HELD && vus * vuBytes <= MIN_CHECKED_BYTES) || vus * vuBytes <= freeBytes) return null;
  const [count, needed, free] = [vus, (vus * vuBytes) / 2 ** 20, Math.max(0, freeBytes) / 2 ** 20].map((number) =>
    Math.round(number).toLocaleString("en"),
  );
  return (
    `this agent's ${count} VUs will need about ${needed} MiB of memory, but only ${free} MiB are left for them; ` +
    "use more agents or give them more memory"
  );
}

/** Returns a warning if this agent's part of the VUs cannot have a connection each. */
export function connectionsWarning(assignment: Assignment, maxConnections: number): string | null {
  const vus = ownVus(assignment);
  if (vus <= maxConnections) return null;
  return (
    `this agent has ${vus.toLocaleString("en")} VUs, but file descriptors for ${maxConnections.toLocaleString("en")} ` +
    "connections; if each VU needs one, raise ulimit -n or use more agents"
  );
}

function ownVus({ plan, segments }: Assignment): number {
  return Math.ceil((peakVus(plan, true) * (segments.at(-1)?.stripe.width ?? 0)) / CIRCLE);
}

/** Returns the least number of load threads that can hold the plan's VUs. */
export function threadsNeeded(plan: Plan): number {
  return Math.max(1, Math.ceil(peakVus(plan) / MAX_IN_FLIGHT_PER_WORKER));
}

/**
 * Returns the highest number of VUs that run at once, which is reached where a scenario or a stage begins or ends. With
 * `countsIdle`, it includes a script's `preAllocatedVUs`, which need memory even if few of them run.
 */
export function peakVus({ scenarios }: Plan, countsIdle = false): number {
  const courses = scenarios.map((scenario) => courseOf(scenario, countsIdle)).filter((course) => course.length > 0);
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

/** Returns a scenario's VU count over time, as points joined by lines. */
function courseOf({ executor, startTimeMs }: Scenario, countsIdle: boolean): Point[] {
  const span = [startTimeMs, startTimeMs + executorDurationMs(executor)];
  if ("curve" in executor) return countsIdle ? span.map((atMs) => ({ atMs, vus: executor.preAllocatedVUs ?? 0 })) : [];
  if (executor.kind === "ramping-vus") {
    let atMs = startTimeMs;
    const ends = executor.stages.map((stage) => ({ atMs: (atMs += stage.durationMs), vus: stage.target }));
    return [{ atMs: startTimeMs, vus: executor.startVUs }, ...ends];
  }
  const vus = executor.kind === "shared-iterations" ? Math.min(executor.vus, executor.iterations) : executor.vus;
  return span.map((atMs) => ({ atMs, vus }));
}

function vusAt(course: readonly Point[], atMs: number, side: "before" | "after"): number {
  const next = course.findIndex((point) => (side === "before" ? point.atMs >= atMs : point.atMs > atMs));
  if (next <= 0) return 0;
  const [from, to] = [course[next - 1]!, course[next]!];
  return from.vus + ((to.vus - from.vus) * (atMs - from.atMs)) / (to.atMs - from.atMs);
}

/** Returns what TLS adds to each connection of a test. Code may build its URLs as it runs, and is then taken to use TLS. */
export function tlsKiBOf({ targets }: Pick<Plan, "targets">): number {
  return targets.length === 0 || targets.some((target) => isOverTls(new URL(target))) ? TLS_KIB : 0;
}
