// Gives the numbers of dropped arrivals to a script's later iterations.
//
// k6 numbers only the iterations that start, so a script that picks rows by `iterationInTest` skips none when its VUs are
// busy. An arrival is dropped in one thread only, so that thread can use its number without asking any other.

/** Further drops leave gaps in the numbers. This bounds the memory of a long run whose VUs are too few. */
const MAX_KEPT = 100_000;

export class DroppedNumbers {
  /** The two stacks form a queue. The oldest number is at the end of `#older`. */
  #older: number[] = [];
  readonly #newer: number[] = [];

  add(k: number): void {
    if (this.#older.length + this.#newer.length < MAX_KEPT) this.#newer.push(k);
  }

  /** Returns the number with which arrival `k` starts. If that is an older one, `k` is kept for a later iteration. */
  exchange(k: number): number {
    // An arrival that was passed here may be older than all of them.
    if (k <= (this.#older.at(-1) ?? this.#newer[0] ?? k)) return k;
    this.#newer.push(k);
    if (this.#older.length === 0) this.#older = this.#newer.splice(0).reverse();
    return this.#older.pop()!;
  }
}
