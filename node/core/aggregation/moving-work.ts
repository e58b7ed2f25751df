// Detects whether fixed iterations may be in transfer between two agents. Both agents then report that they are done.

import { hasFixedIterations, iterationsDue } from "../../plan/schedule/iteration-shares.ts";
import type { Members } from "../membership/members.ts";
import type { RunRecord } from "../records.ts";
import { endAtMs } from "../runs/run-record.ts";
import type { Merged } from "./merge-reports.ts";

/**
 * How long to wait for unaccounted iterations after the last report or departure. A handover takes a few round trips. A
 * shorter wait could end the run during a slow handover; a longer wait delays the end if iterations were lost.
 */
const MOVING_MS = 3000;

export function mayBeMoving(
  run: RunRecord,
  members: Members,
  { scenarios }: Merged,
  reportedAtMs: number,
  nowMs: number,
): boolean {
  const { startAtMs } = run.control;
  const isShort = ({ scenario: { executor }, totals }: Merged["scenarios"][number]): boolean =>
    hasFixedIterations(executor) && totals.scheduled < iterationsDue(executor);
  if (startAtMs === null || nowMs >= endAtMs(run) || !scenarios.some(isShort)) return false;
  const taking = members.during(startAtMs, nowMs);
  const departedAtMs = taking.reduce(
    (last, { untilMs }) => (Number.isFinite(untilMs) ? Math.max(last, untilMs) : last),
    0,
  );
  return taking.length > 1 && nowMs < Math.max(reportedAtMs, departedAtMs) + MOVING_MS;
}
