// Estimates how busy the VUs of one k6 would be that is never paused. Times count from the scenario's start.
//
// No thread sees the others' VUs, but its own iterations are a sample of theirs. By Little's law, the scenario needs the
// rate times the mean duration in VUs.

/** One k6 begins to drop random arrivals when its VUs are about this busy. A higher value would blame the division more. */
const MAX_BUSY = 0.9;

/** A mean duration covers about this many iterations. With more, it would notice a slower target later. */
const RECENT_ITERATIONS = 32;

/** A VU's latest iteration. `pausedMs` is the sum of the thread's pauses before it, and `lateMs` is Infinity if it was made up. */
type Start = Record<"beganMs" | "pausedMs" | "lateMs", number> & { hasEnded: boolean };

const NO_START: Start = { beganMs: 0, pausedMs: 0, lateMs: 0, hasEnded: true };

export class VuDemand {
  readonly #starts = new Map<number, Start>();
  /** The latest iteration, the one in flight that is the most delayed, and the number in flight that were made up. */
  #latest = NO_START;
  #mostDelayed = NO_START;
  #madeUp = 0;
  #pausedMs = 0;
  /** These sum the durations of the `#ended` recent iterations, with and without pauses. They fade as others end. */
  #endedMs = 0;
  #unpausedMs = 0;
  #ended = 0;
  /** `#beganMs` sums the start times of the `#running` iterations. */
  #beganMs = 0;
  #running = 0;
  /** The arrivals since the latest drop, and how many of the recent arrivals one k6 would have dropped as well. */
  #arrivals = 0;
  #unavoidable = 0;

  onPause(forMs: number): void {
    this.#pausedMs += forMs;
  }

  onStart(vu: number, beganMs: number, lateMs: number): void {
    const start = (this.#latest = { beganMs, pausedMs: this.#pausedMs, lateMs, hasEnded: false });
    this.#starts.set(vu, start);
    if (lateMs === Number.POSITIVE_INFINITY) this.#madeUp++;
    else if (lateMs >= this.#delayMsOf(this.#mostDelayed) || this.#mostDelayed.hasEnded) this.#mostDelayed = start;
    this.#beganMs += beganMs;
    this.#running++;
    this.#arrivals++;
  }

  /** Returns when the iteration began. */
  onEnd(vu: number, nowMs: number): number {
    const start = this.#starts.get(vu)!;
    const tookMs = nowMs - start.beganMs;
    // The target works on during a pause, so the true duration lies between two bounds. It is taken to be the usual one.
    const unpausedMs = Math.max(this.#ranMsOf(start, nowMs), Math.min(tookMs, this.#unpausedMs / this.#ended || 0));
    const kept = 1 - 1 / Math.max(RECENT_ITERATIONS, this.#running);
    this.#endedMs = kept * this.#endedMs + tookMs;
    this.#unpausedMs = kept * this.#unpausedMs + unpausedMs;
    this.#ended = kept * this.#ended + 1;
    this.#beganMs -= start.beganMs;
    this.#running--;
    start.hasEnded = true;
    if (start.lateMs === Number.POSITIVE_INFINITY) this.#madeUp--;
    if (start === this.#mostDelayed) this.#mostDelayed = this.#latest;
    return start.beganMs;
  }

  /** Returns how much earlier this VU, or any, might be free if the generator had been punctual. */
  delayMs(vu: number | null): number {
    if (vu !== null) return this.#delayMsOf(this.#starts.get(vu) ?? NO_START);
    return this.#madeUp > 0 ? Number.POSITIVE_INFINITY : this.#delayMsOf(this.#mostDelayed);
  }

  /** `roundMs` is the time in which each of the scenario's VUs gets one arrival. A target that hangs ends no iteration. */
  areVusTooFew(nowMs: number, roundMs: number, areAllBusy: boolean): boolean {
    return this.#unpausedMs > roundMs * this.#ended || (areAllBusy && this.#ranMsOf(this.#latest, nowMs) > roundMs);
  }

  /** Returns true if an iteration began after `atMs`. Until one has ended, that would also hold for a target that hangs. */
  wasFreeAfter(atMs: number): boolean {
    return this.#ended > 0 && this.#latest.beganMs > atMs;
  }

  /** Call this once for each drop. Arrivals beyond what all VUs can carry would be dropped by one k6 too. */
  wasFreeElsewhere(nowMs: number, roundMs: number): boolean {
    const meanMs = (this.#endedMs + this.#running * nowMs - this.#beganMs) / this.#ended;
    const carried = (MAX_BUSY * roundMs) / meanMs;
    if (!(carried > 0)) return false;
    const added = (this.#arrivals + 1) * Math.max(0, 1 - carried);
    this.#unavoidable = Math.min(RECENT_ITERATIONS, this.#unavoidable + added);
    this.#arrivals = 0;
    if (this.#unavoidable <= 0) return true;
    this.#unavoidable--;
    return false;
  }

  #delayMsOf({ lateMs, pausedMs }: Start): number {
    return lateMs + this.#pausedMs - pausedMs;
  }

  #ranMsOf({ beganMs, pausedMs }: Start, nowMs: number): number {
    return nowMs - beganMs - (this.#pausedMs - pausedMs);
  }
}
