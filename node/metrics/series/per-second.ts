// Counts events by the second of the run in which they happened, so that the timeline can date them in a run of any length.
//
// The intervals of the time series cannot do that, because they last 24 s in a run of four hours. A series for each
// second would be far too many. So a trend serves as a sparse array: each of its buckets is one slot of time, and its
// count is the number of events. Such trends merge like any other.

import { INTERNAL_PREFIX, type Series, type SeriesKey, type Tag, type Trend } from "./series.ts";
import { TREND_BUCKET_OF_ONE, trendSketch, trendValueOf } from "./trend.ts";

const named = (name: string): string => `${INTERNAL_PREFIX}per_second.${name}`;

/** Each of these trends has the tag `page`. Those that name another tag have it as `key`. */
export const PER_SECOND = {
  /** Failed requests, by their cause. */
  failed: named("failed"),
  /** Successful requests, by `rowOf` their duration and by the time at which they were sent. */
  answered: named("answered"),
  /** Requests that got no response, or a far later one than is usual in their thread. */
  suffered: named("suffered"),
  /** Dropped iterations, by their reason and by the time at which they were due. */
  dropped: named("dropped"),
  /** Signs of a generator that has begun to fall behind, which alone cost nothing. */
  behind: named("behind"),
  /** These count the agents that were in each state. */
  busy: named("busy"),
  paused: named("paused"),
  noLease: named("no_lease"),
  /** The renewal of the setup's result had failed or was late. */
  overdue: named("overdue"),
  /** The seconds in which another run took most of a resource of an agent, by `takenKeyOf`. */
  taken: named("taken"),
} as const;

/** This gauge spans the times at which the endpoint or agent `name` had the events of the tags `of` and `key`. */
export const WHERE = named("where");
/**
 * These describe a time in which many requests of the agent `agent` suffered: a gauge of its span, and counters of those
 * requests and the prompt ones. It began in the second `second`, and `endpoint` is that of one request. `atOnce` counts 1
 * for each thread, or 2 if several of its requests suffered at the same time.
 */
export const TROUBLE = {
  span: named("trouble"),
  suffered: named("trouble.suffered"),
  prompt: named("trouble.prompt"),
  atOnce: named("trouble.at_once"),
};

/** A report sends a trend whole whenever it has changed, so each holds only this many slots. */
const SLOTS_PER_PAGE = 600;
/** Up to this age of a run a slot is one second. Later slots are twice as wide each time that the age has doubled. */
const EXACT_SECONDS = 4 * 3600;
const SLOTS_PER_DOUBLING = EXACT_SECONDS / 2;
/** This slot lies decades ahead. A later one can only come from a damaged report. */
const MAX_SLOT = EXACT_SECONDS + 16 * SLOTS_PER_DOUBLING;

export function slotAt(runMs: number): number {
  const second = Math.max(0, Math.floor(runMs / 1000));
  if (second < EXACT_SECONDS) return second;
  const doublings = Math.floor(Math.log2(second / EXACT_SECONDS));
  return SLOTS_PER_DOUBLING * (doublings + 1) + Math.floor(second / 2 ** (doublings + 1));
}

export function startMsOf(slot: number): number {
  if (slot < EXACT_SECONDS) return 1000 * slot;
  const doublings = Math.floor((slot - EXACT_SECONDS) / SLOTS_PER_DOUBLING);
  return 1000 * (slot - SLOTS_PER_DOUBLING * (doublings + 1)) * 2 ** (doublings + 1);
}

export const pageOf = (slot: number): number => Math.floor(slot / SLOTS_PER_PAGE);
const bucketOf = (slot: number): number => TREND_BUCKET_OF_ONE + 1 + (slot % SLOTS_PER_PAGE);

/** Returns the value that a trend must observe to count an event in this slot. */
export const valueOf = (slot: number): number => trendValueOf(bucketOf(slot));

/** The tags are reserved, because those who record bound their values, and they must not displace a user's series. */
const tagOf = (name: string, value: string): Tag => ({ name, value, isReserved: true });

export function keyOfPage(metric: string, key: string, page: number): SeriesKey {
  return { metric, tags: [tagOf("key", key), tagOf("page", String(page))] };
}

export function keyOfWhere(metric: string, key: string, name: string): SeriesKey {
  return {
    metric: WHERE,
    tags: [tagOf("key", key), { name: "name", value: name, isReserved: false }, tagOf("of", metric)],
  };
}

/** Returns the series that count one event in each slot from `first` to `last`. */
export function seriesOfSlots(metric: string, first: number, last: number, key = ""): Series[] {
  const slots = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  return [...Map.groupBy(slots, pageOf)].map(([page, own]) => {
    const values = own.map(valueOf);
    const sum = values.reduce((all, value) => all + value, 0);
    const buckets = own.map((slot) => [bucketOf(slot), 1] as const);
    const sketch = trendSketch(buckets, sum, values[0]!, values.at(-1)!);
    return { ...keyOfPage(metric, key, page), value: { type: "trend", sketch } };
  });
}

/** The number of events in each slot that has any, in the order of the slots. */
export type Counts = ReadonlyMap<number, number>;

/** Adds up the trends of any pages and keys. The array has an element for each slot up to the last that has events. */
export function perSlotOf(pages: readonly Series[]): number[] {
  const counts: number[] = [];
  for (const { tags, value } of pages) {
    const first = SLOTS_PER_PAGE * Number(tags.find(({ name }) => name === "page")?.value);
    const { index = [], count = [] } = (value as Partial<Trend>).sketch ?? {};
    for (let i = 0; i < index.length; i++) {
      const slot = first + index[i]! - bucketOf(0);
      if (!Number.isInteger(slot) || slot < 0 || slot > MAX_SLOT) continue;
      while (counts.length <= slot) counts.push(0);
      counts[slot]! += count[i]!;
    }
  }
  return counts;
}

export function countsOf(pages: readonly Series[]): Counts {
  const counts = new Map<number, number>();
  perSlotOf(pages).forEach((count, slot) => count > 0 && counts.set(slot, count));
  return counts;
}
