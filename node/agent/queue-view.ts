// Describes what a queued run waits for, for its summary, the list of runs and the response to its publication.

import type { RunRecord } from "../core/records.ts";
import { ownerOf } from "../core/runs/actions.ts";
import { awaitsTurn } from "../core/runs/queue-record.ts";
import { isActive } from "../core/runs/run-record.ts";
import type { Runs } from "../core/runs/runs.ts";
import type { Queued } from "../core/summary-type.ts";
import { durationMs } from "../plan/schedule/duration.ts";
import { isForever } from "../plan/syntax/forever.ts";

/** Each of a hundred waiting runs could otherwise list all others. */
const MAX_LISTED = 5;

export function queuedOf(run: RunRecord, runs: Runs, nowMs: number): { queued?: Queued } {
  if (!awaitsTurn(run) || !isActive(run, nowMs) || !runs.isOurs(run)) return {};
  const ahead = runs.aheadOf(run, nowMs).map(({ spec, control }) => ({
    run: spec.id,
    ...ownerOf(control),
    ...(isForever(durationMs(spec.plan)) && control.stopAtMs === null && { endless: true as const }),
  }));
  const firstEndless = ahead.find(({ endless }) => endless);
  const behind = ahead.filter((one, index) => index < MAX_LISTED || one === firstEndless);
  return { queued: { runsAhead: ahead.length, behind } };
}
