// Spaces out the attempts to connect to a target that is down.

import type { ErrorDetail } from "../../metrics/errors/error-details.ts";

const FIRST_DELAY_MS = 100;
/** The longest delay. A higher value would mean fewer attempts, but more failed messages after the target recovers. */
const MAX_DELAY_MS = 2000;

/** Exponential backoff. The first retry is immediate, because targets also close connections for harmless reasons. */
export class Backoff {
  #failures = 0;
  #untilMs = 0;
  #error: ErrorDetail | null = null;

  /** Returns the latest error if it is too early for another attempt, and otherwise null. Times are monotonic. */
  errorAt(nowMs: number): ErrorDetail | null {
    return nowMs < this.#untilMs ? this.#error : null;
  }

  get untilMs(): number {
    return this.#untilMs;
  }

  fail(error: ErrorDetail, nowMs: number): void {
    const delayMs = this.#failures === 0 ? 0 : Math.min(MAX_DELAY_MS, FIRST_DELAY_MS * 2 ** (this.#failures - 1));
    this.#failures++;
    this.#error = error;
    // Add jitter, so that the VUs do not all reconnect at the same instant.
    this.#untilMs = nowMs + delayMs * (0.5 + Math.random() / 2);
  }

  succeed(): void {
    this.#failures = 0;
  }
}
