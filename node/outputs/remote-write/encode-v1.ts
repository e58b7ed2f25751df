// Encodes a batch as a prometheus.WriteRequest for remote write 1.0.
// https://prometheus.io/docs/specs/prw/remote_write_spec/

import { Writer } from "protobufjs/minimal.js";
import { BYTES, type PointFields, tag, TRACE_LABEL, writeExemplars, writePoints } from "./encode-point.ts";
import type { Batch, Series } from "./series-table.ts";

export const V1_FIELDS: PointFields = { series: 1, samples: 2, histograms: 4, sampleStart: null, histogramStart: null };

/** Caches the encoded labels of each series, because they make up most of the bytes and never change. */
const labels = new WeakMap<Series, Uint8Array>();

export function encodeV1(batch: Batch): Uint8Array {
  const writer = Writer.create();
  for (const entry of batch.entries) {
    writer.uint32(tag(V1_FIELDS.series, BYTES)).fork().raw(labels.getOrInsertComputed(entry.series, labelsOf));
    writePoints(writer, entry, V1_FIELDS);
    writer.ldelim();
    if (!entry.exemplars?.length) continue;
    // Send exemplars in a separate TimeSeries, or Prometheus 2 would drop the exemplars of a new histogram series.
    writer.uint32(tag(V1_FIELDS.series, BYTES)).fork().raw(labels.getOrInsertComputed(entry.series, labelsOf));
    writeExemplars(writer, entry, 3, (id) =>
      writer.uint32(tag(1, BYTES)).string(TRACE_LABEL).uint32(tag(2, BYTES)).string(id),
    );
    writer.ldelim();
  }
  return writer.finish();
}

function labelsOf(series: Series): Uint8Array {
  const writer = Writer.create();
  for (const [name, value] of series.labels) {
    writer.uint32(tag(1, BYTES)).fork();
    writer.uint32(tag(1, BYTES)).string(name).uint32(tag(2, BYTES)).string(value).ldelim();
  }
  return writer.finish();
}
