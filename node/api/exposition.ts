// Formats readings as OpenMetrics text with prom-client. The text format supports only classic histograms.

import type { Metric, OpenMetricsContentType } from "prom-client";
import type { Meter } from "../metrics/catalogue/meters.ts";
import { type Reading, without } from "../metrics/catalogue/reading.ts";
import { classicHistogram } from "../metrics/histograms/classic.ts";

interface Value {
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export async function exposition(readings: readonly Reading[]): Promise<{ type: string; text: string }> {
  const { Registry } = await import("prom-client");
  const registry = new Registry<OpenMetricsContentType>();
  registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE);
  const byMeter = new Map<Meter, Value[]>();
  // A classic histogram takes 14 series, so histograms are exposed per scenario and not per request.
  for (const reading of without(readings, ["request"], "histogram")) {
    const values = byMeter.get(reading.meter) ?? [];
    values.push(...valuesOf(reading));
    byMeter.set(reading.meter, values);
  }
  for (const [meter, values] of byMeter) registry.registerMetric(asMetric(meter, values));
  return { type: registry.contentType, text: await registry.metrics() };
}

function valuesOf({ meter, labels, value }: Reading): Value[] {
  const named = Object.fromEntries(
    meter.labels.map((name, i) => [name, labels[i] ?? ""]).filter(([, text]) => text !== ""),
  );
  if (typeof value === "number") return [{ labels: named, value }];
  return classicHistogram(value).map(({ suffix, le, value }) => ({
    metricName: meter.name + suffix,
    labels: le === null ? named : { ...named, le },
    value,
  }));
}

/**
 * Wraps values in the interface that a prom-client registry expects. The library's own counters and histograms cannot
 * take counts that were collected elsewhere.
 */
function asMetric({ name, help, type }: Meter, values: readonly Value[]): Metric {
  // The registry strips `_total` from a counter's `name` in this object and appends it again to each value.
  const metric = {
    name,
    help,
    type,
    async get() {
      return { name: metric.name, help, type, values, aggregator: "sum" };
    },
  };
  return metric as unknown as Metric;
}
