// Computes a plan's rate curve in closed form: how many arrivals are due by time t, and when arrival k is due.

import type { ArrivalRateExecutor, RateCurveSpec } from "../types.ts";
import { PoissonPositions } from "./poisson.ts";

/** An arrival count that exceeds a whole number by less than this is treated as a floating-point rounding error. */
const ROUNDING = 1e-6;

interface Leg {
  /** The start of this leg (one linear piece of the curve), in seconds since the start of the curve. */
  readonly fromS: number;
  readonly lengthS: number;
  /** The number of arrivals that are due before this leg, which may be fractional. */
  readonly before: number;
  readonly within: number;
  readonly startPerSecond: number;
  /** The amount by which the rate changes each second. */
  readonly slope: number;
}

/**
 * A piecewise linear rate with an exact integral and inverse. The class uses only + - * / and sqrt, which IEEE 754
 * rounds correctly, so every agent computes identical times.
 */
export class RateCurve {
  readonly durationMs: number;
  /** The total number of arrivals, which are numbered 0 <= k < total. */
  readonly total: number;
  readonly #legs: readonly Leg[];
  readonly #random: PoissonPositions | null;

  constructor(spec: RateCurveSpec, poisson?: ArrivalRateExecutor["poisson"]) {
    const legs: Leg[] = [];
    let fromS = 0;
    let before = 0;
    let rate = spec.startPerSecond;
    for (const stage of spec.stages) {
      const lengthS = stage.durationMs / 1000;
      if (lengthS > 0) {
        const slope = (stage.targetPerSecond - rate) / lengthS;
        const within = ((rate + stage.targetPerSecond) / 2) * lengthS;
        legs.push({ fromS, lengthS, before, within, startPerSecond: rate, slope });
        fromS += lengthS;
        before += within;
      }
      rate = stage.targetPerSecond;
    }
    this.#legs = legs;
    this.durationMs = fromS * 1000;
    // Arrival k is due when the integral reaches k, so arrival 0 is due immediately. `Math.max` turns -0 into 0.
    this.total = Math.max(0, Math.ceil(before - ROUNDING));
    this.#random = poisson === undefined ? null : new PoissonPositions(poisson);
    if (this.#random === null) return;
    // Poisson arrivals are randomised in blocks, and a scaled curve may end inside a block. So recount the total.
    while (this.total > 0 && this.#random.of(this.total - 1) >= before) this.total--;
    while (this.#random.of(this.total) < before - ROUNDING) this.total++;
  }

  /** Returns the rate per second at `elapsedMs`, or 0 outside the curve. */
  rateAt(elapsedMs: number): number {
    const s = elapsedMs / 1000;
    const leg = this.#legs.find(({ fromS, lengthS }) => s >= fromS && s < fromS + lengthS);
    return leg === undefined ? 0 : leg.startPerSecond + leg.slope * (s - leg.fromS);
  }

  /** Returns the integral of the rate from 0 to `elapsedMs`. */
  #integral(elapsedMs: number): number {
    const leg = this.#legs.findLast(({ fromS }) => fromS <= elapsedMs / 1000);
    if (leg === undefined) return 0;
    const into = Math.min(elapsedMs / 1000 - leg.fromS, leg.lengthS);
    return leg.before + into * (leg.startPerSecond + (leg.slope * into) / 2);
  }

  /** Returns when arrival `k` is due, in milliseconds since the start, or Infinity if k >= total. */
  timeOfMs(k: number): number {
    if (k >= this.total) return Number.POSITIVE_INFINITY;
    const position = this.#random === null ? k : this.#random.of(k);
    const leg = this.#legs[this.#legOf(position)]!;
    const into = position - leg.before;
    if (into <= 0) return leg.fromS * 1000;
    const root = Math.sqrt(Math.max(0, leg.startPerSecond * leg.startPerSecond + 2 * leg.slope * into));
    const seconds = (2 * into) / (leg.startPerSecond + root);
    return (leg.fromS + Math.min(seconds, leg.lengthS)) * 1000;
  }

  /** Returns the first arrival that `timeOfMs` puts at or after `elapsedMs`, or `total` if there is none. */
  firstAtOrAfter(elapsedMs: number): number {
    let k = Math.min(this.total, Math.max(0, Math.ceil(this.#integral(elapsedMs))));
    while (k > 0 && this.timeOfMs(k - 1) >= elapsedMs) k--;
    while (k < this.total && this.timeOfMs(k) < elapsedMs) k++;
    return k;
  }

  /**
   * Returns the index of the leg (linear piece of the curve) that contains arrival k: the last leg with before <= k
   * that has any arrivals. An arrival exactly at the start of a zero-rate leg is due after that leg, because it would
   * not exist if the curve ended there.
   */
  #legOf(k: number): number {
    let low = 0;
    let high = this.#legs.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#legs[middle]!.before <= k + ROUNDING) low = middle;
      else high = middle - 1;
    }
    while (low > 0 && this.#legs[low]!.within === 0) low--;
    return low;
  }
}

const curves = new WeakMap<ArrivalRateExecutor, RateCurve>();

/** Curves are cached, because a summary needs one for each point of its series. */
export function curveOf(executor: ArrivalRateExecutor): RateCurve {
  return curves.getOrInsertComputed(executor, () => new RateCurve(executor.curve, executor.poisson));
}
