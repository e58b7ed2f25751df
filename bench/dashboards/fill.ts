// Fills a Prometheus with the history of many agents, which it makes by continuing the series of a real one.

import { Writer } from "protobufjs/minimal.js";
import { REPORT_METERS } from "../../node/metrics/catalogue/report-meters.ts";
import type { NativeHistogram } from "../../node/metrics/histograms/native.ts";
import { BYTES, tag, writePoints } from "../../node/outputs/remote-write/encode-point.ts";
import { V1_FIELDS } from "../../node/outputs/remote-write/encode-v1.ts";
import type { Point, Series } from "../../node/outputs/remote-write/series-table.ts";
import type { Prometheus } from "../../test/support/prometheus.ts";
import type { Result } from "../../test/support/query-api.ts";
import { SAMPLE_SECONDS } from "./sample.ts";

export const PUSH_SECONDS = 5;
export const RUN_ID = "shop";
const COUNTER = /_(total|bucket|count|sum)$/;

/** Sends `seconds` of each series up to `toS`, once for each agent. Counters keep the rate that they had in the sample. */
export async function fill(
  prometheus: Prometheus,
  series: readonly Result[],
  agents: number,
  toS: number,
  seconds: number,
): Promise<void> {
  if (series.length === 0) return;
  // The points are encoded once, and all agents share them.
  const points = series.map((one) => encodedPoints(one, toS, seconds));
  for (let agent = 0; agent < agents; agent++) {
    const place = { instance: `agent-${agent}`, node: `node-${agent}`, zone: `zone-${agent % 3}` };
    const writer = Writer.create();
    series.forEach(({ metric }, i) => {
      writer.uint32(tag(V1_FIELDS.series, BYTES)).fork();
      const labels = Object.entries({ ...metric, ...place, ...("run_id" in metric && { run_id: RUN_ID }) });
      for (const [name, value] of labels.sort(([a], [b]) => (a < b ? -1 : 1)))
        writer
          .uint32(tag(1, BYTES))
          .fork()
          .uint32(tag(1, BYTES))
          .string(name)
          .uint32(tag(2, BYTES))
          .string(value)
          .ldelim();
      writer.raw(points[i]!).ldelim();
    });
    const response = await fetch(`${prometheus.url}/api/v1/write`, { method: "POST", body: asSnappy(writer.finish()) });
    if (!response.ok) throw new Error(`Prometheus refused the samples: ${await response.text()}`);
  }
}

function encodedPoints({ metric, value, histogram }: Result, toS: number, seconds: number): Uint8Array {
  const length = 1 + seconds / PUSH_SECONDS;
  const points = Array.from({ length }, (_, i): Point => {
    // Real values do not grow evenly, and even ones would compress better.
    const factor = ((i + 1 + Math.random() / 2) * PUSH_SECONDS) / SAMPLE_SECONDS;
    const atMs = 1000 * (toS - seconds + i * PUSH_SECONDS);
    if (histogram !== undefined) return { atMs, value: multiplied(histogram[1], factor) };
    const number = Number(value![1]);
    // The report is that of a run which has filled the last quarter of an hour.
    if (metric["__name__"] === REPORT_METERS.time.name)
      return { atMs, value: metric["edge"] === "to" ? toS : toS - 900 };
    const isWhole = Number.isInteger(number);
    if (COUNTER.test(metric["__name__"]!))
      return { atMs, value: isWhole ? Math.round(number * factor) : number * factor };
    const isConstant = isWhole || /_time_seconds$|_report_/.test(metric["__name__"]!);
    return { atMs, value: isConstant ? number : number * (1 + Math.random() / 100) };
  });
  const writer = Writer.create();
  writePoints(writer, { series: { isHistogram: histogram !== undefined, startMs: 0 } as Series, points }, V1_FIELDS);
  return writer.finish();
}

/** Converts a histogram of Prometheus's query API, which gives each bucket's bounds, and multiplies its counts. */
function multiplied({ sum, buckets = [] }: NonNullable<Result["histogram"]>[1], factor: number): NativeHistogram {
  const spans: { offset: number; length: number }[] = [];
  const deltas: number[] = [];
  const histogram = { schema: 0, zeroThreshold: 2 ** -20, zeroCount: 0, count: 0, sum: Number(sum) * factor };
  let last = { index: 0, count: 0 };
  for (const [, low, high, text] of buckets) {
    const count = Math.ceil(Number(text) * factor);
    histogram.count += count;
    if (Number(low) <= 0) {
      histogram.zeroCount = count;
      continue;
    }
    histogram.schema = Math.round(-Math.log2(Math.log2(Number(high) / Number(low))));
    const index = Math.round(Math.log2(Number(high)) * 2 ** histogram.schema);
    if (spans.length > 0 && index === last.index + 1) spans.at(-1)!.length++;
    else spans.push({ offset: spans.length === 0 ? index : index - last.index - 1, length: 1 });
    deltas.push(count - last.count);
    last = { index, count };
  }
  return { ...histogram, spans, deltas };
}

/** Wraps bytes as one literal of Snappy's block format, because compressing them would take longer than storing them. */
function asSnappy(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const literal = Buffer.of(0xfc, 0, 0, 0, 0);
  literal.writeUInt32LE(bytes.length - 1, 1);
  return Buffer.concat([Writer.create().uint32(bytes.length).finish(), literal, bytes]);
}
