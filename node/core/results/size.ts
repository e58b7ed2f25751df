// Estimates how many bytes results take on the wire, so that they can be paced and sliced without being encoded. The
// estimates are a little too high.

import { packedTextOf } from "../../metrics/packed-sketch.ts";
import type { Snapshot } from "../../metrics/results.ts";
import type { Example } from "../../metrics/series/examples.ts";
import type { Failures, Series, SeriesValue } from "../../metrics/series/series.ts";
import type { SketchData } from "../../metrics/sketch.ts";

/** The fixed overhead, in bytes, of a report, a series, a tag and a histogram (sketch). */
const REPORT_BYTES = 200;
const SERIES_BYTES = 32;
const TAG_BYTES = 4;
const SKETCH_BYTES = 36;
const TRACE_ID_BYTES = 35;

export function reportBytes({ totals, points }: Snapshot): number {
  let bytes = REPORT_BYTES + listBytes(totals.series ?? []);
  for (const { member } of totals.loads ?? []) bytes += member.length + 8;
  for (const { iterationDuration, pacing, phases } of totals.scenarios)
    bytes += fixedBytes(iterationDuration, pacing, ...phases);
  for (const { duration } of [...points, ...(totals.recent ?? [])]) bytes += fixedBytes(duration);
  return bytes;
}

export function listBytes(list: readonly Series[]): number {
  const table = new Set<string>();
  let bytes = 0;
  for (const series of list) bytes += seriesBytes(series, table);
  return bytes;
}

/** Returns the bytes that a series adds to a list with the string table `table`, and adds its strings to `table`. */
export function seriesBytes({ metric, tags, value }: Series, table: Set<string>): number {
  let bytes = SERIES_BYTES + textBytes(metric, table) + valueBytes(value, table);
  for (const tag of tags) bytes += TAG_BYTES + textBytes(tag.name, table) + textBytes(tag.value, table);
  return bytes;
}

function valueBytes(value: SeriesValue, table: Set<string>): number {
  switch (value.type) {
    case "counter":
      return value.exact?.length ?? 0;
    case "gauge":
      return SKETCH_BYTES;
    case "rate":
      return 0;
    case "trend":
      return packedBytes(value.sketch) + (value.exact?.length ?? 0);
    case "requests": {
      const { duration, latency, waiting } = value;
      return packedBytes(duration) + (latency === duration ? 0 : packedBytes(latency)) + packedBytes(waiting);
    }
    case "failures":
      return textBytes(value.sample, table) + (value.traceId === undefined ? 0 : TRACE_ID_BYTES) + evidenceBytes(value);
    case "slowest":
      return evidenceBytes(value);
    case "traces":
      return textBytes(JSON.stringify(value.requests), new Set());
  }
}

function evidenceBytes({ examples = [], spread }: Pick<Failures, "examples" | "spread">): number {
  let bytes = spread === undefined ? 0 : Buffer.byteLength(JSON.stringify(spread));
  for (const example of examples) bytes += exampleBytes.getOrInsertComputed(example, measured);
  return bytes;
}

const exampleBytes = new WeakMap<Example, number>();
const measured = ({ exchange = "", ...rest }: Example): number =>
  Buffer.byteLength(JSON.stringify(rest)) + Buffer.byteLength(exchange);

function textBytes(text: string, table: Set<string>): number {
  if (table.has(text)) return 0;
  table.add(text);
  return 3 + text.length * (/^[ -~]*$/.test(text) ? 1 : 3);
}

/** Returns the size of a histogram in the packed encoding, which stores a bucket's index only after a gap. */
function packedBytes(sketch: SketchData): number {
  const text = packedTextOf(sketch);
  if (text !== undefined) return SKETCH_BYTES + text.length;
  const { index, count } = sketch;
  let bytes = SKETCH_BYTES;
  for (let i = 0; i < index.length; i++) {
    bytes += count[i]! < 64 ? 1 : varintBytes(2 * count[i]!);
    if (i > 0 && index[i]! > index[i - 1]! + 1) bytes += varintBytes(index[i]! - index[i - 1]!);
  }
  return bytes;
}

/** Returns the encoded size of a scenario's totals or of a time series point, given the histograms that it contains. */
function fixedBytes(...sketches: SketchData[]): number {
  let bytes = SERIES_BYTES;
  for (const { count } of sketches) {
    bytes += SKETCH_BYTES + count.length;
    for (let i = 0; i < count.length; i++) bytes += count[i]! < 128 ? 1 : varintBytes(count[i]!);
  }
  return bytes;
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let limit = 128; value >= limit; limit *= 128) bytes++;
  return bytes;
}
