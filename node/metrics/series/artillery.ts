// Defines the series from which the report of an Artillery test is built.

import type { SketchData } from "../sketch.ts";
import { INTERNAL_PREFIX } from "./series.ts";

/** Artillery tests with JavaScript record their metrics in these series. The tag `ARTILLERY_NAME` names the metric. */
export const ARTILLERY_SERIES = {
  counter: `${INTERNAL_PREFIX}artillery.counter`,
  rate: `${INTERNAL_PREFIX}artillery.rate`,
  histogram: `${INTERNAL_PREFIX}artillery.histogram`,
} as const;
export const ARTILLERY_NAME = "metric";

/** The tag with a request's endpoint name. Artillery tests without JavaScript set it if a report is requested. */
export const ARTILLERY_ENDPOINT = "artillery_endpoint";

/** These are the totals of a run so far, under Artillery's names. */
export interface ArtilleryTotals {
  counters: Record<string, number>;
  /** The event count of each rate metric. Artillery reports these as events per second. */
  rates: Record<string, number>;
  /** These histograms use the buckets of trend.ts, not latency buckets. */
  histograms: Record<string, SketchData>;
}
