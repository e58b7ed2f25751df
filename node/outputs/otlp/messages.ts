// Encodes readings as an OTLP request, and decodes the response. Names, units, labels and counts stay the same as in the
// other exports.

import { readFileSync } from "node:fs";
import protobuf from "protobufjs";
import type { Meter } from "../../metrics/catalogue/meter.ts";
import { labelsOf, type Reading } from "../../metrics/catalogue/reading.ts";
import { exponentialHistogram } from "../../metrics/histograms/exponential.ts";
import type { Pairs } from "../../metrics/samples/sample.ts";
import type { SketchData } from "../../metrics/sketch.ts";

const root = protobuf
  .parse(readFileSync(new URL("../../../proto/otlp.proto", import.meta.url), "utf8"))
  .root.resolveAll();
const REQUEST = root.lookupType("Request");
const RESPONSE = root.lookupType("Response");
export const DELTA = 1;
export const CUMULATIVE = 2;
/** A point with this flag ends its series. Prometheus stores it as a stale marker. */
const NO_RECORDED_VALUE = 1;

export type Point = Reading & { readonly hasEnded?: true };

/**
 * OpenTelemetry requires UCUM units. Metrics without a unit get "" rather than "1", because Prometheus appends `_ratio`
 * to the name of a gauge with the unit 1.
 */
const UNITS: Readonly<Record<Meter["unit"], string>> = { "": "", seconds: "s", bytes: "By", ratio: "1" };

export interface PartialSuccess {
  /** The number of points that the collector rejected. It is 0 if the collector only sent a warning. */
  readonly rejectedPoints: number;
  readonly reason: string;
}

/** `atMs` is the time of reading in milliseconds since the Unix epoch. */
export function encodeRequest(
  resource: Pairs,
  readings: readonly Point[],
  atMs: number,
  temporality = CUMULATIVE,
): Uint8Array {
  const byName = Map.groupBy(readings, ({ meter }) => meter.name);
  const metrics = [...byName.values()].map((same) => metricOf(same[0]!.meter, same, atMs, temporality));
  return encodeMetrics(resource, "loadswarm", metrics);
}

export function encodeMetrics(resource: Pairs, scope: string, metrics: readonly object[]): Uint8Array {
  const scopeMetrics = [{ scope: { name: scope }, metrics }];
  return REQUEST.encode({
    resourceMetrics: [{ resource: { attributes: attributesOf(resource) }, scopeMetrics }],
  }).finish();
}

/** Returns null if the collector accepted everything. If the body is not protobuf, the successful status is trusted. */
export function partialSuccessOf(body: Uint8Array): PartialSuccess | null {
  try {
    const { partialSuccess = {} } = RESPONSE.toObject(RESPONSE.decode(body), { longs: Number });
    const { rejectedDataPoints: rejectedPoints = 0, errorMessage: reason = "" } = partialSuccess;
    return rejectedPoints > 0 || reason !== "" ? { rejectedPoints, reason } : null;
  } catch {
    return null;
  }
}

function metricOf(
  { name, help, unit, type, isCustom }: Meter,
  readings: readonly Point[],
  atMs: number,
  aggregationTemporality: number,
): object {
  const valueOf = ({ value }: Reading): object => {
    if (typeof value === "number") return { asDouble: value };
    const { offset, counts, min, max, ...rest } = exponentialHistogram(value as SketchData, isCustom);
    // The extremes are known only for the whole run, and not for the time that a delta covers.
    return { ...rest, ...(aggregationTemporality === CUMULATIVE && { min, max }), positive: { offset, counts } };
  };
  const dataPoints = readings.map((reading) => ({
    attributes: attributesOf(labelsOf(reading)),
    // The start time is clamped because the clock may have stepped back since the series started.
    startTimeUnixNano: nanosecondsOf(Math.min(reading.startMs, atMs)),
    timeUnixNano: nanosecondsOf(atMs),
    ...valueOf(reading),
    ...(reading.hasEnded && { flags: NO_RECORDED_VALUE }),
    exemplars: reading.exemplars?.map(({ traceId, durationMs, endMs }) => ({
      timeUnixNano: nanosecondsOf(endMs),
      asDouble: durationMs / 1000,
      traceId: Buffer.from(traceId, "hex"),
    })),
  }));
  const base = { name, description: help, unit: UNITS[unit] };
  if (type === "gauge") return { ...base, gauge: { dataPoints } };
  if (type === "counter") return { ...base, sum: { dataPoints, aggregationTemporality, isMonotonic: true } };
  return { ...base, exponentialHistogram: { dataPoints, aggregationTemporality } };
}

export function attributesOf(pairs: Pairs): object[] {
  return pairs.map(([key, stringValue]) => ({ key, value: { stringValue } }));
}

/** Nanoseconds since the epoch do not fit in a double, so protobufjs gets the low and high 32 bits separately. */
export function nanosecondsOf(ms: number): { low: number; high: number } {
  const nanoseconds = BigInt(Math.round(ms * 1000)) * 1000n;
  return { low: Number(nanoseconds & 0xffffffffn), high: Number(nanoseconds >> 32n) };
}
