// Assigns numbered visits to the branches of a `choose` step so that the weights hold exactly and not only on average.
//
// The weights are scaled to integers with the sum W. There are W positions, and each branch owns as many as its weight.
// Each block of W visits goes through every position once. It moves by a fixed stride that spreads the visits evenly,
// so even a part of a block is close to the weights. Each block starts at a hashed position, which keeps the choices of
// different steps, and the rows of a table, independent of each other.

/** The largest sum of the integer weights. Weights that would need a larger sum are rounded. */
const MAX_POSITIONS = 1_000_000;
/** How many strides `strideOf` tries. A much higher value would make different steps pick the same best stride. */
const CANDIDATES = 200;

export class Dealer {
  readonly #total: number;
  readonly #stride: number;
  readonly #seed: number;
  /** The cumulative weights: branch i owns the positions from `#ends[i - 1]` up to `#ends[i]`. */
  readonly #ends: readonly number[];

  /** `step` is the index of the `choose` among the plan's steps. Equal arguments give equal choices in every thread. */
  constructor(weights: readonly number[], step: number, seed = 0) {
    let total = 0;
    this.#ends = integersOf(weights).map((weight) => (total += weight));
    this.#total = total;
    this.#stride = strideOf(total, step);
    this.#seed = mix(mix(step + 1) ^ seed);
  }

  branchOf(visit: number): number {
    const position = this.#positionOf(visit);
    let branch = 0;
    while (position >= this.#ends[branch]!) branch++;
    return branch;
  }

  /** Numbers the visits that take `branch` without gaps, so that a nested `choose` also meets its weights exactly. */
  rankOf(visit: number, branch: number): number {
    const start = branch === 0 ? 0 : this.#ends[branch - 1]!;
    return Math.floor(visit / this.#total) * (this.#ends[branch]! - start) + this.#positionOf(visit) - start;
  }

  #positionOf(visit: number): number {
    const total = this.#total;
    const block = Math.floor(visit / total);
    return ((visit % total) * this.#stride + mix(block ^ this.#seed)) % total;
  }
}

function strideOf(total: number, step: number): number {
  let best = 1;
  for (let i = 1; i <= CANDIDATES; i++) {
    const stride = mix(step * CANDIDATES + i) % total;
    if (gcd(stride, total) === 1 && unevenness(stride, total) < unevenness(best, total)) best = stride;
  }
  return best;
}

/**
 * Returns the sum of the terms of the continued fraction of `stride / total`. It bounds how far any run of positions is
 * from an even spread.
 */
function unevenness(stride: number, total: number): number {
  return stride === 0 ? 0 : Math.floor(total / stride) + unevenness(total % stride, stride);
}

function integersOf(weights: readonly number[]): number[] {
  const sum = weights.reduce((a, b) => a + b, 0);
  for (let scale = 1; scale <= MAX_POSITIONS; scale *= 10) {
    const scaled = weights.map((weight) => Math.round(weight * scale));
    if (scaled.some((each, i) => Math.abs(each - weights[i]! * scale) > 1e-9 * each)) continue;
    const divisor = scaled.reduce(gcd);
    if ((sum * scale) / divisor <= MAX_POSITIONS) return scaled.map((each) => each / divisor);
  }
  return weights.map((weight) => (weight === 0 ? 0 : Math.max(1, Math.round((weight / sum) * MAX_POSITIONS))));
}

function gcd(a: number, b: number): number {
  return b === 0 ? a : gcd(b, a % b);
}

/** The finaliser of MurmurHash3, cut to 30 bits so that V8 keeps the result as a small integer. */
function mix(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 2;
}
