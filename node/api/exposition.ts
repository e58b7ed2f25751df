// Formats metric values as OpenMetrics text with prom-client. The text format supports only classic histograms.

import type { Metric, OpenMetricsContentType } from "prom-client";
import { Cardinality } from "../metrics/catalogue/cardinality.ts";
import type { Meter } from "../metrics/catalogue/meter.ts";
import { labelsOf, type Reading, without } from "../metrics/catalogue/reading.ts";
import { CLASSIC_SERIES, classicHistogram } from "../metrics/histograms/classic.ts";

interface Value {
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/**
 * The most series in one scrape, which is enough for 500 request names that each have failures and a check. Rendering
 * more would block the main thread, which must keep renewing the agent's lease to send load.
 */
export const MAX_SCRAPED_SERIES = 3000;

/** Returns a function that renders metrics as text. Exposed series are remembered, so that no counter decreases. */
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

/** Wraps values as a prom-client metric. The library's own classes cannot take counts collected elsewhere. */
function asMetric({ name, help, type }: Meter, values: readonly Value[]): Metric {
  // The registry removes `_total` from a counter's `metric.name`, and appends the suffix again on each output line.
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
