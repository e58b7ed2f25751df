// Estimates how busy the VUs of one k6 would be that is never paused. Times count from the scenario's start.
//
// No thread sees the others' VUs, but its own iterations are a sample of theirs. By Little's law, the scenario needs the
// rate times the mean duration in VUs.

import assert from "node:assert/strict";
import { ON_TIME_MS } from "../../budget/limits.ts";

/** One k6 begins to drop random arrivals when its VUs are about this busy. A higher value would blame the division more. */
const MAX_BUSY = 0.9;

/** With fewer VUs than this, one slow iteration cannot be told from a target that has stopped responding. */
const MIN_VUS_FOR_STALL = 4;

/** A mean duration covers about this many iterations. With more, it would notice a slower target later. */
const RECENT_ITERATIONS = 32;

/** A VU's latest iteration. `pausedMs` is the sum of the thread's pauses before it. */
type Start = Record<"beganMs" | "pausedMs" | "lateMs", number> & { hasEnded: boolean };

const NO_START: Start = { beganMs: 0, pausedMs: 0, lateMs: 0, hasEnded: true };

export class VuDemand {
  readonly #starts = new Map<number, Start>();
  #latest = NO_START;
  /** The iterations that are more delayed than all later ones. The first that has not ended is the most delayed. */
  readonly #delayed: Start[] = [];
  /** The overdue arrivals that have taken a VU since the VUs were last on time, less the drops that they have caused. */
  #overdue = 0;
  #pausedMs = 0;
  /** The sum of the durations of the `#ended` recent iterations, without pauses. They fade as others end. */
  #unpausedMs = 0;
  #ended = 0;
  /** The latest start among the iterations that have ended. */
  #answeredMs = 0;
  #running = 0;
  /** When a VU last became free, and whether an arrival has found all VUs busy since. */
  endedMs = 0;
  hasRunOut = false;

  /** True once an iteration has ended. Until then, nothing is known about their duration. */
  get hasSample(): boolean {
    return this.#ended > 0;
  }

  onPause(forMs: number): void {
    this.#pausedMs += forMs;
  }

  onStart(vu: number, beganMs: number, lateMs: number, isOverdue = false): void {
    assert(this.#starts.get(vu)?.hasEnded !== false, "a VU runs one iteration at a time");
    const start = (this.#latest = { beganMs, pausedMs: this.#pausedMs, lateMs, hasEnded: false });
    this.#starts.set(vu, start);
    const mayStay = (other: Start): boolean => !other.hasEnded && this.#delayMsOf(other) > lateMs;
    this.#delayed.length = this.#delayed.findLastIndex(mayStay) + 1;
    this.#delayed.push(start);
    if (isOverdue) this.#overdue++;
    else if (this.#overdue > 0 && this.delayMs(null) <= ON_TIME_MS) this.#overdue = 0;
    this.hasRunOut = false;
    this.#running++;
  }

  onEnd(vu: number, nowMs: number, isInterrupted = false): void {
    const start = this.#starts.get(vu)!;
    const tookMs = nowMs - start.beganMs;
    // The target works on during a pause, so the true duration lies between two bounds. It is taken to be the usual one.
    const unpausedMs = Math.max(this.#ranMsOf(start, nowMs), Math.min(tookMs, this.#unpausedMs / this.#ended || 0));
    const kept = 1 - 1 / Math.max(RECENT_ITERATIONS, this.#running);
    this.#unpausedMs = kept * this.#unpausedMs + unpausedMs;
    this.#ended = kept * this.#ended + 1;
    this.#answeredMs = Math.max(this.#answeredMs, start.beganMs);
    this.#running--;
    this.endedMs = nowMs;
    start.hasEnded = true;
    this.hasRunOut &&= isInterrupted;
    while (this.#delayed[0]?.hasEnded === true) this.#delayed.shift();
  }

  /** Returns how much earlier this VU, or any, might be free if the generator had been punctual. */
  delayMs(vu: number | null): number {
    return this.#delayMsOf((vu === null ? this.#delayed[0] : undefined) ?? this.#startOf(vu));
  }

  /**
   * `roundMs` is the time in which each of the scenario's VUs gets one arrival. A target that hangs ends no iteration, so
   * the one in flight counts too: that of `vu`, or the latest if any VU will do and all are busy.
   */
  areVusTooFew(nowMs: number, roundMs: number, areAllBusy: boolean, vu: number | null = null): boolean {
    if (this.#unpausedMs > roundMs * this.#ended) return true;
    const start = this.#startOf(vu);
    return areAllBusy && (vu === null || !start.hasEnded) && this.#ranMsOf(start, nowMs) > roundMs;
  }

  /**
   * Returns true if overdue arrivals are the reason why one that was due at `atMs` got no VU. Each is the reason at most
   * once, and only if a VU that would do has become free since `atMs`, which none does while the target hangs.
   */
  claimOverdue(atMs: number, vu: number | null = null): boolean {
    if (this.#overdue === 0 || this.#ended === 0 || this.#startOf(vu).beganMs <= atMs + ON_TIME_MS) return false;
    this.#overdue--;
    return true;
  }

  /** Returns true if one k6 would rarely find all its VUs busy, although this thread does. */
  areVusToSpare(nowMs: number, roundMs: number): boolean {
    const hasStalled = this.#running >= MIN_VUS_FOR_STALL && nowMs - this.#answeredMs > roundMs;
    const areEnough = this.#unpausedMs < MAX_BUSY * roundMs * this.#ended;
    return areEnough && !hasStalled && !this.areVusTooFew(nowMs, roundMs, true);
  }

  #startOf(vu: number | null): Start {
    return vu === null ? this.#latest : (this.#starts.get(vu) ?? NO_START);
  }

  #delayMsOf({ lateMs, pausedMs }: Start): number {
    return lateMs + this.#pausedMs - pausedMs;
  }

  #ranMsOf({ beganMs, pausedMs }: Start, nowMs: number): number {
    return nowMs - beganMs - (this.#pausedMs - pausedMs);
  }
}
