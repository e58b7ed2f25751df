// How runs spread over the swarm, what of them is this agent's work, and until when it may do it.

import type { Frame } from "../frame.ts";
import type { TimeSync } from "../gossip/time-sync.ts";
import { DRAIN_GRACE_MS, LEASE_STEP_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunRecord } from "../records.ts";
import { inBatches } from "../runs/batches.ts";
import { endAtMs, isActive, isEnding, stoppedByNow, withdrawn } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import type { GracefulLeave } from "./graceful-leave.ts";

export class Work {
  readonly #out: Outbox;
  readonly #runs: Runs;
  readonly #membership: Membership;
  readonly #leaving: GracefulLeave;
  /** What was told last, by the agent's own clock. */
  #leaseMs = Number.NEGATIVE_INFINITY;

  constructor(out: Outbox, runs: Runs, membership: Membership, leaving: GracefulLeave) {
    this.#out = out;
    this.#runs = runs;
    this.#membership = membership;
    this.#leaving = leaving;
  }

  /** Takes in what another agent says of runs. */
  take({ runs = [], forgotten = [] }: Frame, from: MemberId, nowMs: number): void {
    const news: RunRecord[] = [];
    for (const told of runs) {
      const record = this.#runs.isOurs(told) ? stoppedByNow(told, nowMs) : told;
      const known = this.#runs.get(record.spec.id);
      const merged = this.#runs.merge(record, nowMs);
      if (merged === null) continue;
      news.push(merged);
      // It did not know of the stop, or not when that was, and is left out below.
      if (merged.control.stopAtMs !== null && told.control.stopAtMs !== merged.control.stopAtMs)
        this.#out.send(from, { runs: [merged] });
      // It goes on in another swarm.
      if (known !== undefined && !this.#runs.isOurs(merged)) this.#assign(known, nowMs);
      // A run that ended before I heard of it is history: there is nothing to do for it.
      if (known !== undefined || nowMs < endAtMs(merged)) this.#assign(merged);
    }
    if (news.length > 0) this.#out.spread({ runs: news }, from);
    for (const run of news) {
      const twin = this.#runs.surplusTwin(run, nowMs);
      // One that waits, or has begun, is left to `Publishing`: of that one alone decides.
      if (twin === null || nowMs >= (twin.control.startAtMs ?? Number.NEGATIVE_INFINITY)) continue;
      // Whoever knows both does the same: nobody has to be told.
      const gone = this.#runs.merge(withdrawn(twin), nowMs);
      if (gone !== null) this.#assign(gone);
    }
    this.#runs.takeForgotten(forgotten, nowMs);
  }

  /** What this agent has decided on a run, if anything. */
  change(run: RunRecord | null, nowMs: number): void {
    const merged = run && this.#runs.merge(run, nowMs);
    if (merged !== null) this.announce([merged]);
  }

  /** Runs changed by this agent: over the links, and to everybody at once because they are rare and urgent. */
  announce(runs: readonly RunRecord[]): void {
    for (const run of runs) {
      const frame = { runs: [run] };
      this.#out.push({ kind: "broadcast", frame });
      this.#out.spread(frame, null);
      this.#assign(run);
    }
  }

  /** My shares have changed, or it is known when I leave: then iterations that are still ending have less time, too. */
  assignAll(nowMs: number): void {
    const isLeaving = this.#leaving.atMs() !== Number.POSITIVE_INFINITY;
    for (const run of this.#runs.all())
      if (isActive(run, nowMs) || (isLeaving && isEnding(run, nowMs))) this.#assign(run);
  }

  /** To a member of the swarm that mine becomes part of: which runs there were here. If they are news it tells the others. */
  tellRuns(to: MemberId): void {
    for (const runs of inBatches(this.#runs.all())) this.#out.send(to, { runs });
  }

  /** Before going: whoever was cut off until now may be the only one to know of a run that is still to be done. */
  handOver(nowMs: number): void {
    for (const runs of inBatches(this.#runs.active(nowMs))) this.#out.spread({ runs }, null);
  }

  /** Tells the load threads how long they may offer it, where that has changed: not before I know the time well enough. */
  renewLease(time: TimeSync, nowMs: number): void {
    const { agreement, hasRequestedJoin } = this.#membership;
    const knowsTime = hasRequestedJoin && !time.isCatchingUp(time.localMs(nowMs));
    const until = knowsTime
      ? Math.max(agreement.leaseUntilMs(nowMs), this.#leaving.drainsUntilMs(nowMs))
      : Number.NEGATIVE_INFINITY;
    const untilMs = Number.isFinite(until) ? time.localMs(until) : until;
    if (untilMs === this.#leaseMs || (untilMs > this.#leaseMs && untilMs < this.#leaseMs + LEASE_STEP_MS)) return;
    this.#leaseMs = untilMs;
    this.#out.push({ kind: "lease", untilMs });
  }

  #assign(run: RunRecord, untilMs = Number.POSITIVE_INFINITY): void {
    const { startAtMs, lineage, scaling } = run.control;
    const { agreement } = this.#membership;
    if (startAtMs === null || lineage !== agreement.lineage.id) return;
    const leftAtMs = this.#leaving.atMs();
    const endMs = Math.min(endAtMs(run), leftAtMs, untilMs);
    this.#out.push({
      kind: "assign",
      assignment: {
        run: run.spec.id,
        plan: run.spec.plan,
        startAtMs,
        endAtMs: endMs,
        ...(leftAtMs === Number.POSITIVE_INFINITY ? {} : { graceMs: leftAtMs + DRAIN_GRACE_MS - endMs }),
        segments: agreement.segments(),
        ...(scaling === undefined ? {} : { factors: scaling.factors }),
        ignoresLease: run.spec.plan.onMinority === "hold",
      },
    });
  }
}
