// Reads the values of series from the memory of load threads, which may be writing at the same time.

import { BucketWriter } from "../../metrics/packed-buckets.ts";
import { packedSketch } from "../../metrics/packed-sketch.ts";
import { finite } from "../../metrics/series/exact-sum.ts";
import { earliest, type Example, MAX_EXAMPLES, ofMember } from "../../metrics/series/example.ts";
import { mergeValues } from "../../metrics/series/merge.ts";
import type { Requests, SeriesType, SeriesValue } from "../../metrics/series/series.ts";
import type { Spread } from "../../metrics/series/spread.ts";
import { keptTraces } from "../../metrics/series/traces.ts";
import { BUCKETS, EMPTY_SKETCH, onGrid, type SketchData } from "../../metrics/sketch.ts";
import * as layout from "./series-layout.ts";
import { readEntries } from "./trace-entries.ts";

const { MAX, MIN, PAGE_BUCKETS, PAGE_FIELDS, PAGES, PAGES_PER_SKETCH, SUM, VALUE } = layout;

/** Typed-array views of one thread's series memory, which are recreated when the memory grows. */
export class SeriesView {
  numbers: Float64Array = new Float64Array(0);
  words: Uint32Array = new Uint32Array(0);
  #bytes: Buffer = Buffer.alloc(0);
  readonly #memory: SharedArrayBuffer;
  readonly member: string;
  readonly #examples = new Map<number, Example>();

  constructor(memory: SharedArrayBuffer, member = "") {
    this.#memory = memory;
    this.member = member;
    this.#refresh();
  }

  /** Returns the position stored in `words[link]`, and makes sure that the views cover `fields` fields from there. */
  follow(link: number, fields: number): number {
    // Try a plain load first, because the value is often 0 and an atomic load is slower.
    if (this.words[link] === 0) return 0;
    const at = Atomics.load(this.words, link);
    if (at + fields > this.numbers.length) this.#refresh();
    return at;
  }

  /** Returns the text whose position is stored in `words[link]`, or "" if there is none. */
  text(link: number): string {
    const at = this.follow(link, 1);
    return at === 0 ? "" : this.#textAt(at);
  }

  /** Returns the text of a record's field `REWRITTEN_AT`, or "" if there is none. */
  rewritten(slot: number): string {
    const { BUFFER, REWRITTEN_AT } = layout;
    for (;;) {
      const at = this.follow(2 * slot + REWRITTEN_AT, BUFFER.text + 1);
      if (at === 0) return "";
      const stamp = Atomics.load(this.words, 2 * at + BUFFER.stamp);
      const text = this.#textAt(at + BUFFER.text);
      if (stamp !== 0 && stamp === Atomics.load(this.words, 2 * at + BUFFER.stamp)) return text;
    }
  }

  /** Returns the examples of a failure. They never change, so each is parsed once. */
  examples(slot: number): Example[] {
    const examples: Example[] = [];
    for (let link = 2 * slot + layout.EXAMPLES_AT; examples.length < MAX_EXAMPLES && this.words[link] !== 0; link++)
      examples.push(this.#examples.getOrInsertComputed(link, () => ofMember(JSON.parse(this.text(link)), this.member)));
    return examples;
  }

  #textAt(at: number): string {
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

/** Locates the record of one series in one thread's memory. */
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
    case "failures": {
      const [sample, traceId] = [view.text(2 * slot + layout.SAMPLE), view.text(2 * slot + layout.TRACE_ID_AT)];
      const [examples, spread] = [earliest(view.examples(slot)), view.rewritten(slot)];
      return {
        type,
        count: field(VALUE),
        sample,
        ...(traceId !== "" && { traceId }),
        ...(examples.length > 0 && { examples }),
        ...(spread !== "" && { spread: JSON.parse(spread) as Spread }),
      };
    }
    case "slowest":
      return {
        type,
        examples: (JSON.parse(view.rewritten(slot) || "[]") as Example[]).map((one) => ofMember(one, view.member)),
      };
    case "traces":
      return { type, requests: keptTraces(readEntries(view.numbers, view.words, slot)) };
    case "trend": {
      const buckets = trendBuckets(view, slot);
      if (buckets.index.length === 0) return { type, sketch: EMPTY_SKETCH };
      return {
        type,
        sketch: { ...buckets, sum: field(VALUE + SUM), min: field(VALUE + MIN), max: field(VALUE + MAX) },
      };
    }
  }
}

/** Reads a trend's histogram buckets. They are stored in blocks (pages) that are linked in ascending order. */
function trendBuckets(view: SeriesView, slot: number): Pick<SketchData, "index" | "count"> {
  const index: number[] = [];
  const count: number[] = [];
  const follow = (at: number): number => view.follow(2 * at, layout.ENTRY_PAGE + PAGE_FIELDS);
  for (let entry = follow(slot + VALUE + PAGES); entry !== 0; entry = follow(entry + layout.ENTRY_NEXT)) {
    const first = view.numbers[entry + layout.ENTRY_NUMBER]! * PAGE_BUCKETS;
    for (let i = 0; i < PAGE_BUCKETS; i++) {
      const times = view.words[2 * (entry + layout.ENTRY_PAGE) + i]!;
      if (times === 0) continue;
      index.push(first + i);
      count.push(times);
    }
  }
  return { index, count };
}

/** Reads the histograms before the count, so that they never hold more requests than the count says. */
function readRequests(sources: readonly Source[]): Requests {
  const waiting = readSketch(sources, layout.WAITING);
  const duration = readSketch(sources, layout.DURATION);
  const latency = sources.every(isLatencyDuration) ? duration : readSketch(sources, layout.LATENCY);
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
    latency,
    waiting,
  };
}

/** Returns true if a record's latency and duration histograms are equal, as they are unless requests started late. */
function isLatencyDuration({ view, slot }: Source): boolean {
  const [left, right] = [slot + layout.LATENCY, slot + layout.DURATION];
  for (const field of [SUM, MIN, MAX]) if (view.numbers[left + field] !== view.numbers[right + field]) return false;
  for (let page = 0; page < PAGES_PER_SKETCH; page++) {
    const from = pageOf(view, left, page);
    const other = pageOf(view, right, page);
    if (from === other) continue;
    if (from === 0 || other === 0) return false;
    const { words } = view;
    for (let i = 0; i < PAGE_BUCKETS; i++) if (words[from + i] !== words[other + i]) return false;
  }
  return true;
}

/** Returns the index in `view.words` of a page of buckets of the histogram at `at`, or 0 if that page is not allocated. */
function pageOf(view: SeriesView, at: number, page: number): number {
  return 2 * view.follow(2 * (at + PAGES) + page, PAGE_FIELDS);
}

const writer = new BucketWriter();
/** Scratch space for adding up one page of histogram buckets from several threads. */
const sums = new Float64Array(PAGE_BUCKETS);

/**
 * Returns the sum of the histograms at `field` in several records. It reads only buckets that have been allocated. The
 * result stays in packed form, because most results are replaced a second later without having been read.
 */
export function readSketch(sources: readonly Source[], field: number): SketchData {
  writer.begin(0, BUCKETS);
  for (let page = 0; page < PAGES_PER_SKETCH; page++) writePage(sources, field, page);
  let sum = 0;
  let min = Number.POSITIVE_INFINITY;
  let max = 0;
  for (const { view, slot } of sources) {
    sum += onGrid(view.numbers[slot + field + SUM]!);
    min = Math.min(min, view.numbers[slot + field + MIN]!);
    max = Math.max(max, view.numbers[slot + field + MAX]!);
  }
  return packedSketch(writer.text(), sum, Math.min(min, max), max);
}

function writePage(sources: readonly Source[], field: number, page: number): void {
  let isSummed = false;
  for (const { view, slot } of sources) {
    const from = pageOf(view, slot + field, page);
    if (from === 0) continue;
    const { words } = view;
    if (sources.length === 1) return writeCounts(page, words, from);
    for (let i = 0; i < PAGE_BUCKETS; i++) sums[i] = (isSummed ? sums[i]! : 0) + words[from + i]!;
    isSummed = true;
  }
  if (isSummed) writeCounts(page, sums, 0);
}

function writeCounts(page: number, counts: Uint32Array | Float64Array, from: number): void {
  for (let i = 0; i < PAGE_BUCKETS; i++) {
    const count = counts[from + i]!;
    if (count !== 0) writer.add(page * PAGE_BUCKETS + i, count);
  }
}
