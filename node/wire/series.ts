// Converts a list of series to and from its wire form, which stores each string once in a string table.

import { BucketReader } from "../metrics/packed-buckets.ts";
import { packedSketch, textOf, unpack } from "../metrics/packed-sketch.ts";
import { type ExactSum, finite, parseExact } from "../metrics/series/exact-sum.ts";
import { sortSeries } from "../metrics/series/merge.ts";
import {
  MAX_KEY_TEXT_LENGTH,
  MAX_SAMPLE_BYTES,
  MAX_TAGS,
  type Series,
  type SeriesType,
  type SeriesValue,
  type Tag,
} from "../metrics/series/series.ts";
import { keptTraces, MAX_SLOWEST, TRACE_ID, type TracedRequest } from "../metrics/series/traces.ts";
import { MAX_TREND_BUCKET } from "../metrics/series/trend.ts";
import { BUCKETS, EMPTY_SKETCH, isSameSketch, onGrid, type SketchData } from "../metrics/sketch.ts";
import {
  bytes,
  count,
  counts,
  invalid,
  type Loose,
  MAX_SUM_MS,
  MAX_TIME_MS,
  message,
  messages,
  number,
  text,
  texts,
  timeMs,
} from "./check.ts";
import { exampleFromWire, exampleToWire, spreadFromWire, spreadToWire } from "./examples.ts";

/** Types are sent by index, so new ones must be appended. */
const TYPES: readonly SeriesType[] = ["counter", "gauge", "rate", "trend", "requests", "failures", "traces", "slowest"];

/** Returns the position of a text in the table, and adds the text if it is new. */
type Intern = (text: string) => number;

/** Encodes series. Excess tags are dropped and long strings are cut, or the receiver would refuse the whole frame. */
export function seriesToWire(list: readonly Series[]): Loose {
  const positions = new Map<string, number>([["", 0]]);
  const intern: Intern = (string) => positions.getOrInsert(string, positions.size);
  const series = list.map(({ metric, tags, value }) => {
    const pairs: number[] = [];
    for (const tag of tags.slice(0, MAX_TAGS)) pairs.push(2 * intern(tag.name) + +tag.isReserved, intern(tag.value));
    return { metric: intern(metric), tags: pairs, type: TYPES.indexOf(value.type), ...valueToWire(value, intern) };
  });
  return {
    strings: [...positions.keys()].map((string) => string.slice(0, MAX_KEY_TEXT_LENGTH).toWellFormed()),
    series,
  };
}

function valueToWire(value: SeriesValue, intern: Intern): Loose {
  switch (value.type) {
    case "counter":
      return { value: finite(value.sum), exact: value.exact };
    case "gauge":
      return { value: finite(value.value), atMs: value.atMs, min: finite(value.min), max: finite(value.max) };
    case "rate":
      return { count: value.total, hits: value.hits };
    case "trend":
      return { sketch: sketchToWire(value.sketch, -MAX_TREND_BUCKET), exact: value.exact };
    case "requests":
      return {
        count: value.count,
        unanswered: value.unanswered,
        bytesSent: value.bytesSent,
        bytesReceived: value.bytesReceived,
        sketch: sketchToWire(value.duration, 0),
        latency: isSameSketch(value.latency, value.duration) ? undefined : sketchToWire(value.latency, 0),
        waiting: sketchToWire(value.waiting, 0),
      };
    case "failures":
      return {
        count: value.count,
        sample: intern(value.sample.slice(0, MAX_SAMPLE_BYTES)),
        traceId: value.traceId,
        examples: value.examples?.map(exampleToWire),
        spread: value.spread && spreadToWire(value.spread),
      };
    case "slowest":
      return { examples: value.examples.map(exampleToWire) };
    case "traces":
      // Send only the slowest requests. The others are exemplars, which only this agent's exporters use.
      return { traces: value.requests.slice(0, MAX_SLOWEST) };
  }
}

function sketchToWire(sketch: SketchData, first: number): Loose {
  const buckets = Buffer.from(textOf(sketch, first), "latin1");
  if (buckets.length === 0) return {};
  return { buckets, sum: finite(sketch.sum), min: finite(sketch.min), max: finite(sketch.max) };
}

/** Decodes a sorted list of series. It skips the types that only a newer version knows. */
export function seriesFromWire(wire: Loose | null): readonly Series[] {
  if (wire === null) return [];
  const table = new Table(texts(wire, "strings", MAX_KEY_TEXT_LENGTH));
  const list: Series[] = [];
  for (const series of messages(wire, "series")) {
    const type = TYPES[count(series, "type")];
    if (type === undefined) continue;
    const metric = table.text(count(series, "metric"));
    list.push({ metric, tags: table.tags(counts(series, "tags")), value: valueFromWire(type, series, table) });
  }
  return sortSeries(list);
}

/** Resolves the positions in a string table. Series share their tag objects, since most tags repeat. */
class Table {
  readonly #strings: readonly string[];
  readonly #tags = new Map<number, Tag>();

  constructor(strings: readonly string[]) {
    this.#strings = strings;
  }

  text(position: number): string {
    const string = this.#strings[position];
    if (string === undefined) throw invalid("a series refers to a text that is not in the table");
    return string;
  }

  tags(pairs: readonly number[]): Tag[] {
    if (pairs.length % 2 !== 0) throw invalid("a tag has no value");
    const tags: Tag[] = [];
    for (let i = 0; i < pairs.length; i += 2) {
      const name = this.text(pairs[i]! >>> 1);
      const value = this.text(pairs[i + 1]!);
      if (i > 0 && tags.at(-1)!.name > name) throw invalid("the tags of a series are not sorted by name");
      const id = pairs[i]! * this.#strings.length + pairs[i + 1]!;
      let tag = this.#tags.get(id);
      if (tag === undefined) this.#tags.set(id, (tag = { name, value, isReserved: pairs[i]! % 2 === 1 }));
      // Skip a duplicate name: two different tag names can become equal when the sender truncates or encodes them.
      if (tags.at(-1)?.name !== name) tags.push(tag);
    }
    return tags;
  }
}

function valueFromWire(type: SeriesType, wire: Loose, table: Table): SeriesValue {
  switch (type) {
    case "counter":
      return { type, ...sumFromWire(wire, real(wire, "value")) };
    case "gauge": {
      const atMs = number(wire, "atMs", -MAX_TIME_MS, MAX_TIME_MS);
      return { type, value: real(wire, "value"), atMs, min: real(wire, "min"), max: real(wire, "max") };
    }
    case "rate": {
      const total = count(wire, "count");
      // Clamp `hits` rather than reject it: a thread's counters may be read between its updates of `hits` and `total`.
      return { type, hits: Math.min(total, count(wire, "hits")), total };
    }
    case "trend": {
      const sketch = trendFromWire(message(wire, "sketch"));
      if (sketch === EMPTY_SKETCH) return { type, sketch };
      const { sum, ...exact } = sumFromWire(wire, sketch.sum);
      return { type, sketch: { ...sketch, sum }, ...exact };
    }
    case "requests": {
      const duration = latenciesFromWire(message(wire, "sketch"));
      const latency = message(wire, "latency");
      return {
        type,
        count: count(wire, "count"),
        unanswered: count(wire, "unanswered"),
        bytesSent: count(wire, "bytesSent"),
        bytesReceived: count(wire, "bytesReceived"),
        duration,
        latency: latency === null ? duration : latenciesFromWire(latency),
        waiting: latenciesFromWire(message(wire, "waiting")),
      };
    }
    case "failures": {
      const sample = table.text(count(wire, "sample"));
      if (sample.length > MAX_SAMPLE_BYTES) throw invalid(`a sample is longer than ${MAX_SAMPLE_BYTES} bytes`);
      const traceId = text(wire, "traceId") === "" ? {} : { traceId: traceIdOf(wire) };
      const [examples, spread] = [messages(wire, "examples").map(exampleFromWire), message(wire, "spread")];
      const evidence = { ...(examples.length > 0 && { examples }), ...(spread && { spread: spreadFromWire(spread) }) };
      return { type, count: count(wire, "count"), sample, ...traceId, ...evidence };
    }
    case "slowest":
      return { type, examples: messages(wire, "examples").map(exampleFromWire) };
    case "traces":
      return { type, requests: keptTraces(messages(wire, "traces").map(tracedFromWire)) };
  }
}

function tracedFromWire(wire: Loose): TracedRequest {
  return {
    traceId: traceIdOf(wire),
    scenario: text(wire, "scenario", MAX_KEY_TEXT_LENGTH),
    name: text(wire, "name", MAX_KEY_TEXT_LENGTH),
    isFailed: wire["isFailed"] === true,
    durationMs: timeMs(wire, "durationMs"),
    endMs: timeMs(wire, "endMs"),
    member: text(wire, "member"),
  };
}

function traceIdOf(wire: Loose): string {
  const traceId = text(wire, "traceId");
  if (!TRACE_ID.test(traceId)) throw invalid("a trace id is not 32 hexadecimal digits");
  return traceId;
}

function sumFromWire(wire: Loose, sum: number): ExactSum {
  const exact = text(wire, "exact", MAX_KEY_TEXT_LENGTH);
  const parsed = exact === "" ? { sum } : parseExact(exact);
  if (parsed === null) throw invalid("an exact sum is not a possible number");
  return parsed;
}

function real(wire: Loose, field: string): number {
  return finite(number(wire, field, -Number.MAX_VALUE, Number.MAX_VALUE));
}

function trendFromWire(wire: Loose | null): SketchData {
  if (wire === null || bytes(wire, "buckets").length === 0) return EMPTY_SKETCH;
  const { index, count: times } = unpack(bucketsFromWire(wire, -MAX_TREND_BUCKET, MAX_TREND_BUCKET), -MAX_TREND_BUCKET);
  return { index, count: times, sum: real(wire, "sum"), min: real(wire, "min"), max: real(wire, "max") };
}

function latenciesFromWire(wire: Loose | null): SketchData {
  if (wire === null || bytes(wire, "buckets").length === 0) return EMPTY_SKETCH;
  const ms = (field: string): number => finite(number(wire, field, 0, MAX_SUM_MS));
  return packedSketch(bucketsFromWire(wire, 0, BUCKETS - 1), onGrid(ms("sum")), ms("min"), ms("max"));
}

/** Returns the packed buckets of a histogram, and throws unless all of them lie between `first` and `last` inclusive. */
function bucketsFromWire(wire: Loose, first: number, last: number): string {
  const { buffer, byteOffset, byteLength } = bytes(wire, "buckets");
  const packed = Buffer.from(buffer, byteOffset, byteLength).toString("latin1");
  for (const reader = new BucketReader(packed, first); reader.next();) {
    if (reader.bucket + reader.count === Infinity) throw invalid("a sketch has a number that does not end");
    if (reader.bucket > last || reader.count > Number.MAX_SAFE_INTEGER)
      throw invalid("a sketch has impossible buckets");
  }
  return packed;
}
