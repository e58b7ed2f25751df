// Converts readings to the data model of the OpenTelemetry exporter. Names, units, labels and counts stay the same as
// in the other exports.

import { type HrTime, ValueType } from "@opentelemetry/api";
import { AggregationTemporality, type DataPoint, DataPointType, type MetricData } from "@opentelemetry/sdk-metrics";
import type { Meter } from "../catalogue/meters.ts";
import { labelsOf, type Reading } from "../catalogue/reading.ts";
import { exponentialHistogram } from "../histograms/exponential.ts";
import type { SketchData } from "../sketch.ts";

/**
 * OpenTelemetry requires UCUM units. Metrics without a unit get "" rather than "1", because Prometheus appends `_ratio`
 * to the name of a gauge with the unit 1.
 */
const UNITS: Readonly<Record<Meter["unit"], string>> = { "": "", seconds: "s", bytes: "By", ratio: "1" };

/** Groups readings into OpenTelemetry metrics. `atMs` is the time of reading in milliseconds since the Unix epoch. */
export function otlpData(readings: readonly Reading[], atMs: number): MetricData[] {
  const byName = Map.groupBy(readings, ({ meter }) => meter.name);
  return [...byName.values()].map((same) => metricOf(same[0]!.meter, same, atMs));
}

function metricOf(meter: Meter, readings: readonly Reading[], atMs: number): MetricData {
  const { name, help: description, unit, type } = meter;
  const base = {
    descriptor: { name, description, unit: UNITS[unit], valueType: ValueType.DOUBLE },
    aggregationTemporality: AggregationTemporality.CUMULATIVE,
  };
  const points = <T>(valueOf: (reading: Reading) => T): DataPoint<T>[] =>
    readings.map((reading) => {
      // The start time is clamped because the clock may have stepped back since the series started.
      const startTime = timeOf(Math.min(reading.startMs, atMs));
      const attributes = Object.fromEntries(labelsOf(reading));
      return { startTime, endTime: timeOf(atMs), attributes, value: valueOf(reading) };
    });
  const number = ({ value }: Reading) => value as number;
  if (type === "gauge") return { ...base, dataPointType: DataPointType.GAUGE, dataPoints: points(number) };
  if (type === "counter")
    return { ...base, dataPointType: DataPointType.SUM, isMonotonic: true, dataPoints: points(number) };
  const histogram = ({ value }: Reading) => {
    const { offset, counts, negative, ...rest } = exponentialHistogram(value as SketchData, meter.isCustom);
    return {
      ...rest,
      positive: { offset, bucketCounts: counts },
      negative: { offset: negative.offset, bucketCounts: negative.counts },
    };
  };
  return { ...base, dataPointType: DataPointType.EXPONENTIAL_HISTOGRAM, dataPoints: points(histogram) };
}

/** Converts milliseconds to a pair of seconds and nanoseconds. */
function timeOf(ms: number): HrTime {
  const seconds = Math.floor(ms / 1000);
  return [seconds, Math.round((ms - seconds * 1000) * 1e6)];
}
