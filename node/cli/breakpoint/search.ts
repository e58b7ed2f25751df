// Chooses the rate of each step in the search for the highest rate that a target sustains.

import { highestPassOf, limitRangeOf, upperDriftOf } from "../../summary/search-range.ts";
import type { Ending } from "../../summary/search-schema.ts";
import { type Range, nearestLoad, rounded } from "./range.ts";

/** The search ends when the highest passing rate is within this fraction of the lowest failing rate. */
export const PRECISION = 0.04;
/** The search reaches `maxRate` in at most this many increases. Of ten steps, that leaves at least two for bisecting. */
const MAX_RAISES = 6;
/** A target that fails even at this fraction of the starting rate is considered down. */
const MIN_FRACTION_OF_START = 1 / 64;
/** A single failure below this part of a rate that passed was a bad moment, and says nothing about the limit. */
const MAX_FRACTION_FOR_OUTLIER = 0.8;

export interface Tried {
  readonly rate: number;
  readonly passed: boolean;
  /** Set if the step failed. */
  readonly limitedBy?: "target" | "generator" | "max-vus";
  /** Successful iterations per second. If the target rejects excess load, this is close to its capacity. */
  readonly servedRate: number;
  /** The part of the time in which the generator was paused, if the target is on its machine. */
  readonly sharedPauses?: number;
}

export interface Bounds {
  /** The highest rate that passed below `firstFailingRate`, or 0 if there is none. */
  readonly sustainedRate: number;
  readonly firstFailingRate: number | null;
}

/** Works like `nextRate` in any unit. `servedRate` is no guide to a load that has users. */
function choose(steps: readonly Tried[], range: Range): number | null {
  if (range.unit === undefined || steps.length === 0) return nextRate(steps, range.start, range.max);
  const wanted = nextRate(
    steps.map((step) => ({ ...step, servedRate: 0 })),
    range.start,
    range.max,
  );
  const { sustainedRate, firstFailingRate } = boundsOf(steps);
  const high = firstFailingRate === null ? range.max : Math.min(range.max, firstFailingRate * (1 - PRECISION / 4));
  return wanted === null ? null : nearestLoad(range, wanted, sustainedRate * (1 + PRECISION / 4), high);
}

export function triesAt(steps: readonly Tried[], rate: number | null): number {
  return steps.filter((step) => step.rate === rate).length;
}

/**
 * Returns the steps that failed although the limit is higher. More steps have passed above them than have failed up to
 * there, or the generator was their limit and has since sent more.
 */
export function overruled<T extends Tried>(steps: readonly T[]): T[] {
  const highest = highestPassOf(steps);
  const failed = steps.filter(({ passed, rate }) => !passed && rate < highest);
  const ofTarget = failed.filter(({ limitedBy }) => limitedBy !== "generator");
  // The lowest limit with which the fewest steps disagree wins.
  const disagreeing = (limit: number): number =>
    ofTarget.filter(({ rate }) => rate < limit).length +
    steps.filter(({ passed, rate }) => passed && rate >= limit).length;
  const limits = [...ofTarget.map(({ rate }) => rate).sort((a, b) => a - b), Infinity];
  const limit = limits.reduce((best, one) => (disagreeing(one) < disagreeing(best) ? one : best));
  const far = ofTarget.filter(({ rate }) => rate < MAX_FRACTION_FOR_OUTLIER * highest);
  return failed.filter(
    (step) => step.rate < limit || !ofTarget.includes(step) || (far.length === 1 && far[0] === step),
  );
}

export function boundsOf(steps: readonly Tried[]): Bounds {
  const ignored = overruled(steps);
  const lowest = Math.min(...steps.filter((step) => !step.passed && !ignored.includes(step)).map(({ rate }) => rate));
  return {
    sustainedRate: highestPassOf(steps.filter(({ rate }) => rate < lowest)),
    firstFailingRate: lowest === Infinity ? null : lowest,
  };
}

/**
 * Returns the load of the next step, or null at the end. The search goes on above a load that has passed even once. It
 * repeats the failure that ends its rise, and in the end the steps on both sides of the limit.
 */
export function nextLoad(steps: readonly Tried[], range: Range): number | null {
  if (steps.length >= range.maxSteps) return null;
  const standing = standingOf(steps);
  const failures = standing.filter(({ passed }) => !passed);
  if (failures.length === 1) return failures[0]!.rate;
  const { sustainedRate, firstFailingRate } = boundsOf(steps);
  const deciding = firstFailingRate === null ? [] : [boundsOf(standing).firstFailingRate, sustainedRate];
  // A load that both passed and failed may lie far above the last one that only passed, so that gap is searched too.
  const hasGap = sustainedRate < MAX_FRACTION_FOR_OUTLIER * (firstFailingRate ?? 0);
  const aroundGap = steps.filter(({ rate, passed }) => rate === (passed ? sustainedRate : firstFailingRate));
  const next = choose(standing, range) ?? (hasGap ? choose(aroundGap, range) : null);
  const repeat = deciding.find((rate) => triesAt(steps, rate) === 1);
  const bound = missingBoundOf(steps, range);
  if (steps.length < range.maxSteps - 1) return next ?? repeat ?? bound;
  // The last step must leave a range with two ends, whichever result it has.
  const isSafe = (rate: number): boolean =>
    [true, false].every((passed) => missingBoundOf([...steps, { rate, passed, servedRate: 0 }], range) === null);
  return bound ?? (next !== null && isSafe(next) ? next : (repeat ?? next));
}

/** If the highest load has both passed and failed, the range has no upper end. This load gives it one. */
function missingBoundOf(steps: readonly Tried[], range: Range): number | null {
  const bounds = boundsOf(steps);
  if (bounds.firstFailingRate === null || limitRangeOf(steps, bounds)[1] !== null) return null;
  const above = highestPassOf(steps) * upperDriftOf(steps);
  const load = nearestLoad(range, Math.min(range.max, rounded(above * (1 + PRECISION))), above, range.max);
  return triesAt(steps, load) === 0 ? load : null;
}

/** Leaves out the failures at or below a load that has passed. */
function standingOf(steps: readonly Tried[]): Tried[] {
  return steps.filter(({ rate, passed }) => passed || rate > highestPassOf(steps));
}

/** Says why `nextLoad` has no further step. */
export function endingOf(steps: readonly Tried[], range: Range): Ending {
  if (nextLoad(steps, { ...range, maxSteps: Infinity }) !== null) return "max-steps";
  const { sustainedRate: low, firstFailingRate: high } = boundsOf(standingOf(steps));
  if (high === null) return "max-load";
  if (high - low <= PRECISION * high) return "precision";
  return high <= range.start * MIN_FRACTION_OF_START ? "min-load" : "whole-users";
}

/** Returns the next rate to try after steps that agree with each other, or null if the limit is known closely enough. */
export function nextRate(steps: readonly Tried[], startRate: number, maxRate: number): number | null {
  if (steps.length === 0) return startRate;
  const { sustainedRate: low, firstFailingRate: high } = boundsOf(steps);
  if (high === null) {
    const raised = rounded(low * Math.max(2, (maxRate / startRate) ** (1 / MAX_RAISES)));
    return low >= maxRate ? null : raised > maxRate * (1 - PRECISION) ? maxRate : raised;
  }
  if (high - low <= PRECISION * high || high <= startRate * MIN_FRACTION_OF_START) return null;
  // The throughput of the first failing step is a good guess of the limit, so try just below and just above it.
  const { servedRate } = steps.find(({ passed }) => !passed)!;
  const guesses = [0.98, 1.02].map((factor) => rounded(servedRate * factor));
  const guess = guesses.find((rate) => rate > low * (1 + PRECISION / 4) && rate < high * (1 - PRECISION));
  return guess ?? rounded(low === 0 ? high / 4 : Math.sqrt(low * high));
}
