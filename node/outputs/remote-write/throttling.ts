// Decides whether a receiver is over its quota, from its responses with status 429. It does no I/O.

/**
 * Throttling ends after this long without a 429. A lower value would delay the metrics more often, because ending
 * throttling holds up a few pushes if the receiver is still over its quota.
 */
export const CALM_MS = 300_000;

export class Throttling {
  readonly #afterMs: number;
  /** The time of the first 429 since the queue was last empty. */
  #firstMs: number | null = null;
  #lastMs = 0;
  #isOn = false;

  /** Throttling begins when 429 responses have continued for `afterMs` without the queue becoming empty. */
  constructor(afterMs: number) {
    this.#afterMs = afterMs;
  }

  get isOn(): boolean {
    return this.#isOn;
  }

  /** True while throttled, if the queue has not been empty since the last 429. */
  get isBehind(): boolean {
    return this.#isOn && this.#firstMs !== null;
  }

  /** Records a 429. Returns true if this response starts throttling. */
  refused(nowMs: number): boolean {
    this.#firstMs ??= nowMs;
    this.#lastMs = nowMs;
    if (this.#isOn || nowMs - this.#firstMs < this.#afterMs) return false;
    this.#isOn = true;
    return true;
  }

  /** Records that the queue is empty. Returns true if throttling ends now. */
  caughtUp(nowMs: number): boolean {
    this.#firstMs = null;
    if (!this.#isOn || nowMs - this.#lastMs < CALM_MS) return false;
    this.#isOn = false;
    return true;
  }
}
