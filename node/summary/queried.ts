// Reads the values of a run's queries to Prometheus from its time series.

import type { SeriesPoint } from "../core/summary-type.ts";

export function queryNamesIn(points: readonly SeriesPoint[]): string[] {
  return [...new Set(points.flatMap(({ queried = {} }) => Object.keys(queried)))].sort();
}

export function queriedAt({ queried = {} }: SeriesPoint, name: string): number | undefined {
  return Object.hasOwn(queried, name) ? queried[name] : undefined;
}
