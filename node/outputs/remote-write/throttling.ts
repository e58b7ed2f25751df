// Decides whether a receiver is over its quota, from its responses with status 429. It does no I/O.

/**
 * An agent sends everything again when it has had no 429 for this long. Each attempt that fails delays the graphs for a
 * few pushes, so a shorter time would delay them more often.
 */
export const CALM_MS = 300_000;

export class Throttling {
  readonly #afterMs: number;
  /** The first 429 since the queue was last empty came at this time. */
  #firstMs: number | null = null;
  #lastMs = 0;
  #isOn = false;

  /** A receiver is over its quota when it still responds with 429 after `afterMs`, and the queue has not caught up. */
  constructor(afterMs: number) {
    this.#afterMs = afterMs;
  }

  get isOn(): boolean {
    return this.#isOn;
  }

  /** True if the receiver is over its quota, and the queue has not caught up with its last refusal. */
  get isBehind(): boolean {
    return this.#isOn && this.#firstMs !== null;
  }

  /** Records a 429. Returns true if throttling begins with it. */
  refused(nowMs: number): boolean {
    this.#firstMs ??= nowMs;
    this.#lastMs = nowMs;
    if (this.#isOn || nowMs - this.#firstMs < this.#afterMs) return false;
    this.#isOn = true;
    return true;
  }

  /** Records that the queue is empty. Returns true if throttling ends with that. */
  caughtUp(nowMs: number): boolean {
    this.#firstMs = null;
    if (!this.#isOn || nowMs - this.#lastMs < CALM_MS) return false;
    this.#isOn = false;
    return true;
  }
}
