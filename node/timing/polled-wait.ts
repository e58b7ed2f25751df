// Limits a wait for another agent or process. A paused thread cannot receive the answer, so a pause must not use up the wait.

/** The time between two polls counts for at most this fraction of the limit. A lower value would need more frequent polls. */
const MAX_STEP_FRACTION = 0.25;

export class PolledWait {
  readonly #limitMs: number;
  #waitedMs = 0;
  #polledAtMs = Number.POSITIVE_INFINITY;

  constructor(limitMs: number) {
    this.#limitMs = limitMs;
  }

  /** The wait begins with the first call. */
  isOver(nowMs: number): boolean {
    this.#waitedMs += Math.min(MAX_STEP_FRACTION * this.#limitMs, Math.max(0, nowMs - this.#polledAtMs));
    this.#polledAtMs = nowMs;
    return this.#waitedMs >= this.#limitMs;
  }

  reset(): void {
    this.#waitedMs = 0;
    this.#polledAtMs = Number.POSITIVE_INFINITY;
  }
}
