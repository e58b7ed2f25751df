// Divides the arrivals among the members by golden-ratio stripes.
//
// Arrival k sits at x(k) = k * PHI mod 2^32, a low-discrepancy sequence. Members own consecutive intervals of [0,
// 2^32), so every arrival has exactly one owner, whatever the weights. An owner's arrivals are evenly spread, and the
// gaps between them have at most three lengths (three-gap theorem; Sós 1957), so finding the next one costs O(1).

/** The multiplier of Fibonacci hashing: 2^32 divided by the golden ratio, made odd (Knuth, TAOCP 3, 6.4). */
const PHI = 2654435769;
/** The size of the circle on which the stripes lie. */
export const CIRCLE = 2 ** 32;

/** The interval [low, low + width) of the circle, which never wraps around. With the width 0 it owns no arrivals. */
export interface Stripe {
  readonly low: number;
  readonly width: number;
  /** If this is a load thread's stripe, `within` is the whole agent's stripe, which contains it. */
  readonly within?: Stripe;
  /** This is set in an agent's stripe once its run has spread (vu-ownership.ts), which changes the VUs in it. */
  readonly isSpread?: boolean;
}

export const EMPTY_STRIPE: Stripe = { low: 0, width: 0 };
export const WHOLE_CIRCLE: Stripe = { low: 0, width: CIRCLE };

export function isSpread(stripe: Stripe): boolean {
  return (stripe.within ?? stripe).isSpread === true;
}

/** Returns true if two stripes share a part of the circle. An empty stripe overlaps nothing. */
export function overlaps(a: Stripe, b: Stripe): boolean {
  return Math.min(a.low + a.width, b.low + b.width) > Math.max(a.low, b.low);
}

/** Returns x(k), the position of arrival k on the circle. The result is exact for 0 <= k < 2^53. */
export function position(k: number): number {
  return Math.imul(k, PHI) >>> 0;
}

export function owns(stripe: Stripe, k: number): boolean {
  const x = position(k);
  return x >= stripe.low && x < stripe.low + stripe.width;
}

/** Returns how many of the arrivals first <= k < first + total a stripe owns. The cost is linear in the result. */
export function ownedBelow(stripe: Stripe, total: number, first = 0): number {
  const walk = new StripeWalk(stripe);
  let owned = 0;
  for (let k = walk.seek(first); k < first + total; k = walk.next()) owned++;
  return owned;
}

/**
 * Divides `within` (by default the whole circle) into consecutive stripes in proportion to the weights. The widths add
 * up exactly to the width of `within`, unless all weights are 0.
 */
export function cut(weights: readonly number[], within = WHOLE_CIRCLE): Stripe[] {
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  if (!(total > 0)) return weights.map(() => ({ low: within.low, width: 0 }));
  const stripes: Stripe[] = [];
  let sum = 0;
  let low = 0;
  for (const weight of weights) {
    sum += weight;
    const high = Math.round((sum / total) * within.width);
    stripes.push({ low: within.low + low, width: high - low });
    low = high;
  }
  return stripes;
}

/** Returns the widest part of `within` that none of the `taken` stripes overlaps. */
export function widestGap(within: Stripe, taken: readonly Stripe[]): Stripe {
  const high = within.low + within.width;
  const inOrder = taken.filter(({ width }) => width > 0).sort((a, b) => a.low - b.low);
  let widest: Stripe = { low: within.low, width: 0 };
  let low = within.low;
  for (const stripe of [...inOrder, { low: high, width: 0 }]) {
    const width = Math.min(stripe.low, high) - low;
    if (width > widest.width) widest = { low, width };
    low = Math.max(low, stripe.low + stripe.width);
  }
  return widest;
}

/** Iterates in order over the numbers of the arrivals that one load thread or agent owns. */
export interface Walk {
  /** Moves to the first owned arrival >= `from` and returns it, or Infinity if there is none. */
  seek(from: number): number;
  /** Returns the owned arrival that follows the last one returned. */
  next(): number;
}

/** Iterates in order over the arrivals that a stripe owns. */
export class StripeWalk implements Walk {
  readonly #stripe: Stripe;
  /** The smallest increase of k (`step`) that moves the position up by less than the stripe's width (`shift`). */
  #up = { step: 1, shift: PHI };
  /** The smallest increase of k (`step`) that moves the position down by less than the stripe's width (`shift`). */
  #down = { step: 1, shift: CIRCLE - PHI };
  #k = Number.POSITIVE_INFINITY;
  /** The position of the current arrival, measured from the low end of the stripe. */
  #offset = 0;

  constructor(stripe: Stripe) {
    this.#stripe = stripe;
    if (stripe.width > 0) this.#findSteps(stripe.width);
  }

  seek(from: number): number {
    const { low, width } = this.#stripe;
    if (width === 0) return (this.#k = Number.POSITIVE_INFINITY);
    const start = (position(from) - low + CIRCLE) % CIRCLE;
    const wait = start < width ? 0 : firstHit(CIRCLE - start, width);
    this.#k = from + wait;
    this.#offset = (position(this.#k) - low + CIRCLE) % CIRCLE;
    return this.#k;
  }

  next(): number {
    const up = this.#up;
    const down = this.#down;
    if (this.#offset < this.#stripe.width - up.shift) {
      this.#offset += up.shift;
      this.#k += up.step;
    } else if (this.#offset >= down.shift) {
      this.#offset -= down.shift;
      this.#k += down.step;
    } else {
      this.#offset += up.shift - down.shift;
      this.#k += up.step + down.step;
    }
    return this.#k;
  }

  /** Runs Euclid's algorithm by subtraction on the two shifts. The resulting steps are Fibonacci numbers. */
  #findSteps(width: number): void {
    const up = this.#up;
    const down = this.#down;
    while (up.shift >= width || down.shift >= width) {
      if (up.shift > down.shift) {
        up.shift -= down.shift;
        up.step += down.step;
      } else if (down.shift > up.shift) {
        down.shift -= up.shift;
        down.step += up.step;
      } else {
        // In a stripe of width 1, the position recurs only after the whole period of 2^32 arrivals.
        up.step += down.step;
        up.shift = 0;
        return;
      }
    }
  }
}

/** Returns the smallest n >= 0 with (n * PHI mod 2^32) in [from, from + width). The products reach 2^64. */
function firstHit(from: number, width: number): number {
  const low = BigInt(from);
  return Number(firstInRange(BigInt(PHI), BigInt(CIRCLE), low, low + BigInt(width) - 1n));
}

/** Returns the smallest n >= 0 with low <= (a * n mod m) <= high, or -1 if none exists. Requires 0 <= low <= high < m. */
function firstInRange(a: bigint, m: bigint, low: bigint, high: bigint): bigint {
  if (low === 0n) return 0n;
  if (a === 0n) return -1n;
  const direct = (low + a - 1n) / a;
  if (direct * a <= high) return direct;
  const wraps = firstInRange(((-m % a) + a) % a, a, low % a, high % a);
  return wraps < 0n ? -1n : (low + wraps * m + a - 1n) / a;
}
