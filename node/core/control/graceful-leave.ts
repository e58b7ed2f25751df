// Leaves the swarm gracefully. First this agent's share of the load moves to other members. Then its iterations finish
// and its results are handed over. After that the agent may exit.

import {
  DRAIN_MS,
  LATE_DRAIN_MS,
  LEAVE_ADOPTION_MS,
  LEAVE_JOINING_MS,
  LEAVE_POLL_MS,
  LEAVE_TIMEOUT_MS,
  NEVER,
  SLOW_LEAVE_TIMEOUT_MS,
} from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { RunRecord } from "../records.ts";
import type { Results } from "../results/results.ts";
import { endAtMs } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";

/** If an engine has sent any load, its first report arrives within this time after the run's start. */
const FIRST_REPORT_MS = 2500;

export class GracefulLeave {
  readonly #membership: Membership;
  readonly #runs: Runs;
  readonly #results: Results;
  #begunMs = NEVER;
  /** This agent's share of the load ends at this swarm time. */
  #atMs = NEVER;
  #isDone = false;
  /** True once a quorum is known to have adopted a view without this agent. */
  #isAdopted = false;

  constructor(membership: Membership, runs: Runs, results: Results) {
    this.#membership = membership;
    this.#runs = runs;
    this.#results = results;
  }

  begin(nowMs: number): void {
    if (this.#begunMs !== NEVER) return;
    this.#begunMs = nowMs;
    this.#membership.leave();
  }

  /** Returns when this agent's share of the load ends, or Infinity if that is not known yet. */
  atMs(): number {
    return this.#atMs;
  }

  /**
   * Returns until when iterations in flight may continue after the share has moved. Returns -Infinity unless the
   * members have agreed on the leave, so an agent that is partitioned while it leaves gets no time to drain.
   */
  drainsUntilMs(nowMs: number): number {
    const isAgreed = this.#atMs !== NEVER && nowMs >= this.#membership.own().untilMs;
    return isAgreed ? this.#atMs + DRAIN_MS : Number.NEGATIVE_INFINITY;
  }

  /**
   * Advances the leave, and returns true once, when the agent may exit. The exit waits up to `DRAIN_MS` for
   * `isHandedOver` to return true.
   */
  turn(nowMs: number, isHandedOver: () => boolean): boolean {
    if (this.#begunMs === NEVER || this.#isDone) return false;
    if (this.#atMs === NEVER) this.#atMs = this.#endMs(nowMs);
    const { agreement } = this.#membership;
    this.#isAdopted ||= !agreement.isMember() && agreement.isAdoptedByQuorum();
    this.#isDone = !this.#awaitsAdoption(nowMs) && this.#mayExit(nowMs, isHandedOver);
    return this.#isDone;
  }

  nextMs(nowMs: number): number {
    if (this.#begunMs === NEVER || this.#isDone) return NEVER;
    if (this.#atMs === NEVER) return Math.min(nowMs + LEAVE_POLL_MS, this.#timeoutAtMs());
    if (nowMs >= this.#atMs && this.#awaitsAdoption(nowMs)) return nowMs + LEAVE_POLL_MS;
    return [this.#atMs, this.#atMs + DRAIN_MS].find((atMs) => nowMs < atMs) ?? this.#atMs + LATE_DRAIN_MS;
  }

  /**
   * Returns when this agent's share ends. That is the agreed takeover time, or now if no run is active, no member can
   * take over or the leave has timed out. Returns Infinity while agreement is pending.
   */
  #endMs(nowMs: number): number {
    const { untilMs, fromMs } = this.#membership.own();
    if (untilMs !== NEVER) return this.#runs.active(nowMs).length === 0 ? Math.min(untilMs, nowMs) : untilMs;
    if (this.#isStillJoining(nowMs)) return NEVER;
    const endsNow = fromMs === NEVER || this.#membership.isLastToGo() || nowMs >= this.#timeoutAtMs();
    return endsNow ? nowMs : NEVER;
  }

  #timeoutAtMs(): number {
    return this.#begunMs + (this.#membership.agreement.slowdown.isActive ? SLOW_LEAVE_TIMEOUT_MS : LEAVE_TIMEOUT_MS);
  }

  /**
   * Returns true if the leave should wait briefly, for one of two reasons. A pending vote may still admit this agent
   * and give it load that nobody would send. Or the agent has just started, and may be the only one that knows a run.
   */
  #isStillJoining(nowMs: number): boolean {
    const { agreement, hasRequestedJoin } = this.#membership;
    if (!agreement.isMember()) return hasRequestedJoin && nowMs < this.#begunMs + LEAVE_JOINING_MS;
    const isNew = agreement.view.size === 1 && nowMs < agreement.lineage.bornMs + LEAVE_JOINING_MS;
    return isNew && this.#runs.active(nowMs).some(({ control }) => control.lineage === null);
  }

  /**
   * Returns true until a quorum has adopted the view without this agent. In a swarm of two, the first member is a
   * quorum alone, so it may be the only one that knows that view. If it exited, the other would never regain a quorum.
   */
  #awaitsAdoption(nowMs: number): boolean {
    if (this.#isAdopted || nowMs >= this.#begunMs + LEAVE_ADOPTION_MS) return false;
    const wasRemoved = this.#membership.own().untilMs !== NEVER;
    return wasRemoved && !this.#membership.isLastToGo() && this.#runs.active(nowMs).length > 0;
  }

  /** Returns whether this agent's share has moved and its iterations have finished or used up their drain time. */
  #mayExit(nowMs: number, isHandedOver: () => boolean): boolean {
    if (nowMs < this.#atMs) return false;
    if (nowMs >= this.#atMs + LATE_DRAIN_MS) return true;
    const { id, fromMs } = this.#membership.own();
    // The engine has interrupted its iterations by now, but on a busy machine its last report comes late.
    if (nowMs >= this.#atMs + DRAIN_MS)
      return this.#runs
        .all()
        .filter((run) => this.#runs.isOurs(run) && this.#results.hasReported(run.spec.id, id))
        .every((run) => this.#results.isDone(run.spec.id, id));
    if (!isHandedOver()) return false;
    // A run that was stopped before its first report may still have sent load. Even a stop time just before the run's
    // start does not rule that out, because the stop may have arrived late.
    const mayHaveSent = (run: RunRecord): boolean =>
      endAtMs(run) > run.control.startAtMs! || nowMs < run.control.startAtMs! + FIRST_REPORT_MS;
    const tookPart = (run: RunRecord): boolean => this.#runs.isOurs(run) && endAtMs(run) > fromMs && mayHaveSent(run);
    return this.#runs
      .all()
      .filter(({ control }) => control.startAtMs !== null && control.startAtMs < this.#atMs)
      .filter((run) => tookPart(run) || this.#results.hasReported(run.spec.id, id))
      .every((run) => this.#results.isDone(run.spec.id, id));
  }
}
