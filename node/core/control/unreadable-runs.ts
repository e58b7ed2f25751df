// Tells the swarm of the runs whose plan this agent cannot read, and records which members have said so of other runs.
//
// Such an agent has no record of the run, so it can neither report on it nor acknowledge a change. A neighbour therefore
// lists it in the record. The others then leave it out of the load, and never wait for it.

import type { Frame, UnreadableRun } from "../frame.ts";
import { MAX_ACTIVE_RUNS, WINDOW_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunId, RunRecord } from "../records.ts";
import { amended, isUnfinished } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { cannotRead, MAX_UNREADABLE } from "../runs/unreadable-record.ts";

export interface Deps {
  readonly out: Outbox;
  readonly runs: Runs;
  readonly membership: Membership;
  /** Merges and announces a change of a run. */
  change(run: RunRecord, nowMs: number): void;
}

interface Entry {
  readonly reason: string;
  readonly notAfterMs: number;
  toldAtMs: number;
}

export class UnreadableRuns {
  readonly #deps: Deps;
  readonly #own = new Map<RunId, Entry>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Returns the runs that this agent cannot read, and that may be active. Only their plans say when they end. */
  own(nowMs: number): UnreadableRun[] {
    for (const [run, { notAfterMs }] of this.#own) if (nowMs >= notAfterMs) this.#own.delete(run);
    return Array.from(this.#own, ([run, { reason }]) => ({ run, reason }));
  }

  /** The digests of this agent differ from its neighbours', so it gets a skipped run again every second or so. */
  hear({ skipped, unreadable, peerStatus }: Frame, from: MemberId, nowMs: number): void {
    const { out, runs, membership } = this.#deps;
    for (const { run, reason, notAfterMs, control } of skipped ?? []) {
      if (!membership.agreement.view.has(from) || runs.get(run) !== undefined) continue;
      if (control.stopAtMs !== null || peerStatus?.rank === 0) this.#own.delete(run);
      else if (this.#own.has(run) || this.own(nowMs).length < MAX_ACTIVE_RUNS) {
        const entry = this.#own.getOrInsert(run, { reason, notAfterMs, toldAtMs: Number.NEGATIVE_INFINITY });
        // All neighbours send a new run at once, and one of them is enough to record the response.
        if (cannotRead(control, membership.self) || Math.abs(nowMs - entry.toldAtMs) < WINDOW_MS / 2) continue;
        entry.toldAtMs = nowMs;
        out.send(from, { unreadable: [{ run, reason }] });
      }
    }
    for (const one of unreadable ?? []) this.#record(one, from, nowMs);
  }

  /** A newcomer is listed before it joins, so that it never gets a share. */
  #record({ run: id, reason }: UnreadableRun, member: MemberId, nowMs: number): void {
    const { runs, membership, change } = this.#deps;
    const run = runs.get(id);
    if (run === undefined || !isUnfinished(run, nowMs) || cannotRead(run.control, member)) return;
    if ((run.control.unreadable?.length ?? 0) >= MAX_UNREADABLE) return;
    change(amended(run, { unreadable: [{ member, reason }] }, membership.self), nowMs);
  }
}
