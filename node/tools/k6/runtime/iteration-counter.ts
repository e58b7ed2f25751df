// Counts the iterations of one VU, as `__ITER` or as `iterationInScenario`, so that no number is used twice.

/**
 * Scripts build unique keys from the VU id and this counter. When a VU moves to another thread, its old count is
 * unknown, because the old thread may have crashed. The count then continues from the elapsed time in microseconds,
 * which is safe because every iteration takes longer than a microsecond.
 */
export class IterationCounter {
  #next = 0;
  /** The first number that `take` returned, or -1. */
  first = -1;

  /** Skips all numbers that the VU could have used within `elapsedMs`, assuming at most one per microsecond. */
  skip(elapsedMs: number): void {
    this.#next = Math.max(this.#next, Math.ceil(1000 * elapsedMs));
  }

  /** Returns the next iteration number, or `known` if the executor has assigned the number. */
  take(known?: number): number {
    const number = known ?? this.#next;
    this.#next = Math.max(this.#next, number + 1);
    if (this.first < 0) this.first = number;
    return number;
  }
}
