// Tells the series of a run's warm-up from the others. They differ by one tag, so they merge and travel like any series.

import { ARTILLERY_SERIES } from "./artillery.ts";
import { valueOf } from "./endpoints.ts";
import { sortSeries } from "./merge.ts";
import * as names from "./series.ts";
import { INTERNAL_PREFIX, type Series, type SeriesKey } from "./series.ts";
import { BROWSER_CPU } from "./vitals.ts";

export const WARM_UP_TAG = `${INTERNAL_PREFIX}warm_up`;

/**
 * A scenario's totals cover the whole run. These trends repeat the part of its histograms that comes after the warm-up,
 * and the counter has the iterations that were dropped before. Their tag `scenario` is the scenario's index.
 */
export const afterWarmUp = (metric: string): string => `${INTERNAL_PREFIX}after_warm_up.${metric}`;
export const DROPPED_IN_WARM_UP = `${INTERNAL_PREFIX}dropped_in_warm_up`;

/** These internal series measure requests. The other internal ones say how the run went, and have no warm-up. */
const MEASUREMENTS: ReadonlySet<string> = new Set([
  names.READ_DELAY,
  names.ADDED_DELAY,
  names.ADDED_TO_ARRIVAL,
  names.ADDED_TO_SETUP,
  names.ADDED_TO_ANY,
  names.PAUSE,
  names.STARVED,
  names.QUEUED,
  names.STREAMS_WITHOUT_ANSWER,
  names.TRACES,
  names.FAILED_CHECKS_BY_INSTANCE,
  ...Object.values(names.BY_INSTANCE),
  ...Object.values(BROWSER_CPU),
  ...Object.values(ARTILLERY_SERIES),
  ...["iterations", "iteration_duration"].map((name) => INTERNAL_PREFIX + name),
]);

/** These failures cost load or decide the run, whenever they happen. */
const OF_WHOLE_RUN: ReadonlySet<string> = new Set([
  names.THREAD_CRASH,
  names.PROCESS_CRASH,
  "data_exhausted",
  "test_fail",
]);

/** Returns the key under which a series is recorded during the warm-up. It is the same key if the series has none. */
export function warmUpKeyOf(key: SeriesKey): SeriesKey {
  const { metric, tags } = key;
  const isMeasurement =
    !metric.startsWith(INTERNAL_PREFIX) || MEASUREMENTS.has(metric) || metric.startsWith(`${INTERNAL_PREFIX}http_req_`);
  if (!isMeasurement || (metric === names.FAILURES && OF_WHOLE_RUN.has(valueOf(key, "kind") ?? ""))) return key;
  const tag = { name: WARM_UP_TAG, value: "true", isReserved: true };
  return { metric, tags: [...tags, tag].sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

export function isOfWarmUp(key: SeriesKey): boolean {
  return valueOf(key, WARM_UP_TAG) !== undefined;
}

/** Returns the series as a run without a warm-up would have recorded them. */
export function withWarmUpIncluded(all: readonly Series[]): readonly Series[] {
  return sortSeries(all.map((one) => ({ ...one, tags: one.tags.filter(({ name }) => name !== WARM_UP_TAG) })));
}
