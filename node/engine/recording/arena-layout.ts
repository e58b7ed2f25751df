// The layout of the fixed-size part of an arena, a thread's shared counters. Float64 numbers precede histogram buckets.

import { DROP_REASONS, PHASES } from "../../metrics/results.ts";
import { STATS } from "../../metrics/sketch.ts";
import { LIMITS } from "../../plan/defaults.ts";

/** The dimensions that determine the size of a thread's shared counters for one run. */
export interface ArenaShape {
  readonly scenarios: number;
  /** The number of time series intervals. Events after the last interval are counted in the last one. */
  readonly intervals: number;
}

/** Each scenario has a histogram (sketch) for the iteration duration, the pacing error and each request phase. */
const SKETCHES_PER_SCENARIO = 2 + PHASES.length;

/** These are offsets in the block of counters that each scenario has. The block ends with one counter per drop reason. */
export const STARTED = 0;
export const COMPLETED = 1;
export const INTERRUPTED = 2;
export const RESUME_AT = 3;
/**
 * These fields count requests that reused a connection and responses that arrived in one chunk. Their connecting or
 * receiving phases take zero time, which is so common that it is counted here instead of in the histograms.
 */
export const REUSED_CONNECTIONS = 4;
export const SINGLE_CHUNK_RESPONSES = 5;
/** This field is 1 while the thread has taken a due iteration but has neither started nor dropped it yet. */
export const CLAIMED = 6;
/** The swarm time up to which the running time of the scenario's VUs has been counted. */
export const METERED_UNTIL = 7;
/** `DEFERRED` counts the iterations that are due and wait now, and `MADE_UP` those that started late. */
export const DEFERRED = 8;
export const MADE_UP = 9;
export const DROPPED = 10;
export const SCENARIO_FIELDS = DROPPED + DROP_REASONS.length;

export const INTERVAL_STARTED = 0;
export const INTERVAL_DROPPED = 1;
export const INTERVAL_REQUESTS = 2;
export const INTERVAL_FAILED = 3;
export const INTERVAL_VU_MS = 4;
export const INTERVAL_MISSED_VU_MS = 5;
export const INTERVAL_FIELDS = 6;

/** The offsets of the sections in a thread's shared counters, in Float64 elements. */
export interface Layout {
  /** This section has one flag for each target that a plan may have. */
  readonly refusals: number;
  readonly intervals: number;
  readonly stats: number;
  readonly floats: number;
  readonly sketches: number;
}

export function layoutOf(shape: ArenaShape): Layout {
  const refusals = shape.scenarios * SCENARIO_FIELDS;
  const intervals = refusals + LIMITS.targets;
  const stats = intervals + shape.intervals * INTERVAL_FIELDS;
  const sketches = shape.scenarios * SKETCHES_PER_SCENARIO;
  return { refusals, intervals, stats, floats: stats + sketches * STATS, sketches };
}
