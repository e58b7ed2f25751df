// Defines how the durations of an endpoint's successful requests are recorded over time.
//
// An answer is counted by its class, which spans half an octave, and by the time at which it was asked for. A count for
// each endpoint, class and second would be too many in a run of hours. So an endpoint's stretches of time widen with the
// run's age, and `PER_SECOND.answered`, which all endpoints share, says in which seconds of a stretch a class occurred.

import { bucketOf, PROMETHEUS_OFFSET } from "../sketch.ts";
import { INTERNAL_PREFIX, type Series, type SeriesKey, type Trend } from "./series.ts";
import { TREND_BUCKET_OF_ONE, trendValueOf } from "./trend.ts";

/** This trend has the tags `endpoint`, `page` and `scenario`. Each of its buckets is one class in one stretch. */
export const ANSWER_TIMES = `${INTERNAL_PREFIX}answer_times`;
/** This gauge has the tag `endpoint` and hashes of its origins. Unlike a tag, it cannot grow with their number. */
export const SERVER = `${INTERNAL_PREFIX}answer_server`;
/** The classes reach from 1 ms to 12 minutes. */
export const CLASSES = 40;
/** An answer is slow if it exceeds the usual time by both of these. Lower values would report ordinary noise. */
const [TIMES_THE_USUAL, MIN_EXCESS_MS] = [4, 250];
/** The first two pages have a stretch for each slot of per-second.ts. On each later page they are twice as wide. */
const STRETCHES_PER_PAGE = 32;
const MAX_PAGE = 12;
/** A class has 32 buckets of a sketch, whose table is faster than a logarithm. */
const FROM_BUCKET = PROMETHEUS_OFFSET - 0.5;

/** `dither` must spread evenly from 0 to 1. The mean class of equal durations is then exact, although classes are wide. */
export const classOf = (ms: number, dither: number): number =>
  ms > 1 ? Math.min(CLASSES - 1, ((bucketOf(ms) + FROM_BUCKET) / 32 + dither) | 0) : 0;
export const msOf = (timeClass: number): number => 2 ** (timeClass / 2);
export const slowFromMs = (usualMs: number): number => Math.max(TIMES_THE_USUAL * usualMs, usualMs + MIN_EXCESS_MS);

/** Returns the key of `PER_SECOND.answered`. The classes that are never slow share one. */
export const rowOf = (timeClass: number): string => (msOf(timeClass) < MIN_EXCESS_MS ? "" : String(timeClass));

/** Returns the median of the counts of all classes. */
export function medianClassOf(counts: readonly number[]): number {
  let rest = counts.reduce((all, count) => all + count, 0) / 2;
  return counts.findIndex((count) => (rest -= count) <= 0);
}

export function keyOfTimes(endpoint: string, page: number, scenario: number): SeriesKey {
  const tags = Object.entries({ endpoint, page, scenario });
  return {
    metric: ANSWER_TIMES,
    tags: tags.map(([name, value]) => ({ name, value: String(value), isReserved: true })),
  };
}

const widthOf = (page: number): number => 2 ** Math.max(0, page - 1);
const firstSlotOf = (page: number): number => (page === 0 ? 0 : STRETCHES_PER_PAGE * widthOf(page));

/** Returns the page, and the value that its trend must observe to count an answer. */
export function placeOf(slot: number, timeClass: number): { page: number; value: number } {
  const page = 32 - Math.clz32(slot / STRETCHES_PER_PAGE);
  const stretch = Math.floor((slot - firstSlotOf(page)) / widthOf(page));
  return { page, value: trendValueOf(TREND_BUCKET_OF_ONE + 1 + timeClass * STRETCHES_PER_PAGE + stretch) };
}

/** The answers to the requests of the slots from `first` up to, but not including, `end`, by their class. */
export interface Stretch {
  readonly first: number;
  readonly end: number;
  readonly counts: number[];
}

/** Adds up any series of `ANSWER_TIMES`, and returns the stretches that have answers in their order. */
export function stretchesOf(all: readonly Series[]): Stretch[] {
  const stretches = new Map<number, Stretch>();
  for (const { tags, value } of all) {
    const page = Number(tags.find(({ name }) => name === "page")?.value);
    const { index = [], count = [] } = (value as Partial<Trend>).sketch ?? {};
    if (!Number.isInteger(page) || page < 0 || page > MAX_PAGE) continue;
    const added = (first: number): Stretch => ({ first, end: first + widthOf(page), counts: Array(CLASSES).fill(0) });
    for (const [i, bucket] of index.entries()) {
      const cell = bucket - TREND_BUCKET_OF_ONE - 1;
      if (cell < 0 || cell >= CLASSES * STRETCHES_PER_PAGE) continue;
      const first = firstSlotOf(page) + (cell % STRETCHES_PER_PAGE) * widthOf(page);
      stretches.getOrInsertComputed(first, added).counts[Math.floor(cell / STRETCHES_PER_PAGE)]! += count[i]!;
    }
  }
  return [...stretches.values()].sort((a, b) => a.first - b.first);
}
