// Defines how the durations of an endpoint's successful requests are recorded over time.
//
// An answer is counted by its class, which spans half an octave, and by the time at which it was asked for. A count for
// each endpoint, class and second would be too many in a run of hours. So an endpoint's stretches of time widen with the
// run's age, and `PER_SECOND.answered`, which all endpoints share, says in which seconds of a stretch a class occurred.

import { bucketOf, PROMETHEUS_OFFSET } from "../sketch.ts";
import { INTERNAL_PREFIX, type Series, type SeriesKey, type Trend } from "./series.ts";
import { TREND_BUCKET_OF_ONE, trendValueOf } from "./trend.ts";

/** This trend has the tags `endpoint`, `page`, `scenario` and `step`. Each of its buckets is one class in one stretch. */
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
/** A thread with more endpoints than this joins stretches. At least four remain of a page, which a steady rise needs. */
const [MAX_FINE_ENDPOINTS, MAX_STEP] = [12, 8];
/** A class has 32 buckets of a sketch, whose table is faster than a logarithm. */
const FROM_BUCKET = PROMETHEUS_OFFSET - 0.5;

/** `dither` must spread evenly from 0 to 1. The mean class of equal durations is then exact, although classes are wide. */
export const classOf = (ms: number, dither: number): number =>
  ms > 1 ? Math.min(CLASSES - 1, ((bucketOf(ms) + FROM_BUCKET) / 32 + dither) | 0) : 0;
export const msOf = (timeClass: number): number => 2 ** (timeClass / 2);
export const slowFromMs = (usualMs: number): number => Math.max(TIMES_THE_USUAL * usualMs, usualMs + MIN_EXCESS_MS);

/** Returns the key of `PER_SECOND.answered`. The classes that are never slow share one. */
export const rowOf = (timeClass: number): string => (msOf(timeClass) < MIN_EXCESS_MS ? "" : String(timeClass));

/** Returns how many stretches of a page a thread joins. */
export const stepOf = (page: number, endpoints: number): number =>
  page < 2 ? 1 : Math.min(MAX_STEP, 2 ** Math.max(0, Math.ceil(Math.log2(endpoints / MAX_FINE_ENDPOINTS))));

/** Returns the median of the counts of all classes. */
export function medianClassOf(counts: readonly number[]): number {
  let rest = counts.reduce((all, count) => all + count, 0) / 2;
  return counts.findIndex((count) => (rest -= count) <= 0);
}

export function keyOfTimes(endpoint: string, page: number, scenario: number, step: number): SeriesKey {
  const tags = Object.entries({ endpoint, page, scenario, step });
  return {
    metric: ANSWER_TIMES,
    tags: tags.map(([name, value]) => ({ name, value: String(value), isReserved: true })),
  };
}

const widthOf = (page: number): number => 2 ** Math.max(0, page - 1);
const firstSlotOf = (page: number): number => (page === 0 ? 0 : STRETCHES_PER_PAGE * widthOf(page));

export const pageAt = (slot: number): number => 32 - Math.clz32(slot / STRETCHES_PER_PAGE);

/** Returns the value that the trend of the slot's page must observe to count an answer. */
export function cellOf(slot: number, timeClass: number, step: number): number {
  const page = pageAt(slot);
  const stretch = Math.floor((slot - firstSlotOf(page)) / widthOf(page) / step);
  return trendValueOf(TREND_BUCKET_OF_ONE + 1 + (timeClass * STRETCHES_PER_PAGE) / step + stretch);
}

/** The answers to the requests of the slots from `first` up to, but not including, `end`, by their class. */
export interface Stretch {
  readonly first: number;
  readonly end: number;
  readonly counts: number[];
  /** The sum of `counts`. */
  answers: number;
}

/** Adds up any series of `ANSWER_TIMES`, and returns the stretches that have answers in their order. */
export function stretchesOf(all: readonly Series[]): Stretch[] {
  const numberOf = ({ tags }: Series, tag: string): number => Number(tags.find(({ name }) => name === tag)?.value);
  const valid = all.filter((one) => [1, 2, 4, MAX_STEP].includes(numberOf(one, "step")));
  const stretches: Stretch[] = [];
  for (const [page, series] of Map.groupBy(valid, (one) => numberOf(one, "page"))) {
    if (!Number.isInteger(page) || page < 0 || page > MAX_PAGE) continue;
    // Threads may differ in their steps, and only the widest can take the counts of all.
    const widest = Math.max(...series.map((one) => numberOf(one, "step")));
    const [from, width] = [firstSlotOf(page), widest * widthOf(page)];
    const own: Stretch[] = [];
    for (const one of series) {
      const { index = [], count = [] } = (one.value as Partial<Trend>).sketch ?? {};
      const step = numberOf(one, "step");
      const perClass = STRETCHES_PER_PAGE / step;
      for (let i = 0; i < index.length; i++) {
        const cell = index[i]! - TREND_BUCKET_OF_ONE - 1;
        if (cell < 0 || cell >= CLASSES * perClass) continue;
        const at = Math.floor(((cell % perClass) * step) / widest);
        const first = from + at * width;
        const stretch = (own[at] ??= { first, end: first + width, counts: Array(CLASSES).fill(0), answers: 0 });
        stretch.counts[Math.floor(cell / perClass)]! += count[i]!;
        stretch.answers += count[i]!;
      }
    }
    stretches.push(...own.filter(Boolean));
  }
  return stretches.sort((a, b) => a.first - b.first);
}
