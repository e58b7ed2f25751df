// Encodes a batch as an io.prometheus.write.v2.Request for remote write 2.0 (rc.4).
// https://prometheus.io/docs/specs/prw/remote_write_spec_2_0/

import { Writer } from "protobufjs/minimal.js";
import type { Meter, MeterType } from "../../metrics/catalogue/meter.ts";
import { BYTES, type PointFields, tag, TRACE_LABEL, VARINT, writeExemplars, writePoints } from "./encode-point.ts";
import type { Batch } from "./series-table.ts";

export const V2_FIELDS: PointFields = { series: 5, samples: 2, histograms: 3, sampleStart: 3, histogramStart: 17 };

/** These are the values of the protobuf enum Metadata.MetricType. */
const TYPES: Readonly<Record<MeterType, number>> = { counter: 1, gauge: 2, histogram: 3 };

export function encodeV2(batch: Batch): Uint8Array {
  // The first symbol is always the empty string, which also stands for "no unit".
  const symbols = new Map([["", 0]]);
  const symbol = (text: string): number => symbols.getOrInsert(text, symbols.size);
  // All series of one metric have the same metadata, so it is encoded only once.
  const metadata = new Map<Meter, Uint8Array>();
  const series = Writer.create();
  for (const entry of batch.entries) {
    const { labels, meter } = entry.series;
    series.uint32(tag(V2_FIELDS.series, BYTES)).fork().uint32(tag(1, BYTES)).fork();
    for (let i = 0; i < labels.length; i++) series.uint32(symbol(labels[i]![0])).uint32(symbol(labels[i]![1]));
    series.ldelim();
    writePoints(series, entry, V2_FIELDS);
    writeExemplars(series, entry, 4, (id) => series.uint32(symbol(TRACE_LABEL)).uint32(symbol(id)));
    series.raw(metadata.getOrInsertComputed(meter, () => metadataOf(meter, symbol))).ldelim();
  }
  const writer = Writer.create();
  for (const text of symbols.keys()) writer.uint32(tag(4, BYTES)).string(text);
  return writer.raw(series.finish()).finish();
}

function metadataOf(meter: Meter, symbol: (text: string) => number): Uint8Array {
  const writer = Writer.create();
  writer.uint32(tag(5, BYTES)).fork().uint32(tag(1, VARINT)).uint32(TYPES[meter.type]);
  writer.uint32(tag(3, VARINT)).uint32(symbol(meter.help));
  if (meter.unit !== "") writer.uint32(tag(4, VARINT)).uint32(symbol(meter.unit));
  return writer.ldelim().finish();
}
