// Chooses the rate of each step in the search for the highest rate that a target sustains.

import { usageError } from "../../common/errors.ts";
import { type Ceiling, ceilingText } from "../../plan/schedule/ceilings.ts";
import type { Plan } from "../../plan/types.ts";
import { toolOf } from "../tools.ts";

/** The search ends when the highest passing rate is within this fraction of the lowest failing rate. */
const PRECISION = 0.04;
/** The search reaches `maxRate` in at most this many increases. Of twelve steps, that leaves five for bisecting. */
const MAX_RAISES = 6;
/** A target that fails even at this fraction of the starting rate is considered down. */
const MIN_FRACTION_OF_START = 1 / 64;
/** A single failure below this part of a rate that passed was a bad moment, and says nothing about the limit. */
const MAX_FRACTION_FOR_OUTLIER = 0.8;
/**
 * A limit drifts from minute to minute, which steps that follow each other do not show. So only a step that is this factor
 * away from the opposite result bounds it. Lower factors give ranges that the next search falls outside of.
 */
const DRIFT = 1.05;
const DRIFT_IF_BUSY = 1.2;
/** A target whose results keep contradicting each other is not tried for longer. */
const MAX_STEPS = 30;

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

/** The load at which the search starts, and its upper limit. Both are rates, or numbers of users for a locustfile. */
export interface Range {
  readonly start: number;
  readonly max: number;
  readonly isUsers: boolean;
  /** Names the ceiling of the swarm that has lowered `max`. */
  readonly ceiling?: string;
}

type RangeFlags = Record<"rate" | "max-rate", number> & Record<"vus" | "max-vus", number | null>;

/** @throws LoadswarmError USAGE */
export function rangeOf(plan: Plan, { rate, "max-rate": maxRate, vus, "max-vus": maxVus }: RangeFlags): Range {
  if (toolOf(plan).hooks?.().withUsers === undefined) {
    if ((vus ?? maxVus) === null) return { start: rate, max: maxRate, isUsers: false };
    throw usageError("--vus and --max-vus are only for a locustfile", "Use --rate and --max-rate.");
  }
  const max = maxVus ?? Math.max(10_000, vus ?? 0);
  const start = vus ?? Math.min(10, max);
  if (start <= max) return { start, max, isUsers: true };
  throw usageError("--max-vus is below --vus", "The search starts at --vus and goes up.");
}

/** Ends a search at the swarm's ceiling. A start above that stays, so that the swarm refuses it. */
export function withinCeilings(range: Range, ceilings: readonly Ceiling[]): Range {
  const ceiling = ceilings.find(({ kind }) => kind === (range.isUsers ? "vus" : "rate"));
  if (ceiling === undefined || ceiling.limit >= range.max) return range;
  return { ...range, max: Math.max(range.start, ceiling.limit), ceiling: ceilingText(ceiling) };
}

/** Returns the number of users for the next step, or null at the end. `servedRate` is no guide to that number. */
function nextUsers(steps: readonly Tried[], start: number, max: number): number | null {
  const next = nextRate(
    steps.map((step) => ({ ...step, servedRate: 0 })),
    start,
    max,
  );
  const users = next === null ? null : Math.max(1, Math.round(next));
  return steps.some(({ rate }) => rate === users) ? null : users;
}

export function highestPassOf(steps: readonly Tried[]): number {
  return Math.max(0, ...steps.filter(({ passed }) => passed).map(({ rate }) => rate));
}

export const wasBusy = (steps: readonly Tried[]): boolean => steps.some((step) => step.sharedPauses !== undefined);

const highestLimitOf = (steps: readonly Tried[]): number =>
  highestPassOf(steps) * (wasBusy(steps) ? DRIFT_IF_BUSY : DRIFT);

/** Returns the nearest tried loads that are clearly below and clearly above the limit. */
export function limitRangeOf(steps: readonly Tried[]): [number, number | null] {
  const { sustainedRate, firstFailingRate } = boundsOf(steps);
  const below = steps.filter(({ rate }) => rate * DRIFT < (firstFailingRate ?? Infinity));
  const above = steps.map(({ rate }) => rate).filter((rate) => rate > highestLimitOf(steps));
  return [highestPassOf(below) || sustainedRate, above.length === 0 ? null : Math.min(...above)];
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
export function nextLoad(steps: readonly Tried[], { start, max, isUsers }: Range): number | null {
  if (steps.length >= MAX_STEPS) return null;
  const standing = steps.filter(({ rate, passed }) => passed || rate > highestPassOf(steps));
  const failures = standing.filter(({ passed }) => !passed);
  if (failures.length === 1) return failures[0]!.rate;
  const { sustainedRate, firstFailingRate } = boundsOf(steps);
  const deciding = firstFailingRate === null ? [] : [boundsOf(standing).firstFailingRate, sustainedRate];
  const choose = isUsers ? nextUsers : nextRate;
  // A load that both passed and failed may lie far above the last one that only passed, so that gap is searched too.
  const hasGap = sustainedRate < MAX_FRACTION_FOR_OUTLIER * (firstFailingRate ?? 0);
  const aroundGap = steps.filter(({ rate, passed }) => rate === (passed ? sustainedRate : firstFailingRate));
  const next = choose(standing, start, max) ?? (hasGap ? choose(aroundGap, start, max) : null);
  const bound = Math.min(max, (isUsers ? Math.ceil : rounded)(highestLimitOf(steps) * (1 + PRECISION)));
  const lacksBound = limitRangeOf(steps)[1] === null && triesAt(steps, bound) === 0;
  return next ?? deciding.find((rate) => triesAt(steps, rate) === 1) ?? (lacksBound ? bound : null);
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

function rounded(rate: number): number {
  return Number(rate.toPrecision(3));
}
