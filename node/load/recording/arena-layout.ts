// The memory layout of an arena: all Float64 numbers come first, followed by the buckets of all sketches.

import type { PlanShape } from "../../metrics/merge.ts";
import { DROP_REASONS, ERROR_KINDS, OUTCOMES, PHASES } from "../../metrics/results.ts";
import { STATS } from "../../metrics/sketch.ts";
import { LIMITS } from "../../plan/defaults.ts";

/** The dimensions that determine the size of an arena. */
export interface ArenaShape extends PlanShape {
  /** The number of time series intervals. Events after the last interval are counted in the last one. */
  readonly intervals: number;
  /** The number of captures of each request step. */
  readonly captures?: readonly number[];
}

/** Status codes at or above this value, which HTTP does not define, are counted as 0. */
export const STATUS_CODES = 600;
/** Each scenario has sketches for the iteration duration, the pacing error and each request phase. */
const SKETCHES_PER_SCENARIO = 2 + PHASES.length;
const SKETCHES_PER_STEP = 4;

/** These are the fields of a scenario's ledger. One counter for each drop reason follows them. */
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
export const DROPPED = 8;
export const SCENARIO_FIELDS = DROPPED + DROP_REASONS.length;

export const REQUESTS = 0;
export const FAILED = 1;
export const SENT = 2;
export const RECEIVED = 3;
export const UNANSWERED = 4;
/** A step has one counter for each status class and outcome, followed by one for each kind of error. */
export const OUTCOME = 5;
export const ERROR = OUTCOME + OUTCOMES;
export const STEP_FIELDS = ERROR + ERROR_KINDS.length;

export const INTERVAL_STARTED = 0;
export const INTERVAL_DROPPED = 1;
export const INTERVAL_REQUESTS = 2;
export const INTERVAL_FAILED = 3;
export const INTERVAL_VU_MS = 4;
export const INTERVAL_MISSED_VU_MS = 5;
export const INTERVAL_FIELDS = 6;

/** The offsets of an arena's sections, in Float64 elements. */
export interface Layout {
  readonly steps: number;
  readonly checks: number;
  readonly status: number;
  readonly errors: number;
  /** This section has one flag for each target that a plan may have. */
  readonly refusals: number;
  /** These are the offsets of each step's failed captures, followed by the end of the last step's. */
  readonly captures: readonly number[];
  readonly intervals: number;
  readonly stats: number;
  readonly floats: number;
  readonly sketches: number;
}

export function layoutOf(shape: ArenaShape): Layout {
  const steps = shape.scenarios * SCENARIO_FIELDS;
  const checks = steps + shape.steps * STEP_FIELDS;
  const status = checks + shape.checks * 2;
  const errors = status + STATUS_CODES;
  const refusals = errors + ERROR_KINDS.length;
  const captures = [refusals + LIMITS.targets];
  for (let step = 0; step < shape.steps; step++) captures.push(captures[step]! + (shape.captures?.[step] ?? 0));
  const intervals = captures.at(-1)!;
  const stats = intervals + shape.intervals * INTERVAL_FIELDS;
  const sketches = shape.scenarios * SKETCHES_PER_SCENARIO + shape.steps * SKETCHES_PER_STEP;
  return {
    steps,
    checks,
    status,
    errors,
    refusals,
    captures,
    intervals,
    stats,
    floats: stats + sketches * STATS,
    sketches,
  };
}
