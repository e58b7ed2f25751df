// Decides whether a value that is being recorded belongs to the run's warm-up, the time that its results leave out.
//
// A request belongs to the warm-up if it began there. Otherwise the slowest requests of a cold target, which end after
// the warm-up, would be the ones that count.

import { monotonicMs } from "../../timing/clock.ts";
import { running } from "../../timing/wake-ups.ts";

export class WarmUp {
  readonly #isWithin: (atMs: number) => boolean;
  readonly #nowMs: () => number;
  #isOver = false;

  /** `isWithin` takes a time on the clock of `nowMs`. */
  constructor(isWithin: (atMs: number) => boolean, nowMs = monotonicMs) {
    this.#isWithin = isWithin;
    this.#nowMs = nowMs;
  }

  /** Announces the outcome of a request. That also covers the checks and metrics that its VU derives from it. */
  requestBegan(atMs: number): void {
    const isNew = !running.isOfWarmUp;
    running.isOfWarmUp = this.#isWithin(atMs);
    if (running.isOfWarmUp && isNew) setImmediate(() => (running.isOfWarmUp = false));
  }

  /** Announces a request of a child process, whose batch has only its duration. The caller withdraws that with 0. */
  requestTook(durationMs: number): void {
    running.isOfWarmUp = durationMs > 0 && this.covers(durationMs);
  }

  /** Returns true if what is recorded now belongs to the warm-up. */
  coversNow(): boolean {
    return running.isOfWarmUp || !(this.#isOver ||= !this.covers(0));
  }

  /** Returns true for an iteration or a group that ends now, and began in the warm-up. */
  covers(durationMs: number): boolean {
    return this.#isWithin(this.#nowMs() - durationMs);
  }
}
