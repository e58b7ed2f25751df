// Sorts the metrics of a summary by their type, and tells k6's built-in metrics from the user's own.

import type { Metric, Summary, Trend } from "../core/summary-type.ts";

export function isTrend(metric: Metric): metric is Trend & { type?: "trend" } {
  return metric.type === undefined || metric.type === "trend";
}

/** Returns the trend with this name, or null if the summary has none. */
export function trendOf({ metrics }: Summary, name: string): Trend | null {
  const metric: Metric | undefined = Object.hasOwn(metrics, name) ? metrics[name] : undefined;
  return metric !== undefined && isTrend(metric) ? metric : null;
}

/** Returns all trends of the summary with their names. */
export function trendsOf({ metrics }: Summary): [string, Trend][] {
  return Object.entries<Metric>(metrics).filter((entry): entry is [string, Trend] => isTrend(entry[1]));
}
