// A stop that most agents heard of late: when the run ended for them.

import { type Interval, intervalMs } from "../../metrics/results.ts";
import { durationMs } from "../../plan/schedule/duration.ts";
import type { RunRecord } from "../records.ts";

/** Within this all who are not cut off have heard of a stop, and begin nothing more. */
const STOP_SPREADS_MS = 2000;

/**
 * The run as it was offered. A stop given to an agent that was cut off ended nothing for the others: they went on until they heard of it, and
 * what they did is in the counts. `toldAtMs`: of the newest report.
 */
export function stoppedWhenHeard(run: RunRecord, intervals: readonly Interval[], toldAtMs: number): RunRecord {
  const { startAtMs, stopAtMs } = run.control;
  const last = intervals.findLast(({ started }) => started > 0);
  if (startAtMs === null || stopAtMs === null || last === undefined) return run;
  const widthMs = intervalMs(durationMs(run.spec.plan));
  const lastAtMs = startAtMs + last.index * widthMs;
  if (lastAtMs < stopAtMs + STOP_SPREADS_MS) return run;
  return { ...run, control: { ...run.control, stopAtMs: Math.min(lastAtMs + widthMs, toldAtMs) } };
}
