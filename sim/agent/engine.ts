// The load engine of a simulated agent. It runs the production engine, or in large swarms only tracks which fraction of
// the rate the agent offers.

import type { In } from "../../node/core/events.ts";
import type { Snapshot } from "../../node/metrics/results.ts";
import { NOTHING_HELD } from "../../node/plan/schedule/moving-vus.ts";
import type { WithRanges } from "../../node/plan/schedule/pools.ts";
import type { Assignment } from "../../node/plan/schedule/schedule.ts";
import type { Pass } from "../../node/plan/schedule/vu-passing.ts";
import { SharedClock } from "../../node/timing/clock.ts";
import { type Recorded, recordedBy, withRecorded } from "./recorded.ts";
import { Share } from "./share.ts";
import { Threads, type ThreadsOptions } from "./threads.ts";

export interface EngineOptions extends Omit<ThreadsOptions, "target"> {
  /** The agent records this many values of the tag `user`. */
  readonly users: number;
  /** With null, only shares are simulated. */
  readonly target: ThreadsOptions["target"] | null;
  /** If true, the engine offers no load before its first lease. If false, it starts with an unbounded lease. */
  readonly needsLease: boolean;
  /** Gives an input to the agent's state machine. */
  input(input: In): void;
}

export class SimulatedEngine {
  /** The fixed iterations that this engine still had to start when its process ended. */
  abandoned = 0;
  readonly #options: EngineOptions;
  readonly #clock: SharedClock;
  readonly #threads: Threads | null;
  /** The runs that have not had their last report. */
  readonly #shares = new Map<string, Share>();
  readonly #recorded = new Map<string, Recorded[]>();
  /** The largest fraction of the rate that this engine can send. It is finite only while the engine is saturated. */
  #ceiling = Number.POSITIVE_INFINITY;

  constructor(options: EngineOptions) {
    const { clock, queue, target, input } = options;
    this.#options = options;
    this.#clock = new SharedClock(0, undefined, () => clock.at(queue.nowMs));
    if (!options.needsLease) this.#clock.setLease(Number.POSITIVE_INFINITY);
    this.#threads =
      target &&
      new Threads({ ...options, target }, this.#clock, {
        onSnapshot: (snapshot) => this.#report(snapshot),
        onHolds: (run, holds) => input({ kind: "holds", run, holds }),
        onVuEvent: input,
        onError: (error) => {
          throw error;
        },
      });
  }

  /** Swarm time minus local time, as last reported by the state machine. */
  get offsetMs(): number {
    return this.#clock.swarmOf(0);
  }

  get hasRuns(): boolean {
    return this.#shares.size > 0;
  }

  assign(assignment: Assignment): void {
    const { run, waits } = assignment;
    if (this.#recorded.has(run) && !this.#shares.has(run)) return;
    const nowMs = this.#clock.nowMs();
    this.#shares.getOrInsertComputed(run, () => new Share(assignment, nowMs)).assign(assignment, nowMs);
    if (this.#threads !== null) this.#threads.assign(assignment);
    else if (Number.isFinite(waits?.fromMs))
      this.#options.later(() => this.#options.input({ kind: "holds", run, holds: NOTHING_HELD }), 0);
  }

  takePass(pass: Pass): void {
    this.#threads?.engine.takePass(pass);
  }

  setLease(untilMs: number, shareKeptSinceMs?: number): void {
    this.#clock.setLease(untilMs, shareKeptSinceMs);
  }

  setClockOffset(offsetMs: number): void {
    this.#clock.setOffset(offsetMs);
    this.#threads?.engine.wake();
  }

  /** Limits the engine to the fraction `capacity` of its current share, even if the share changes. 1 removes the limit. */
  saturate(capacity: number): void {
    const [share] = this.#shares.values();
    const nowMs = this.#clock.nowMs();
    this.#ceiling = (capacity < 1 && capacity * (share?.widthAt(nowMs) ?? 0)) || Number.POSITIVE_INFINITY;
    if (this.#threads !== null) this.#threads.maxPerSecond = this.#ceiling * (share?.rateAt(nowMs) || Infinity);
  }

  /** Keeps one load thread, or all of them, from running until a virtual time. */
  pause(untilMs: number, thread?: number): void {
    for (const [index, one] of this.#threads?.all.entries() ?? [])
      if (index === (thread ?? index)) one.pausedUntilMs = Math.max(one.pausedUntilMs, untilMs);
  }

  /** Discards all work, because the process has exited. */
  end(): void {
    this.pause(Number.POSITIVE_INFINITY);
    this.#shares.clear();
    for (const { table } of this.#threads?.states.values() ?? [])
      if (table?.pool.kind === "iterations") for (const vu of table.vus()) this.abandoned += table.left(vu);
  }

  /** Calls `each` for every running plan with the share that this agent holds and the share that it actually offers. */
  shares(localMs: number, each: (plan: string, held: number, offered: number) => void): void {
    for (const share of this.#shares.values()) {
      const { run, plan } = share.assignment;
      const held = share.widthAt(this.#clock.swarmOf(localMs), this.#threads?.states.get(run));
      if (held > 0) each(plan.name, held, Math.min(held, this.#limitOf(share, localMs)));
    }
  }

  /** Call this once a second. The production engine has timers of its own for its reports. */
  reportShares(): void {
    for (const share of this.#threads === null ? [...this.#shares.values()] : []) {
      const limit = this.#limitOf(share, this.#clock.localMs());
      const snapshot = share.estimate(this.#options.member, this.#clock.nowMs(), limit);
      if (snapshot !== null) this.#report(snapshot);
    }
  }

  /** Returns what each report on a run held, oldest first. The checks may read this even after the process has ended. */
  recorded(run: string): readonly Recorded[] {
    return this.#recorded.get(run) ?? [];
  }

  #limitOf({ assignment }: Share, localMs: number): number {
    return assignment.ignoresLease === true || this.#clock.isLeased(localMs) ? this.#ceiling : 0;
  }

  #report(snapshot: Snapshot & WithRanges): void {
    const { run, sequence, atMs, totals, done, ranges } = snapshot;
    const { index, users, input, threading } = this.#options;
    const share = this.#shares.get(run)!;
    const started = totals.scenarios.reduce((sum, one) => sum + one.started, 0);
    const all = this.#recorded.getOrInsert(run, []);
    // An idle engine records nothing more, which is why the core may leave its final report out.
    if (!share.isIdle || all.at(-1)!.requests !== started) all.push(recordedBy(index, users, sequence, atMs, started));
    share.isIdle = ranges?.isIdle === true;
    if (done) this.#shares.delete(run);
    if (threading?.runnerOf !== undefined) return input({ kind: "report", snapshot });
    const state = this.#threads?.states.get(run);
    const highest = state?.table?.pool.kind === "numbers" ? state.highest : null;
    input({ kind: "report", snapshot: withRecorded(snapshot, all.at(-1)!, highest) });
  }
}
