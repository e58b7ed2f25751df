// Formats readings as OpenMetrics text with prom-client. The text format supports only classic histograms.

import type { Metric, OpenMetricsContentType } from "prom-client";
import { Cardinality } from "../metrics/catalogue/cardinality.ts";
import type { Meter } from "../metrics/catalogue/meters.ts";
import { labelsOf, type Reading, without } from "../metrics/catalogue/reading.ts";
import { CLASSIC_SERIES, classicHistogram } from "../metrics/histograms/classic.ts";

interface Value {
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/**
 * A scrape has at most this many series. That is enough for 500 requests that each fail and have a check. Rendering
 * more would hold up the thread that renews the agent's lease.
 */
export const MAX_SCRAPED_SERIES = 3000;

/** Returns a function that renders readings. It keeps exposing the same series, so that no counter ever decreases. */
export function createExposition(): (readings: readonly Reading[]) => Promise<{ type: string; text: string }> {
  const cardinality = new Cardinality(MAX_SCRAPED_SERIES);
  const weightOf = ({ meter }: Reading): number => (meter.type === "histogram" ? CLASSIC_SERIES : 1);
  // A classic histogram takes 14 series, so histograms are exposed per scenario and not per request.
  return (readings) => render(cardinality.admit(without(readings, ["request"], "histogram"), weightOf));
}

async function render(readings: readonly Reading[]): Promise<{ type: string; text: string }> {
  const { Registry } = await import("prom-client");
  const registry = new Registry<OpenMetricsContentType>();
  registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE);
  for (const same of Map.groupBy(readings, ({ meter }) => meter.name).values())
    registry.registerMetric(asMetric(same[0]!.meter, same.flatMap(valuesOf)));
  return { type: registry.contentType, text: await registry.metrics() };
}

function valuesOf(reading: Reading): Value[] {
  const { meter, value } = reading;
  const named = Object.fromEntries(labelsOf(reading));
  if (typeof value === "number") return [{ labels: named, value }];
  return classicHistogram(value, meter.isCustom).map(({ suffix, le, value }) => ({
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
