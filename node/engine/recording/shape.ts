// Computes the size of a thread's shared counters for a plan: the numbers of scenarios and of time series intervals.

import { intervalMs, LAST_INTERVAL } from "../../metrics/results.ts";
import { endMs, maxDurationMs } from "../../plan/schedule/duration.ts";
import type { Plan } from "../../plan/types.ts";
import type { ArenaShape } from "./arena-layout.ts";

/**
 * At most this many intervals are reserved for the time after the plan's end. Later responses count in the last one.
 */
const MAX_CLOSING_INTERVALS = 120;

export function shapeOf(plan: Plan): ArenaShape {
  const widthMs = intervalMs(maxDurationMs(plan));
  const closing = Math.min(MAX_CLOSING_INTERVALS, Math.ceil((endMs(plan) - maxDurationMs(plan)) / widthMs));
  const intervals = Math.max(1, Math.ceil(maxDurationMs(plan) / widthMs)) + closing + 1;
  return { scenarios: plan.scenarios.length, intervals: Math.min(intervals, LAST_INTERVAL + 1) };
}
