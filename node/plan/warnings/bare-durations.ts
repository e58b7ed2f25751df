// Finds durations without a unit. People mean seconds by them as often as milliseconds, so a user's plan must say which.

import type { Format } from "../format.ts";
import type { Problem } from "../syntax/diagnostics.ts";
import type { Values } from "../syntax/is-map.ts";
import { matching } from "./written.ts";

/** The places of a plan that hold a duration, and whose schema accepts a number. */
export const DURATION_PATHS: readonly string[] = [
  "warmUp",
  "renewEvery",
  "start.delay",
  "scenarios.*.startTime",
  "scenarios.*.gracefulStop",
  "scenarios.*.gracefulRampDown",
  "scenarios.*.timeUnit",
  "scenarios.*.duration",
  "scenarios.*.maxDuration",
  "scenarios.*.stages.*.duration",
  "scenarios.*.http.idleTimeout",
  "scenarios.*.pacing",
  "scenarios.*.lateLimit",
  "scenarios.*.defaults.timeout",
  "defaults.timeout",
  "observe.interval",
  "thresholds.*.*.delayAbortEval",
  "thresholds.*.*.window",
];

/** The paths within a step, at any nesting depth, that hold such a duration. */
export const STEP_DURATION_PATHS: readonly string[] = [
  "timeout",
  "expect.maxDuration",
  "until.duration",
  "stream.interval",
  "stream.duration",
];

export function* bareDurations(document: Values, { own }: Format): Generator<Problem> {
  const paths = [...DURATION_PATHS, ...(own?.durations ?? []).map((key) => `${own!.key}.${key}`)];
  for (const [path, value] of matching(document, paths, STEP_DURATION_PATHS))
    if (typeof value === "number" && value !== 0) yield { path, message: `must have a unit: ${value}s or ${value}ms` };
}
