// Corrects the record of a run whose stop reached most agents late, or came after its planned end.

import { type Interval, intervalMs } from "../../metrics/results.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import type { RunRecord } from "../records.ts";
import type { Merged } from "./merge-reports.ts";

/** Within this time a stop reaches every agent that is not partitioned, and those agents start no more iterations. */
const STOP_SPREADS_MS = 2000;

/**
 * Returns the run with the stop time at which load actually ended. If the stop was given to a partitioned agent, the
 * other agents continued until they received it, and their work is in the counts. `reportedAtMs` is the time of the
 * newest report.
 */
export function withEffectiveStop(run: RunRecord, intervals: readonly Interval[], reportedAtMs: number): RunRecord {
  const { startAtMs, stopAtMs } = run.control;
  const last = intervals.findLast(({ started }) => started > 0);
  if (startAtMs === null || stopAtMs === null || last === undefined) return run;
  const widthMs = intervalMs(maxDurationMs(run.spec.plan));
  const lastAtMs = startAtMs + last.index * widthMs;
  if (lastAtMs < stopAtMs + STOP_SPREADS_MS) return run;
  return { ...run, control: { ...run.control, stopAtMs: Math.min(lastAtMs + widthMs, reportedAtMs) } };
}

/**
 * Returns the run as stopped if a stop after its planned end has interrupted iterations. The agent that took the stop
 * records that too, but only once it has heard from the others, and the run must not pass in the meantime.
 */
export function withStopAfterEnd(
  run: RunRecord,
  { scenarios }: Pick<Merged, "scenarios">,
  reportedAtMs: number,
): RunRecord {
  const { stopAtMs, interruptedAtMs = Number.POSITIVE_INFINITY } = run.control;
  if (stopAtMs !== null || reportedAtMs < interruptedAtMs) return run;
  if (!scenarios.some(({ totals }) => totals.interrupted > 0)) return run;
  return { ...run, control: { ...run.control, stopAtMs: interruptedAtMs, stopReason: "stopped" } };
}
