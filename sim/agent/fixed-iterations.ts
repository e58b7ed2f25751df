// Simulates an executor with a fixed number of iterations, in which each VU starts an iteration every 250 ms.

import { type Lease, leasedMs, ownedShareAt } from "../../node/plan/schedule/lease.ts";
import { RunRanges } from "../../node/plan/schedule/run-ranges.ts";
import { type Assignment, mergeSegments, type Segment, stripeAt } from "../../node/plan/schedule/schedule.ts";
import type { IterationsExecutor } from "../../node/plan/types.ts";

export const FIXED_ITERATION_MS = 250;

/** The engine's state at one instant. Times are local, and adding `offsetMs` gives swarm time. */
export interface Moment {
  readonly nowMs: number;
  readonly offsetMs: number;
  readonly lease: Lease;
  /** The load threads were frozen until this time. */
  readonly thawedMs: number;
}

/** One agent's part of a fixed-iterations run. It follows the rules of node/engine/executors/fixed-iterations.ts. */
export class FixedIterationsWork {
  readonly ranges: RunRanges;
  readonly #executor: IterationsExecutor;
  /** The local time at which this agent learned of the run. */
  readonly #sinceMs: number;
  #assignment: Assignment;
  #shares: readonly Segment[];
  /** The VUs take turns, so that the load is even. Slot s belongs to VU s mod V. */
  #slot = 0;
  #hasEnded = false;
  /** `sequence` counts the reports made, and `reported` is the state in the latest one. */
  sequence = 0;
  reported: "busy" | "idle" | "done" = "busy";
  started = 0;
  /** The number of iterations that had not started when the run ended. */
  left = 0;

  constructor(assignment: Assignment, executor: IterationsExecutor, nowMs: number) {
    this.ranges = new RunRanges(assignment.plan, 1);
    this.#executor = executor;
    this.#sinceMs = nowMs;
    this.#assignment = assignment;
    this.#shares = assignment.segments;
  }

  get assignment(): Assignment {
    return this.#assignment;
  }

  assign(assignment: Assignment): void {
    this.#shares = mergeSegments(this.#shares, assignment.segments);
    this.#assignment = assignment;
  }

  /** The fraction of the VUs that have work here. Only with shared iterations does a VU take the rounds of others. */
  get width(): number {
    const table = this.ranges.tables[0]!;
    if (!table.hasAny()) return 0;
    const isShared = this.#executor.kind === "shared-iterations";
    return table.vus().filter((vu) => isShared || table.left(vu) > 0).length / table.pool.vus;
  }

  get state(): "busy" | "idle" | "done" {
    const table = this.ranges.tables[0]!;
    if (this.#hasEnded) return "done";
    if (!table.hasDealt(0) || table.hasAny()) return "busy";
    return this.ranges.expectsMore ? "idle" : "done";
  }

  /** Starts the iterations that are due by now, and calls `hit` with the number and the local time of each. */
  take({ nowMs, offsetMs, lease, thawedMs }: Moment, hit: (k: number, atMs: number) => void): void {
    const [startMs, endMs] = [this.#assignment.startAtMs - offsetMs, this.#assignment.endAtMs - offsetMs];
    const { kind, vus } = this.#executor;
    const table = this.ranges.tables[0]!;
    if (nowMs < startMs || this.#hasEnded) return;
    if (!table.hasDealt(0)) {
      const stripe = stripeAt(this.#shares, this.#assignment.startAtMs);
      if (lease.untilMs < startMs && nowMs < endMs && stripe.width > 0) return;
      table.deal(0, ownedShareAt(lease, startMs) ? stripe : { low: 0, width: 0 });
    }
    for (;;) {
      const atMs = startMs + (this.#slot * FIXED_ITERATION_MS) / vus;
      if (atMs > nowMs || atMs >= endMs) break;
      const vu = this.#slot++ % vus;
      // VUs start nothing without a lease or while their thread is frozen, and they do not catch up afterwards.
      const isLapsed = atMs > lease.untilMs || (atMs > lease.lapsedAtMs && atMs < lease.renewedAtMs);
      if (isLapsed || atMs < Math.max(thawedMs, this.#sinceMs) || table.threadOf(vu) < 0) continue;
      const k = kind === "shared-iterations" ? table.take() : table.takeOf(vu);
      if (k < 0) continue;
      this.started++;
      hit(k, atMs);
    }
    this.#hasEnded = nowMs >= endMs;
    if (!this.#hasEnded || table.handsOver) return;
    for (const vu of table.vus()) this.left += table.drop(vu, leasedMs(lease, endMs - 1, endMs) > 0);
  }
}
