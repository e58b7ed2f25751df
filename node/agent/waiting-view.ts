// Describes what a run waits for, for its summary, the list of runs and the response to its publication.

import type { SwarmMachine } from "../core/machine.ts";
import type { RunRecord } from "../core/records.ts";
import { ownerOf } from "../core/runs/actions.ts";
import { awaitsTurn } from "../core/runs/queue-record.ts";
import { isActive } from "../core/runs/run-record.ts";
import type { Runs } from "../core/runs/runs.ts";
import type { Summary } from "../core/summary-type.ts";
import { durationMs } from "../plan/schedule/duration.ts";
import { isForever } from "../plan/syntax/forever.ts";

/** Each of a hundred waiting runs could otherwise list all others. */
const MAX_LISTED = 5;

export type Waiting = Pick<Summary, "queued" | "awaitsUpgradeOf">;

export function waitingOf(run: RunRecord, machine: SwarmMachine, nowMs: number): Waiting {
  if (!isActive(run, nowMs) || !machine.runs.isOurs(run)) return {};
  const outdated = run.control.lineage === null || awaitsTurn(run) ? machine.outdated() : [];
  return {
    ...(awaitsTurn(run) && queuedOf(run, machine.runs, nowMs)),
    ...(outdated.length > 0 && { awaitsUpgradeOf: outdated.map((id) => machine.members.nameOf(id)).sort() }),
  };
}

function queuedOf(run: RunRecord, runs: Runs, nowMs: number): Waiting {
  const ahead = runs.aheadOf(run, nowMs).map(({ spec, control }) => ({
    run: spec.id,
    ...ownerOf(control),
    ...(isForever(durationMs(spec.plan)) && control.stopAtMs === null && { endless: true as const }),
  }));
  const firstEndless = ahead.find(({ endless }) => endless);
  const behind = ahead.filter((one, index) => index < MAX_LISTED || one === firstEndless);
  return { queued: { runsAhead: ahead.length, behind } };
}
