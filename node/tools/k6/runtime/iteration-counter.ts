// Counts the iterations of one VU, as `__ITER` or as `iterationInScenario`, so that no number is used twice.

/**
 * Scripts make unique keys of a VU's id and such a number. A VU that comes from another thread cannot know how far it had
 * counted there, because that thread may have crashed. It goes on from the microseconds that have passed, since no
 * iteration is that short.
 */
export class IterationCounter {
  #next = 0;
  /** This is the first number that was taken, or -1. */
  first = -1;

  /** Skips every number that the VU can have used in this time. */
  skip(elapsedMs: number): void {
    this.#next = Math.max(this.#next, Math.ceil(1000 * elapsedMs));
  }

  /** `known` is the number if the executor has handed it out. */
  take(known?: number): number {
    const number = known ?? this.#next;
    this.#next = Math.max(this.#next, number + 1);
    if (this.first < 0) this.first = number;
    return number;
  }
}
