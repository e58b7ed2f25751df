// Spreads arrivals at random intervals, identically on every agent. A fixed number of Poisson arrivals is uniformly
// distributed, so each block of arrivals gets sorted pseudo-random positions.

import type { ArrivalRateExecutor } from "../types.ts";

/** Arrivals are randomised in blocks of this size. The count is exact after each block. Larger blocks sort slower. */
const BLOCK = 1024;

export class PoissonPositions {
  readonly #ranges: NonNullable<ArrivalRateExecutor["poisson"]>;
  /** Callers ask for neighbouring arrivals, so the latest block is kept. */
  #first = 0;
  #block = new Float64Array(0);

  constructor(ranges: NonNullable<ArrivalRateExecutor["poisson"]>) {
    this.#ranges = ranges;
  }

  /** Returns the value of the rate's integral at which arrival `k` is due. It never falls as `k` grows. */
  of(k: number): number {
    if (k >= this.#first && k < this.#first + this.#block.length) return this.#block[k - this.#first]!;
    const range = this.#ranges.find(([from, to]) => k >= from && k < to);
    if (range === undefined) return k;
    const first = (this.#first = k - ((k - Math.ceil(range[0])) % BLOCK));
    const width = Math.min(BLOCK, range[1] - first);
    // Subtract 1e-6, so that a rounding error in a stage's count does not add an arrival.
    const length = Math.max(1, Math.ceil(width - 1e-6));
    this.#block = new Float64Array(length).map((_, i) => first + width * fractionOf(first + i)).sort();
    return this.#block[k - first] ?? range[1];
  }
}

/** Maps a number to [0, 1) with the final mix of MurmurHash3. */
function fractionOf(k: number): number {
  let bits = Math.imul(k + 1, 0x9e3779b9);
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return ((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32;
}
