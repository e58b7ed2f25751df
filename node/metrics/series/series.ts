// Defines a series: one metric with one set of tags, and what was recorded for it. Series are merged by key, so
// threads and agents need not agree on any numbering. The results over time are a different thing (`Point`).

import type { SketchData } from "../sketch.ts";
import type { ExactSum } from "./exact-sum.ts";
import type { TracedRequest } from "./traces.ts";

export interface Tag {
  readonly name: string;
  readonly value: string;
  /**
   * A reserved tag keeps its value when its series overflows, while the other tags become `OTHER`. Values that stand in
   * the plan or in a threshold's selector are reserved, so that overflow never changes a step's totals or a verdict.
   */
  readonly isReserved: boolean;
}

export interface SeriesKey {
  readonly metric: string;
  /** The tags are sorted by name, and no name appears twice. */
  readonly tags: readonly Tag[];
}

/** This tag value stands for all the values that were summed because a run had too many series. */
export const OTHER = "__other__";

/** A run keeps this many series that have an unreserved tag. Each costs memory in every thread and in every report. */
export const MAX_SERIES = 5000;

/**
 * A run keeps this many failure reasons, apart from `MAX_SERIES`. A further failure keeps its step, status and kind, and
 * its reason becomes `OTHER`.
 */
export const MAX_REASONS = 500;

/** One step keeps this many reasons for each status and kind, so that ids in its messages leave room for other steps. */
export const MAX_REASONS_PER_STEP = 10;

/** Of the failures whose reason is reserved or `OTHER`, this many keep their sample. Each adds to every full report. */
export const MAX_SAMPLES = 500;

/** A series has at most this many tags. Further ones are not sent to other agents. */
export const MAX_TAGS = 128;

/** A metric name, tag name or tag value has at most this many characters. The rest is not sent to other agents. */
export const MAX_KEY_TEXT_LENGTH = 4096;

export interface Counter extends ExactSum {
  readonly type: "counter";
}

export interface Gauge {
  readonly type: "gauge";
  /** This is the latest value, which was set at the swarm time `atMs`. */
  readonly value: number;
  readonly atMs: number;
  readonly min: number;
  readonly max: number;
}

export interface Rate {
  readonly type: "rate";
  readonly hits: number;
  readonly total: number;
}

/** A trend takes any finite value. Its sketch has the same resolution as a latency's, over a wider range of indexes. */
export interface Trend {
  readonly type: "trend";
  /** Its buckets are those of trend.ts, so quantiles are read with `trendQuantile`. */
  readonly sketch: SketchData;
  /** This is the unrounded form of `sketch.sum`, as in `ExactSum`. */
  readonly exact?: string;
}

/**
 * This bundles the built-in metrics of the requests that share their tags, so that the hot path looks up one series
 * instead of seven. Its metric is `REQUESTS`. A request has failed if its tag `expected_response` is "false".
 */
export interface Requests {
  readonly type: "requests";
  readonly count: number;
  /** These requests were interrupted before they ended. They are not in `count`. */
  readonly unanswered: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly duration: SketchData;
  readonly latency: SketchData;
  readonly waiting: SketchData;
}

/** This counts the failures that have the same step and cause. Its metric is `FAILURES`. */
export interface Failures {
  readonly type: "failures";
  readonly count: number;
  /** This is the masked start of one response body, or one actual value of a check. A merge keeps the least text that is not empty. */
  readonly sample: string;
  /** This is the trace of one sampled request that failed in this way. A merge keeps the least id. */
  readonly traceId?: string;
}

/** This holds the requests that `keptTraces` keeps, the slowest first. Its metric is `TRACES`. */
export interface Traces {
  readonly type: "traces";
  readonly requests: readonly TracedRequest[];
}

export type SeriesValue = Counter | Gauge | Rate | Trend | Requests | Failures | Traces;
export type SeriesType = SeriesValue["type"];

export interface Series extends SeriesKey {
  readonly value: SeriesValue;
}

/**
 * The tags of this metric are `scenario`, `name`, `protocol`, `method`, `group`, `status` ("0" without a response),
 * `expected_response` ("true" or "false") and the user's own.
 */
export const REQUESTS = "http_reqs";

/** This metric is a rate. Its tags are those of its step, without `status` and `expected_response`, and `check`. */
export const CHECKS = "checks";

/**
 * The tags of this metric are `scenario`, `name`, `status`, `kind` and `reason`, of which only `reason` is unreserved.
 * The kind is an error kind, "status" for an unexpected status, "check" for a failed check or "missing_capture" for a
 * capture that found nothing. For the last two, the reason is the name of the check or the variable, and is reserved.
 */
export const FAILURES = "failures";

/**
 * Failures of these kinds count iterations that ended early, each once, and have the status "0". For "exception" the
 * name is the script's function, for "iteration_failed" the step whose check or capture failed, and for
 * "data_exhausted" the `unique` table that ran out.
 */
export const ITERATION_FAILURES = ["exception", "iteration_failed", "data_exhausted"] as const;
export type IterationFailure = (typeof ITERATION_FAILURES)[number];

/** The metrics with this prefix carry facts for the summary. No custom metric can have such a name. */
export const INTERNAL_PREFIX = "loadswarm.";

export const TRACES = "loadswarm.traces";

/** This counter counts the scrapes of the target's own metrics. Those that failed have the tag `error`. */
export const SCRAPES = "loadswarm.scrapes";

/** These gauges hold what was scraped. For each, a trend of all its values has the same name after `INTERNAL_PREFIX`. */
export const TARGET_CPU = "target_cpu";
export const TARGET_MEMORY = "target_memory";

/** This counter has the tag `host`. It counts the requests of a script to a host that the allow-list refused. */
export const REFUSED_HOSTS = "loadswarm.refused_hosts";

/** This counter has the tag `origin`, and tells where a script has sent load. A summary names this many of them. */
export const ORIGINS = "loadswarm.origins";
export const MAX_ORIGINS = 20;

/** This counter has the tag `name`, and lists the variables that a test has read and not found, up to this many. */
export const UNSET_VARIABLES = "loadswarm.unset_variables";
export const MAX_UNSET_VARIABLES = 100;

/** This trend has the most that each delayed response can have waited for a thread in which a script computed. */
export const READ_DELAY = "loadswarm.read_delay";

/** This trend has the tags `scenario` and `group`, and the user's own. */
export const GROUP_DURATION = "group_duration";

/** This counter has the tag `scenario`. It counts the VUs that moved to another thread or agent and started afresh. */
export const VUS_MOVED = "vus_moved";

/** A sample has at most this many bytes of UTF-8. */
export const MAX_SAMPLE_BYTES = 256;

/** A failure of this kind counts load threads that crashed or had to be ended, and no requests. */
export const THREAD_CRASH = "thread_crash";
/** A failure of this kind counts the child processes of a test that ended under load. The name says whose they were. */
export const PROCESS_CRASH = "process_crash";
