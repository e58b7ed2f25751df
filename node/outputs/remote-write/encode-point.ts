// Encodes samples, native histograms and stale markers as protobuf. Both versions of remote write share this code.

import { Writer } from "protobufjs/minimal.js";
import type { NativeBuckets, NativeHistogram } from "../../metrics/histograms/native.ts";
import { type Entry, type Point, STALE } from "./series-table.ts";

/** These are the protobuf wire types, which form the low three bits of a field's tag. */
export const VARINT = 0;
export const FIXED64 = 1;
export const BYTES = 2;

export const tag = (field: number, wireType: number): number => (field << 3) | wireType;

/**
 * Prometheus' stale marker is the NaN 0x7ff0000000000002. It is written as raw bits because JavaScript may replace one
 * NaN with another.
 */
const STALE_BITS = { low: 2, high: 0x7ff00000, unsigned: true };

/** Holds the protobuf field numbers that differ between remote write 1.0 and 2.0. */
export interface PointFields {
  /** The field number of the TimeSeries messages in a request. */
  readonly series: number;
  /** The field numbers of samples and histograms in the TimeSeries message. */
  readonly samples: number;
  readonly histograms: number;
  /** The field numbers of the start timestamp in Sample and Histogram, or null if the version has no such field. */
  readonly sampleStart: number | null;
  readonly histogramStart: number | null;
}

/** Writes the points of a series as fields of the TimeSeries message that the writer has open. */
export function writePoints(writer: Writer, { series, points }: Entry, fields: PointFields): void {
  for (const point of points) {
    if (series.isHistogram) {
      writer.uint32(tag(fields.histograms, BYTES)).fork();
      writeHistogram(writer, point);
      writeStart(writer, fields.histogramStart, series.startMs, point.atMs);
    } else {
      writer.uint32(tag(fields.samples, BYTES)).fork();
      writeNumber(writer, 1, point.value as number | typeof STALE);
      writer.uint32(tag(2, VARINT)).int64(point.atMs);
      writeStart(writer, fields.sampleStart, series.startMs, point.atMs);
    }
    writer.ldelim();
  }
}

/** Grafana and Prometheus's OTLP receiver use this name for the label of an exemplar. */
export const TRACE_LABEL = "trace_id";

/** Writes a series' exemplars into the open TimeSeries message. `writeLabel` differs between the protocol versions. */
export function writeExemplars(writer: Writer, entry: Entry, field: number, writeLabel: (id: string) => void): void {
  for (const { traceId, durationMs, endMs } of entry.exemplars ?? []) {
    writer.uint32(tag(field, BYTES)).fork().uint32(tag(1, BYTES)).fork();
    writeLabel(traceId);
    writeNumber(writer.ldelim(), 2, durationMs / 1000);
    writer.uint32(tag(3, VARINT)).int64(endMs).ldelim();
  }
}

function writeNumber(writer: Writer, field: number, value: number | typeof STALE): void {
  writer.uint32(tag(field, FIXED64));
  if (value === STALE) writer.fixed64(STALE_BITS as never);
  else writer.double(value);
}

/**
 * Writes the start timestamp. It is omitted if a clock change has made it later than the sample, because receivers
 * refuse that.
 */
function writeStart(writer: Writer, field: number | null, startMs: number, atMs: number): void {
  if (field !== null && startMs > 0 && startMs <= atMs) writer.uint32(tag(field, VARINT)).int64(startMs);
}

/** Writes the fields of a Histogram message, which have the same numbers in both versions. */
function writeHistogram(writer: Writer, { value, atMs }: Point): void {
  if (value === STALE) {
    // Write `count` and `zero_count` although they are 0, because each is a protobuf oneof of an integer and a float.
    writer.uint32(tag(1, VARINT)).uint32(0);
    writeNumber(writer, 3, STALE);
    writer.uint32(tag(6, VARINT)).uint32(0);
  } else {
    writeBuckets(writer, value as NativeHistogram);
  }
  writer.uint32(tag(15, VARINT)).int64(atMs);
}

function writeBuckets(writer: Writer, histogram: NativeHistogram): void {
  writer.uint32(tag(1, VARINT)).uint64(histogram.count);
  writeNumber(writer, 3, histogram.sum);
  writer.uint32(tag(4, VARINT)).sint32(histogram.schema);
  writeNumber(writer, 5, histogram.zeroThreshold);
  writer.uint32(tag(6, VARINT)).uint64(histogram.zeroCount);
  if (histogram.negative !== undefined) writeSide(writer, 8, histogram.negative);
  writeSide(writer, 11, histogram);
}

/** Writes the positive or the negative buckets. The deltas have the field number `spansField + 1`. */
function writeSide(writer: Writer, spansField: number, { spans, deltas }: NativeBuckets): void {
  for (const { offset, length } of spans) {
    writer.uint32(tag(spansField, BYTES)).fork();
    writer.uint32(tag(1, VARINT)).sint32(offset).uint32(tag(2, VARINT)).uint32(length).ldelim();
  }
  if (deltas.length === 0) return;
  writer.uint32(tag(spansField + 1, BYTES)).fork();
  for (const delta of deltas) {
    if (delta >= -0x4000_0000 && delta < 0x4000_0000) writer.sint32(delta);
    else writer.sint64(delta);
  }
  writer.ldelim();
}
