// Names the series that say how much of a run the gauges of its target have seen. core/phases/own-readings.ts writes them,
// and core/aggregation/unseen.ts reads them.

import { INTERNAL_PREFIX } from "./series.ts";

const named = (name: string): string => `${INTERNAL_PREFIX}readings.${name}`;

/** These series have the name of a gauge, such as `target_cpu`, in the tag `gauge`. */
export const READINGS = {
  /** This gauge has the times of the values, in milliseconds of the run. */
  at: named("at"),
  /** This counts the answers after the warm-up that were NaN. */
  notANumber: named("nan"),
  /** This counts the further intervals that slow scrapes took, in which no other scrape could be made. */
  spanned: named("spanned"),
  /** This counts the values for times after the end of the load. */
  late: named("late"),
  /** This counts the values that a store gave once it had the end of the load. */
  ofEnd: named("of_end"),
} as const;

/** This counts the failed readings that succeeded when they were repeated. */
export const MENDED_READINGS = named("mended");

/** This counter exists once an observer has made its last query. */
export const QUERIES_ENDED = named("ended");
