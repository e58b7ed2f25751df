// Passes the core's instructions about ranges of iteration numbers to a child process, and the process's reports back
// to the core. The process stores the ranges itself, so that starting an iteration needs no message.

import { type Lease, ownedShareAt } from "../../plan/schedule/lease.ts";
import type { Range, RangeReport } from "../../plan/schedule/pools.ts";
import { type Assignment, mergeSegments, type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import type { Stripe } from "../../plan/schedule/stripe.ts";
import type { Worker } from "./worker.ts";

export class ChildRanges {
  /** The history of this agent's share of the load in the run. It includes old shares that assignments no longer list. */
  #shares: readonly Segment[] = [];
  #dealt: Stripe | null = null;
  #sent: Assignment | null = null;
  #latest: RangeReport | undefined;
  #released: Range[] = [];

  /** Tells the process which ranges of iteration numbers to take or give up, and which VUs it owned at the start (`dealt`). */
  send(worker: Worker | null, assignment: Assignment, lease: Lease, nowMs: number): void {
    const { startAtMs, segments, ranges } = assignment;
    if (assignment === this.#sent) return;
    this.#shares = mergeSegments(this.#shares, segments);
    // If the lease (the right to send load) had expired at the start, other agents may have taken over our VUs. Wait
    // for the renewal, which shows whether they did.
    if (worker === null || nowMs < startAtMs || (this.#dealt === null && lease.untilMs < startAtMs)) return;
    this.#dealt ??= ownedShareAt(lease, startAtMs) ? stripeAt(this.#shares, startAtMs) : { low: 0, width: 0 };
    this.#sent = assignment;
    worker.send({ kind: "ranges", ...ranges, dealt: this.#dealt });
  }

  take(report: RangeReport): void {
    this.#latest = report;
    this.#released = this.#released.concat(report.released);
  }

  /** Makes the next `send` repeat the pending instructions, which a restarted process needs. */
  resend(): void {
    this.#sent = null;
  }

  /** Stops reporting the iteration numbers that the process still held. After a final crash, those iterations are lost. */
  forget(): void {
    this.#latest &&= { ...this.#latest, held: [], isIdle: false };
  }

  /** Returns true if the process has no iterations left, and no other agent can hand it more. */
  isDone({ ranges }: Assignment): boolean {
    const { isIdle = false, applied = 0 } = this.#latest ?? {};
    return isIdle && ranges?.isInSwarm !== true && (ranges?.orders.at(-1)?.sequence ?? 0) <= applied;
  }

  report(): RangeReport | undefined {
    return this.#latest && { ...this.#latest, released: this.#released.splice(0) };
  }
}
