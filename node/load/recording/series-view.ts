// Reads the values of series from the memory of load threads, which may be writing at the same time.

import { finite } from "../../metrics/series/exact-sum.ts";
import { mergeValues } from "../../metrics/series/merge.ts";
import type { Requests, SeriesType, SeriesValue } from "../../metrics/series/series.ts";
import { trendSketch } from "../../metrics/series/trend.ts";
import { EMPTY_SKETCH, isSameSketch, onGrid, type SketchData } from "../../metrics/sketch.ts";
import * as layout from "./series-layout.ts";

const { MAX, MIN, PAGE_BUCKETS, PAGE_FIELDS, PAGES, PAGES_PER_SKETCH, SUM, VALUE } = layout;

/** A view follows one thread's memory as it grows. */
export class SeriesView {
  numbers: Float64Array = new Float64Array(0);
  words: Uint32Array = new Uint32Array(0);
  #bytes: Buffer = Buffer.alloc(0);
  readonly #memory: SharedArrayBuffer;

  constructor(memory: SharedArrayBuffer) {
    this.#memory = memory;
    this.#refresh();
  }

  /** Returns the position that a word holds, and makes sure that the views cover `fields` fields from there. */
  follow(link: number, fields: number): number {
    // The plain load spares the atomic one for the many links that are empty.
    if (this.words[link] === 0) return 0;
    const at = Atomics.load(this.words, link);
    if (at + fields > this.numbers.length) this.#refresh();
    return at;
  }

  /** Returns the text to which a word points, or "" if it points to none. */
  text(link: number): string {
    const at = this.follow(link, 1);
    if (at === 0) return "";
    const end = (at + 1) * 8 + this.numbers[at]!;
    if (end > this.#bytes.length) this.#refresh();
    return this.#bytes.toString("utf8", (at + 1) * 8, end);
  }

  #refresh(): void {
    const { byteLength } = this.#memory;
    this.numbers = new Float64Array(this.#memory, 0, byteLength / 8);
    this.words = new Uint32Array(this.#memory, 0, byteLength / 4);
    this.#bytes = Buffer.from(this.#memory, 0, byteLength);
  }
}

/** This is the record of a series in one thread. */
export interface Source {
  readonly view: SeriesView;
  readonly slot: number;
}

/** Returns the sum of one or more records of the same type. */
export function readValue(type: SeriesType, sources: readonly Source[]): SeriesValue {
  if (type === "requests") return readRequests(sources);
  return sources.map((source) => readOne(type, source)).reduce((sum, value) => mergeValues(sum, value));
}

function readOne(type: Exclude<SeriesType, "requests">, { view, slot }: Source): SeriesValue {
  const field = (at: number): number => finite(view.numbers[slot + at]!);
  switch (type) {
    case "counter":
      return { type, sum: field(VALUE) };
    case "gauge":
      return {
        type,
        value: field(VALUE),
        atMs: field(layout.SET_AT),
        min: field(VALUE + MIN),
        max: field(VALUE + MAX),
      };
    case "rate": {
      const hits = field(VALUE);
      return { type, hits, total: hits + field(layout.MISSES) };
    }
    case "failures":
      return { type, count: field(VALUE), sample: view.text(2 * slot + layout.SAMPLE) };
    case "trend": {
      const buckets = trendBuckets(view, slot);
      return { type, sketch: trendSketch(buckets, field(VALUE + SUM), field(VALUE + MIN), field(VALUE + MAX)) };
    }
  }
}

function trendBuckets(view: SeriesView, slot: number): [number, number][] {
  const buckets: [number, number][] = [];
  const follow = (at: number): number => view.follow(2 * at, layout.ENTRY_PAGE + PAGE_FIELDS);
  for (let entry = follow(slot + VALUE + PAGES); entry !== 0; entry = follow(entry + layout.ENTRY_NEXT)) {
    const first = view.numbers[entry + layout.ENTRY_NUMBER]! * PAGE_BUCKETS;
    for (let i = 0; i < PAGE_BUCKETS; i++) {
      const count = view.words[2 * (entry + layout.ENTRY_PAGE) + i]!;
      if (count > 0) buckets.push([first + i, count]);
    }
  }
  return buckets;
}

/** The sketches are read first, so that they never hold more requests than the count. */
function readRequests(sources: readonly Source[]): Requests {
  const waiting = readSketch(sources, layout.WAITING);
  const latency = readSketch(sources, layout.LATENCY);
  const duration = readSketch(sources, layout.DURATION);
  const sum = (field: number): number => {
    let total = 0;
    for (const { view, slot } of sources) total += view.numbers[slot + field]!;
    return total;
  };
  return {
    type: "requests",
    count: sum(VALUE),
    unanswered: sum(layout.UNANSWERED),
    bytesSent: sum(layout.SENT),
    bytesReceived: sum(layout.RECEIVED),
    duration,
    latency: isSameSketch(latency, duration) ? duration : latency,
    waiting,
  };
}

/** The threads' buckets are added up here, which is much cheaper than building a sketch for each and merging those. */
const sums = new Float64Array(PAGES_PER_SKETCH * PAGE_BUCKETS);
/** Slices of these arrays have no holes, unlike `new Array(n)`, so V8 sends them to another process much faster. */
const indices = Array.from(sums, () => 0);
const counts = indices.slice();
const isPageUsed = new Uint8Array(PAGES_PER_SKETCH);

/** Returns the sum of the sketches at `field` in several records. It touches only pages that have been written. */
export function readSketch(sources: readonly Source[], field: number): SketchData {
  let sum = 0;
  let min = Number.POSITIVE_INFINITY;
  let max = 0;
  for (const { view, slot } of sources) {
    const at = slot + field;
    for (let page = 0; page < PAGES_PER_SKETCH; page++) {
      const from = 2 * view.follow(2 * (at + PAGES) + page, PAGE_FIELDS);
      if (from !== 0) addPage(view.words, from, page);
    }
    sum += onGrid(view.numbers[at + SUM]!);
    min = Math.min(min, view.numbers[at + MIN]!);
    max = Math.max(max, view.numbers[at + MAX]!);
  }
  const { index, count } = takeSums();
  return index.length === 0 ? EMPTY_SKETCH : { index, count, sum, min: Math.min(min, max), max };
}

function addPage(words: Uint32Array, from: number, page: number): void {
  const first = page * PAGE_BUCKETS;
  for (let i = 0; i < PAGE_BUCKETS; i++) sums[first + i]! += words[from + i]!;
  isPageUsed[page] = 1;
}

/** Returns the buckets that are not empty, and clears them. Lists of the right size spare the garbage of growing ones. */
function takeSums(): Pick<SketchData, "index" | "count"> {
  let length = 0;
  for (let page = 0; page < PAGES_PER_SKETCH; page++) {
    if (isPageUsed[page] === 0) continue;
    isPageUsed[page] = 0;
    for (let bucket = page * PAGE_BUCKETS; bucket < (page + 1) * PAGE_BUCKETS; bucket++) {
      if (sums[bucket] === 0) continue;
      indices[length] = bucket;
      counts[length++] = sums[bucket]!;
      sums[bucket] = 0;
    }
  }
  return { index: indices.slice(0, length), count: counts.slice(0, length) };
}
