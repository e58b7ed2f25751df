// Simulates an executor with a fixed number of iterations, in which each VU starts an iteration every 250 ms.

import { assignedIterations, IterationPool } from "../../node/plan/schedule/iteration-shares.ts";
import { type Lease, ownedShareAt } from "../../node/plan/schedule/lease.ts";
import { type Assignment, mergeSegments, type Segment, stripeAt } from "../../node/plan/schedule/schedule.ts";
import { ownedBelow, type Stripe } from "../../node/plan/schedule/stripe.ts";
import type { IterationsExecutor } from "../../node/plan/types.ts";

const ITERATION_MS = 250;

/** The engine's state at one instant. Times are local, and adding `offsetMs` gives swarm time. */
export interface Moment {
  readonly nowMs: number;
  readonly offsetMs: number;
  readonly lease: Lease;
  /** The load threads were frozen until this time. */
  readonly thawedMs: number;
}

/** One agent's part of a fixed-iterations run. It follows the rules of node/load/executors/fixed-iterations.ts. */
export class FixedIterationsWork {
  readonly #executor: IterationsExecutor;
  /** The local time at which this agent learned of the run. */
  readonly #sinceMs: number;
  #assignment: Assignment;
  #shares: readonly Segment[];
  /** The pool is null before the scenario starts, and stays null if this agent was assigned no iterations. */
  #pool: IterationPool | null = null;
  /** The number of iterations assigned to this agent, or null before the scenario starts. */
  #total: number | null = null;
  #vus = 0;
  #round = 0;
  /** `sequence` counts the reports made, and `isDoneReported` is true once the final report has been made. */
  sequence = 0;
  isDoneReported = false;
  started = 0;
  /** The number of assigned iterations that had not started when the run ended. */
  left = 0;

  constructor(assignment: Assignment, executor: IterationsExecutor, nowMs: number) {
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

  /** True if this agent will start no more iterations. */
  get hasEnded(): boolean {
    return this.#total !== null && this.started + this.left >= this.#total;
  }

  /** Starts the iterations that are due by now, and calls `hit` with the number and the local time of each. */
  take({ nowMs, offsetMs, lease, thawedMs }: Moment, hit: (k: number, atMs: number) => void): void {
    const [startMs, endMs] = [this.#assignment.startAtMs - offsetMs, this.#assignment.endAtMs - offsetMs];
    if (nowMs < startMs) return;
    if (this.#total === null) {
      const stripe = stripeAt(this.#shares, this.#assignment.startAtMs);
      if (lease.untilMs < startMs && nowMs < endMs && stripe.width > 0) return;
      this.#begin(stripe, ownedShareAt(lease, startMs));
    }
    for (;;) {
      const atMs = startMs + this.#round * ITERATION_MS;
      if (atMs > nowMs || atMs >= endMs || this.hasEnded) break;
      this.#round++;
      // VUs start nothing without a lease or while their thread is frozen, and they do not catch up afterwards.
      const isLapsed = atMs > lease.untilMs || (atMs > lease.lapsedAtMs && atMs < lease.renewedAtMs);
      if (isLapsed || atMs < Math.max(thawedMs, this.#sinceMs)) continue;
      for (let vu = 0; vu < this.#vus && !this.hasEnded; vu++) {
        this.started++;
        hit(this.#pool!.take(), atMs);
      }
    }
    if (nowMs >= endMs) this.left = this.#total! - this.started;
  }

  #begin(stripe: Stripe, wasOwned: boolean): void {
    const { vus } = this.#executor;
    this.#total = wasOwned ? assignedIterations(this.#executor, stripe) : 0;
    if (this.#total === 0) return;
    this.#vus = ownedBelow(stripe, vus);
    this.#pool = new IterationPool(stripe, vus, 0);
  }
}
