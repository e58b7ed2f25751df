// The memory layout of an arena's fixed fields: all Float64 numbers come first, followed by the buckets of all sketches.

import { DROP_REASONS, PHASES } from "../../metrics/results.ts";
import { STATS } from "../../metrics/sketch.ts";
import { LIMITS } from "../../plan/defaults.ts";

/** The dimensions that determine the size of an arena's fixed fields. */
export interface ArenaShape {
  readonly scenarios: number;
  /** The number of time series intervals. Events after the last interval are counted in the last one. */
  readonly intervals: number;
}

/** Each scenario has sketches for the iteration duration, the pacing error and each request phase. */
const SKETCHES_PER_SCENARIO = 2 + PHASES.length;

/** The field offsets in a scenario's iteration counts (its ledger). One counter per drop reason follows them. */
export const STARTED = 0;
export const COMPLETED = 1;
export const INTERRUPTED = 2;
export const RESUME_AT = 3;
/**
 * These fields count requests that reused a connection and responses that arrived in one chunk. Their phases take zero
 * time, which is so common that it is counted here instead of in the sketches.
 */
export const REUSED_CONNECTIONS = 4;
export const SINGLE_CHUNK_RESPONSES = 5;
/** This field is 1 while an arrival has been claimed but is neither started nor dropped yet. */
export const CLAIMED = 6;
/** The VU time of the scenario has been counted up to this swarm time. */
export const METERED_UNTIL = 7;
/** `DEFERRED` counts the late arrivals that wait in the backlog now, and `MADE_UP` those that have started from it. */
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

/** The offsets of an arena's sections, in Float64 elements. */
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
