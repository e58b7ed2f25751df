// Simulates one load thread, whose iterations take time and may compute. It chooses VUs, keeps late arrivals and watches
// its own load with the code of the real threads. All times are swarm times.

import { curveOf } from "../../node/plan/schedule/curve.ts";
import { type BacklogSchedule, LateBacklog } from "../../node/plan/schedule/late-backlog.ts";
import { ThreadMoves } from "../../node/plan/schedule/moving-vus.ts";
import { OverloadWatch } from "../../node/plan/schedule/overload.ts";
import { type Arrival, OwnArrivals, type Segment, stripeAt } from "../../node/plan/schedule/schedule.ts";
import { EMPTY_STRIPE, type Stripe } from "../../node/plan/schedule/stripe.ts";
import { VuNumbers } from "../../node/plan/schedule/vu-numbers.ts";
import { ownsVu, type Turns, walkOfTurns } from "../../node/plan/schedule/vu-turns.ts";

/** Gives each agent `threads` load threads. The iterations of VU v last `iterationMs[v mod length]`. */
export interface Threading {
  readonly threads: number;
  readonly iterationMs: readonly number[];
  /** Each iteration begins by computing for this long, during which its thread starts no other. */
  readonly cpuMs?: number;
}

export interface ThreadHost {
  readonly threading: Threading;
  readonly turns: Turns;
  readonly preAllocatedVUs: number;
  /** An iteration starts. `k` is null with constant VUs. */
  start(k: number | null, atMs: number): void;
  /** A VU's iteration could send requests in this period. */
  run(vu: number, fromMs: number, toMs: number): void;
  /** Takes an arrival that finds all VUs of the thread busy. */
  overflow(thread: Thread, arrival: Arrival, nowMs: number): void;
  /** Takes a late arrival that the thread gives up. It is dropped unless it `mayMove`. */
  release(k: number, mayMove: boolean): void;
}

export class Thread {
  readonly moves: ThreadMoves;
  readonly numbers: VuNumbers;
  readonly overload = new OverloadWatch();
  /** For each busy VU, when its iteration ends, and up to when the target has been told of it. */
  readonly busy = new Map<number, { readonly endMs: number; seenMs: number }>();
  /** Both are null with constant VUs. */
  readonly arrivals: OwnArrivals | null = null;
  readonly late: LateBacklog | null = null;
  segments: readonly Segment[];
  stripe = EMPTY_STRIPE;
  readonly #host: ThreadHost;
  #computedMs = 0;
  #computesUntilMs = Number.NEGATIVE_INFINITY;

  constructor(host: ThreadHost, startAtMs: number, schedule: BacklogSchedule | null, nowMs: number) {
    const { turns, preAllocatedVUs } = host;
    this.#host = host;
    this.segments = schedule?.segments ?? [];
    this.moves = new ThreadMoves(startAtMs);
    const owns = (stripe: Stripe, vu: number): boolean => ownsVu(stripe, vu, turns);
    const mayStart = (vu: number): boolean => this.moves.mayStart(0, vu, owns);
    this.numbers = new VuNumbers({ turns, preAllocatedVUs, maxVUs: turns.vus, mayStart });
    if (schedule === null) return;
    this.arrivals = new OwnArrivals(curveOf(schedule.executor), startAtMs, this.segments, nowMs, walkOfTurns(turns));
    this.late = new LateBacklog(schedule);
  }

  /** Returns the CPU time that the thread has used until `nowMs`. */
  busyMs(nowMs: number): number {
    return this.#computedMs - Math.max(0, this.#computesUntilMs - nowMs);
  }

  follow(atMs: number): void {
    const stripe = stripeAt(this.segments, atMs);
    if (stripe !== this.stripe) this.numbers.follow(stripe, () => [...this.busy.keys()]);
    this.stripe = stripe;
  }

  /** Handles the arrivals that have fallen due, each at its own time or when the thread has stopped computing. */
  startDue(nowMs: number, endAtMs: number): void {
    const [arrivals, late] = [this.arrivals!, this.late!];
    for (let next = arrivals.peek(); next !== null && next.atMs < endAtMs; next = arrivals.peek()) {
      const atMs = Math.max(next.atMs, this.#computesUntilMs);
      if (atMs > nowMs) return;
      arrivals.advance();
      this.follow(atMs);
      const vu = late.isLate(next.atMs, atMs) ? "elsewhere" : this.begin(next.k, atMs);
      if (vu === "busy" && this.numbers.size > 0) this.#host.overflow(this, next, nowMs);
      else if (typeof vu !== "number" && !late.add(next, atMs)) this.#host.release(next.k, false);
    }
  }

  makeUp(nowMs: number): void {
    const late = this.late!;
    if (late.size === 0) return;
    const isClosed = late.isClosed(nowMs);
    for (const { k } of late.remove((one) => isClosed || this.numbers.hasMoved(one)))
      this.#host.release(k, late.mayMove(nowMs));
    while (nowMs >= this.#computesUntilMs && late.claimSlot(nowMs) && this.hasFreeVu(nowMs))
      this.begin(late.shift().k, nowMs);
  }

  hasFreeVu(atMs: number): boolean {
    this.end(atMs);
    return this.numbers.isFreeFor();
  }

  begin(k: number | null, dueMs: number): ReturnType<VuNumbers["take"]> {
    const { iterationMs, cpuMs = 0 } = this.#host.threading;
    const atMs = Math.max(dueMs, this.#computesUntilMs);
    this.end(dueMs);
    const vu = this.numbers.take();
    if (typeof vu !== "number") return vu;
    this.busy.set(vu, { endMs: atMs + iterationMs[vu % iterationMs.length]!, seenMs: atMs });
    this.#computedMs += cpuMs;
    this.#computesUntilMs = atMs + cpuMs;
    this.#host.start(k, atMs);
    return vu;
  }

  /** Ends the iterations that are over by `atMs`, and those of the VUs for which `isInterrupted` is true. */
  end(atMs: number, isInterrupted = (_vu: number): boolean => false): void {
    for (const [vu, iteration] of this.busy) {
      const untilMs = Math.min(atMs, iteration.endMs);
      if (untilMs > iteration.seenMs) this.#host.run(vu, iteration.seenMs, untilMs);
      iteration.seenMs = Math.max(iteration.seenMs, untilMs);
      if (atMs < iteration.endMs && !isInterrupted(vu)) continue;
      this.busy.delete(vu);
      this.numbers.release(vu);
    }
  }
}
