// Spreads run records through the swarm, assigns this agent's share of each run to its load engine, and renews the
// engine's lease.

import { type Segment, stripeAt, withLaterGains } from "../../plan/schedule/schedule.ts";
import { assert } from "../assert.ts";
import type { Frame } from "../frame.ts";
import type { TimeSync } from "../gossip/time-sync.ts";
import { Handovers } from "../handover/handovers.ts";
import { Passes } from "../handover/passes.ts";
import { decisionToSpread, withSpreading } from "../handover/spreading.ts";
import { DRAIN_GRACE_MS, LEASE_RENEWAL_MS, LEASE_STEP_MS, NEVER, windowOf } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunId, RunRecord } from "../records.ts";
import { inBatches } from "../runs/batches.ts";
import { hasWaitedFor } from "../runs/queue-record.ts";
import { setupDataAtMs, setupDataOf } from "../runs/renewal-record.ts";
import { amended, endAtMs, isActive, isEnding, stoppedByNow, withdrawn } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { agreedStartsOf } from "../runs/sequence-record.ts";
import { Decisions } from "./decisions.ts";
import type { GracefulLeave } from "./graceful-leave.ts";

/**
 * The engine's lease ends this much earlier than the agent's, a margin that exceeds the rounding of the engine's clock.
 * Otherwise both this engine and the next owner could start an iteration that is due exactly at the lease's end.
 */
const LEASE_MARGIN_MS = 0.01;

/** After a stop, iterations in flight have this long to end. The guarantee "stop" allows no more. */
const STOP_GRACE_MS = 1000;

interface Shares {
  /** Returns this agent's share of a run, or null while it is not ready for the run. */
  segmentsOf(run: RunRecord, isFirst: boolean): Segment[] | null;
  refusedShareOf(run: RunRecord): Segment[] | null;
}

export class Assignments {
  readonly handovers: Handovers;
  readonly decisions: Decisions;
  readonly passes: Passes;
  readonly #out: Outbox;
  readonly #runs: Runs;
  readonly #membership: Membership;
  readonly #leaving: GracefulLeave;
  readonly #segmentsOf: Shares["segmentsOf"];
  /** The end of the lease that was last sent to the load engine, in local time. */
  #leaseMs = Number.NEGATIVE_INFINITY;
  /** `#checkedMs` is the swarm time of the last lease check. Only heartbeats from `#neededWindow` on may extend the lease. */
  #checkedMs = Number.POSITIVE_INFINITY;
  #neededWindow = Number.NEGATIVE_INFINITY;
  /** The start time that the engine was given for each run. Once a run has begun, the engine cannot change that time. */
  readonly #startsMs = new Map<RunId, number>();

  constructor(
    out: Outbox,
    runs: Runs,
    membership: Membership,
    leaving: GracefulLeave,
    { segmentsOf, refusedShareOf }: Shares,
  ) {
    this.#segmentsOf = segmentsOf;
    this.#out = out;
    this.#runs = runs;
    this.#membership = membership;
    this.#leaving = leaving;
    this.handovers = new Handovers({
      out,
      runs,
      membership,
      leavesAtMs: () => leaving.atMs(),
      isReady: (run) => segmentsOf(run, false) !== null,
      refusedShareOf,
      reassign: (run) => this.#assign(run),
    });
    this.passes = new Passes(out, runs, membership);
    this.decisions = new Decisions({
      out,
      runs,
      membership,
      reassign: (run) => this.#assign(run),
      change: (run, nowMs) => this.change(run, nowMs),
    });
  }

  /** Merges the run records in a peer's frame, forwards the ones that changed, and updates the assignments. */
  take({ runs = [], forgotten = [] }: Frame, from: MemberId, nowMs: number): void {
    const changed: RunRecord[] = [];
    for (const received of runs) {
      // A run without an accepted permit matters only if members have it.
      if (received.spec.refusal !== undefined && !this.#membership.agreement.chain.remembers(from)) continue;
      const record = this.#runs.isOurs(received) ? stoppedByNow(received, nowMs) : received;
      const known = this.#runs.get(record.spec.id);
      const merged = this.#runs.merge(record, nowMs);
      if (merged === null) continue;
      if (nowMs < (this.#startsMs.get(record.spec.id) ?? nowMs)) this.#startsMs.delete(record.spec.id);
      changed.push(merged);
      // The sender has missed that the run was stopped, or has another stop time. Reply directly, because the
      // forwarding below skips the sender.
      if (merged.control.stopAtMs !== null && received.control.stopAtMs !== merged.control.stopAtMs)
        this.#out.send(from, { runs: [merged] });
      // The run continues in another swarm, so this agent's assignment ends now.
      if (known !== undefined && !this.#runs.isOurs(merged)) this.#assign(known, nowMs);
      if (known?.control.turnAtMs !== merged.control.turnAtMs) this.#endGracefulStopsBefore(merged, nowMs);
      // A run that ended before this agent learned of it needs no assignment.
      if (known !== undefined || nowMs < endAtMs(merged)) this.#assign(merged);
    }
    if (changed.length > 0) this.#out.spread({ runs: changed }, from);
    for (const run of changed) {
      const duplicate = this.#runs.duplicateToEnd(run, nowMs);
      // `Publisher` ends a duplicate run that is waiting or has started, because a single member must make that
      // decision.
      if (duplicate === null || nowMs >= (duplicate.control.startAtMs ?? Number.NEGATIVE_INFINITY)) continue;
      // Every agent that knows both duplicates withdraws the same run, so the withdrawal need not be announced.
      const gone = this.#runs.merge(withdrawn(duplicate), nowMs);
      if (gone !== null) this.#assign(gone);
    }
    this.#runs.takeForgotten(forgotten, nowMs);
  }

  /** Returns whether this agent's engine was ever given the run. */
  wasAssigned(run: RunId): boolean {
    return this.#startsMs.has(run);
  }

  /** Assigns a run that this agent has just accepted. */
  reassign(id: RunId): void {
    const run = this.#runs.get(id);
    if (run !== undefined) this.#assign(run);
  }

  /** Spreads a run in which a load thread of this agent is overloaded, if that can help. */
  spread(id: RunId, nowMs: number): void {
    const { agreement, self } = this.#membership;
    const run = this.#runs.get(id);
    if (run === undefined || !agreement.seesMajority(nowMs)) return;
    const decision = decisionToSpread(run, nowMs);
    if (decision !== null) this.change(amended(run, { decisions: [decision] }, self), nowMs);
  }

  /** Merges and announces a change that this agent has made to a run. Does nothing if `run` is null. */
  change(run: RunRecord | null, nowMs: number): void {
    const merged = run && this.#runs.merge(run, nowMs);
    if (merged !== null) this.announce([merged]);
  }

  /**
   * Announces runs that this agent changed. They go over the links and also by broadcast, because changes are rare and
   * urgent.
   */
  announce(runs: readonly RunRecord[]): void {
    for (const batch of inBatches(runs)) {
      const frame = { runs: batch };
      this.#out.push({ kind: "broadcast", frame });
      this.#out.spread(frame, null);
      for (const run of batch) this.#assign(run);
    }
  }

  /**
   * Reassigns all runs after this agent's share has changed or its leave time has become known. A leave also shortens
   * the grace period of iterations that are still finishing.
   */
  assignAll(nowMs: number): void {
    for (const id of this.#startsMs.keys()) if (this.#runs.get(id) === undefined) this.#startsMs.delete(id);
    const isLeaving = this.#leaving.atMs() !== Number.POSITIVE_INFINITY;
    for (const run of this.#runs.all())
      if (isActive(run, nowMs) || (isLeaving && isEnding(run, nowMs))) this.#assign(run);
  }

  /**
   * Sends all known runs to a member of the swarm that this agent is joining. That member forwards any that are new to
   * it.
   */
  sendRuns(to: MemberId): void {
    for (const runs of inBatches(this.#runs.all())) this.#out.send(to, { runs });
  }

  /**
   * Sends the active runs to all linked peers before leaving. After a partition, this agent may be the only one that
   * knows a pending run.
   */
  handOver(nowMs: number): void {
    for (const runs of inBatches(this.#runs.active(nowMs))) this.#out.spread({ runs }, null);
  }

  /**
   * Sends the load threads the end of their lease if it has changed. There is no lease until this agent knows swarm
   * time accurately enough.
   */
  renewLease(time: TimeSync, nowMs: number): void {
    const { agreement, hasRequestedJoin } = this.#membership;
    const knowsTime = hasRequestedJoin && !time.isCatchingUp(time.localMs(nowMs));
    const until = knowsTime
      ? Math.max(agreement.leaseUntilMs(nowMs) - LEASE_MARGIN_MS, this.#leaving.drainsUntilMs(nowMs))
      : Number.NEGATIVE_INFINITY;
    // After a stall, wait for fresh heartbeats. Any rate change among the unread frames is then processed first.
    const hasStalled = nowMs > this.#checkedMs + LEASE_RENEWAL_MS;
    this.#neededWindow = Math.min(windowOf(nowMs) - 1, hasStalled ? Number.POSITIVE_INFINITY : this.#neededWindow);
    this.#checkedMs = nowMs;
    const isBehind = Number.isFinite(until) && agreement.isMember() && agreement.majorityWindow < this.#neededWindow;
    const untilMs = Number.isFinite(until) ? time.localMs(until) : until;
    if (untilMs === this.#leaseMs) return;
    if (untilMs > this.#leaseMs && (isBehind || untilMs < this.#leaseMs + LEASE_STEP_MS)) return;
    this.#leaseMs = untilMs;
    this.#out.push({ kind: "lease", untilMs, shareKeptSinceMs: time.localMs(agreement.shareKeptSinceMs()) });
  }

  /**
   * Returns when a queued run got its turn after this one, or Infinity. An agent that was cut off then may still hold
   * iterations in their graceful stop, which must not go on beside that run.
   */
  #nextTurnMs(run: RunRecord): number {
    const turnsMs = this.#runs.all().flatMap((other) => (hasWaitedFor(other, run) ? other.control.turnAtMs! : []));
    return Math.min(...turnsMs.filter((atMs) => atMs >= endAtMs(run)));
  }

  #endGracefulStopsBefore(queued: RunRecord, nowMs: number): void {
    for (const run of this.#runs.all())
      if (hasWaitedFor(queued, run) && this.wasAssigned(run.spec.id) && isEnding(run, nowMs)) this.#assign(run);
  }

  #assign(run: RunRecord, untilMs = Number.POSITIVE_INFINITY): void {
    const { startAtMs, stopAtMs, lineage, interruptedAtMs, scaling, abort, ceilings } = run.control;
    const { agreement } = this.#membership;
    if (startAtMs === null || lineage !== agreement.lineage.id) return;
    // An agent that joined after the run's end has nothing to interrupt, and must not count as one of its agents.
    if ((interruptedAtMs ?? 0) > endAtMs(run) && !this.#startsMs.has(run.spec.id)) return;
    this.decisions.follow(run);
    const share = this.#segmentsOf(run, !this.wasAssigned(run.spec.id));
    if (share === null) return;
    const own = this.decisions.narrowed(run, share);
    // If this engine started `lagMs` late, delay its takeovers by as much, or it would repeat other agents' iterations.
    const lagMs = this.#startsMs.getOrInsert(run.spec.id, startAtMs) - startAtMs;
    const segments = withSpreading(run, lagMs > 0 ? withLaterGains(own, lagMs) : own);
    assertWithin(segments, share);
    assert(abort === undefined || stopAtMs !== null, "an aborted run has a stop time");
    const leftAtMs = this.#leaving.atMs();
    const endMs = Math.min(endAtMs(run), leftAtMs, untilMs);
    // As in k6, `test.abort()` interrupts the iterations in flight at once.
    const abortedAtMs = abort === undefined ? NEVER : stopAtMs!;
    const graceUntilMs = Math.min(leftAtMs + DRAIN_GRACE_MS, abortedAtMs, this.#nextTurnMs(run));
    const interruptAtMs = Math.min((interruptedAtMs ?? NEVER) + STOP_GRACE_MS, abortedAtMs);
    const setupData = setupDataOf(run.control);
    const starts = agreedStartsOf(run);
    const ranges = this.handovers.ordersOf(run);
    const waits = this.handovers.waitsOf(run, startAtMs + lagMs, segments);
    this.#out.push({
      kind: "assign",
      assignment: {
        run: run.spec.id,
        plan: run.spec.plan,
        startAtMs,
        endAtMs: endMs,
        ...(graceUntilMs !== NEVER && { graceMs: graceUntilMs - endMs }),
        ...(interruptAtMs !== NEVER && { interruptAtMs }),
        ...(ceilings && { allowed: Object.fromEntries(ceilings.map(({ kind, limit }) => [kind, limit])) }),
        segments,
        ...(starts && { starts }),
        ...(ranges === null ? {} : { ranges }),
        ...(waits && { waits }),
        ...(setupData === null ? {} : { setupData }),
        ...(run.spec.plan.renewEveryMs !== undefined &&
          run.control.setup && { setupDataAtMs: setupDataAtMs(run.control) }),
        ...(scaling === undefined ? {} : { factors: scaling.factors }),
        ignoresLease: run.spec.plan.onMinority === "hold",
      },
    });
  }
}

/** Asserts that `segments` are ordered and within `share`. The first may be out of order if swarm time jumped back. */
function assertWithin(segments: readonly Segment[], share: readonly Segment[]): void {
  segments.forEach(({ fromMs }, i) => {
    assert(i < 2 || segments[i - 1]!.fromMs <= fromMs, "the segments of an assignment go forward in time");
    if (segments === share) return;
    // Two segments may begin at the same instant, and then only the second applies.
    const stripe = stripeAt(segments, fromMs);
    if (stripe.width === 0) return;
    const { low, width } = stripeAt(share, fromMs);
    const isWithin = low <= stripe.low && stripe.low + stripe.width <= low + width;
    assert(isWithin, "an assignment lies within the member's stripe");
  });
}
