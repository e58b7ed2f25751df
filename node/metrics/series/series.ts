// Defines a series: one metric with one set of tags, and what was recorded for it. Series are merged by key, so threads
// and agents need not agree on any numbering. This is not a time series; for that, see `Point`.

import type { SketchData } from "../sketch.ts";
import type { ExactSum } from "./exact-sum.ts";
import type { Example } from "./example.ts";
import type { Spread } from "./spread.ts";
import type { TracedRequest } from "./traces.ts";

export interface Tag {
  readonly name: string;
  readonly value: string;
  /**
   * When a run has too many series, reserved tags keep their values and other tags become `OTHER`. Values that appear
   * in the plan or in a threshold's selector are reserved, so the limit never changes a step's totals or a verdict.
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

/**
 * The limit on a run's series with a tag value not fixed by the plan. Each costs memory in every thread and report. A
 * merge applies it to the series with users' tags, and separately to the others.
 */
export const MAX_SERIES = 5000;

/**
 * A run keeps this many failure reasons, in addition to `MAX_SERIES`. Further failures keep their step, status and
 * kind, but their reason becomes `OTHER`.
 */
export const MAX_REASONS = 500;

/** The limit on reasons per step, status and kind, so that one step's unique messages cannot use up `MAX_REASONS`. */
export const MAX_REASONS_PER_STEP = 10;

/** Failures that `MAX_REASONS` does not limit keep at most this many example texts, because the texts enlarge reports. */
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

/** A trend accepts any finite value. Its histogram has the same resolution as that of latencies, but a wider range. */
export interface Trend {
  readonly type: "trend";
  /** This sketch uses the buckets of trend.ts, so read its quantiles with `trendQuantile`. */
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
  /**
   * An example: the start of a response body with secrets masked, or a check's actual value. A merge keeps the
   * earliest that is not empty.
   */
  readonly sample: string;
  /** The trace id of one sampled request that failed in this way. A merge keeps the id that sorts first. */
  readonly traceId?: string;
  /** The earliest of these failures. In a report that has only changes, absent examples are unchanged. */
  readonly examples?: readonly Example[];
  readonly spread?: Spread;
}

/** This holds the slowest requests, the slowest first. Its metric is `SLOWEST`. */
export interface Slowest {
  readonly type: "slowest";
  readonly examples: readonly Example[];
}

/** This holds the requests that `keptTraces` keeps, the slowest first. Its metric is `TRACES`. */
export interface Traces {
  readonly type: "traces";
  readonly requests: readonly TracedRequest[];
}

export type SeriesValue = Counter | Gauge | Rate | Trend | Requests | Failures | Traces | Slowest;
export type SeriesType = SeriesValue["type"];

export interface Series extends SeriesKey {
  readonly value: SeriesValue;
}

/**
 * The tags of this metric are `scenario`, `name`, `protocol`, `method`, `group`, `status` ("0" without a response),
 * `expected_response` ("true" or "false") and the user's own.
 */
export const REQUESTS = "http_reqs";

/** The `protocol` of the calls that a test times with `measure`. They have no `status` and no `method`. */
export const CALL_PROTOCOL = "call";
/** The measured calls that have sent requests. They have the tags of `REQUESTS`, and the totals have their requests. */
export const CALLS_WITH_REQUESTS = "loadswarm.calls_with_requests";

/** A rate metric. It has the tag `check`, plus its step's tags except `status` and `expected_response`. */
export const CHECKS = "checks";

/**
 * The tags of this metric are `scenario`, `name`, `status`, `kind` and `reason`, of which only `reason` is unreserved.
 * The kind is an error kind, "status" for an unexpected status, "check" for a failed check or "missing_capture" for a
 * capture that found nothing. For the last two, the reason is the name of the check or the variable, and is reserved.
 */
export const FAILURES = "failures";

/**
 * Failure kinds that count iterations that ended early. Each iteration counts once, with the status "0". The `name` tag
 * is the script's function for "exception", the step whose check or capture failed for "iteration_failed", and the
 * `unique` table that ran out for "data_exhausted".
 */
export const ITERATION_FAILURES = ["exception", "iteration_failed", "data_exhausted"] as const;
export type IterationFailure = (typeof ITERATION_FAILURES)[number];

/** The prefix of internal metrics, which carry data for the summary. No custom metric can have such a name. */
export const INTERNAL_PREFIX = "loadswarm.";

/** Names the series in which setup and teardown have a timing such as `connecting`, because they belong to no scenario. */
export const outsideScenarios = (timing: string): string => `${INTERNAL_PREFIX}http_req_${timing}.outside_scenarios`;

export const TRACES = "loadswarm.traces";
export const SLOWEST = "loadswarm.slowest";

/** This counter counts the scrapes of the target's own metrics. Those that failed have the tag `error`. */
export const SCRAPES = "loadswarm.scrapes";

/** This gauge has the times for which Prometheus was asked, in seconds since the start of the run. */
export const QUERIED_AT = "loadswarm.queried_at";

/** This counter has the tag `host`. It counts the requests of a script to a host that the allow-list refused. */
export const REFUSED_HOSTS = "loadswarm.refused_hosts";

/** This counter counts the sockets that packages have opened. */
export const PACKAGE_SOCKETS = "loadswarm.package_sockets";
/** This counter has the tag `origin`. It counts what packages have sent that is neither HTTP nor inside `measure`. */
export const UNCOUNTED_WRITES = "loadswarm.uncounted_writes";
/** This counter has the tags `package` and `reason`. It counts the threads that share a package without being told to. */
export const SHARED_PACKAGES = "loadswarm.shared_packages";

/** A counter whose tag `origin` shows where a script has sent load. A summary lists up to `MAX_ORIGINS` origins. */
export const ORIGINS = "loadswarm.origins";
export const MAX_ORIGINS = 20;

/** A counter whose tag `name` lists the unset variables that a test has read, up to `MAX_UNSET_VARIABLES` of them. */
export const UNSET_VARIABLES = "loadswarm.unset_variables";
/** The same for the variables that a library has read. */
export const UNSET_LIBRARY_VARIABLES = "loadswarm.unset_library_variables";
export const MAX_UNSET_VARIABLES = 100;

/**
 * A counter whose tag `name` lists the files that a test has looked for in vain, and the patterns of the folders that it
 * has listed. The tag `found` says how many entries matched on the agent.
 */
export const MISSED_FILES = "loadswarm.missed_files";
export const MAX_MISSED_FILES = 200;

/** A counter whose tag `name` lists the modules that Python has not found. `by` is "test" or "library". */
export const MISSED_IMPORTS = "loadswarm.missed_imports";
export const MAX_MISSED_IMPORTS = 100;

/** This trend has a value for each request that the kernel's timestamps timed: how long its response waited to be read. */
export const READ_DELAY = "loadswarm.unread";
/**
 * This trend has the most that the generator may have added to a duration, for each request to which it may have added
 * any.
 */
export const ADDED_DELAY = "loadswarm.read_delay";
/** These have the same for the times of first bytes and of events, and for connecting with its TLS handshake. */
export const ADDED_TO_ARRIVAL = "loadswarm.added_to_arrival";
export const ADDED_TO_SETUP = "loadswarm.added_to_setup";
/** This one has the same for all times of a request but those of connecting, so it has each affected request once. */
export const ADDED_TO_ANY = "loadswarm.added_to_any";
/** This trend has a sample for every `PAUSE_SAMPLE_MS`: how much longer the generator stayed paused at that moment. */
export const PAUSE = "loadswarm.pause";
/** This counter has the milliseconds in which a child process needed a core and got only a small part of one. */
export const STARVED = "loadswarm.starved";
/** This counter has the milliseconds, summed over the VUs, in which a VU was ready and waited for its thread to start it. */
export const QUEUED = "loadswarm.queued";

/** These counters have what the ceiling of the tag `kind` has held back: the waits of all VUs, what they cost, and whole iterations. */
export const HELD_MS = "loadswarm.held_ms";
export const HELD_MISSED = "loadswarm.held_missed";
export const HELD_ITERATIONS = "loadswarm.held_iterations";
/** The counters `COST + part` hold what agent/cost-meter.ts has measured in some seconds of each agent. */
export const COST = "loadswarm.cost.";
export type CostPart = "iterations" | "loadMs" | "baseMs" | "elapsedMs" | "availableMs";
/** This gauge has the most resident bytes of an agent and its child processes. */
export const MEMORY = "loadswarm.memory";
/** This is a prime, so that the samples do not keep step with the 100 ms periods of a CPU limit. */
export const PAUSE_SAMPLE_MS = 47;

/**
 * These hold the requests of each instance of the target: their durations, the rate of failures, and the intervals of the
 * time series in which there were any. The tags are `instance`, `origin` and `scenario`.
 */
export const BY_INSTANCE = metricsBy("instance");
/** These hold the same for each agent. The durations have the buckets of requests, and not those of a trend. */
export const BY_AGENT = metricsBy("agent");
/** This counter has the tags of `BY_INSTANCE`. It counts the responses that only a check or a capture has failed. */
export const FAILED_CHECKS_BY_INSTANCE = "loadswarm.instance.failed_checks";
/** This counter has the tags of `BY_INSTANCE`. It exists for each address to which a connection has failed. */
export const UNREACHED = "loadswarm.unreached";

function metricsBy(what: string): Readonly<Record<"durations" | "failed" | "intervals", string>> {
  const prefix = INTERNAL_PREFIX + what;
  return { durations: `${prefix}.durations`, failed: `${prefix}.failed`, intervals: `${prefix}.intervals` };
}

/** This trend has the tags `scenario` and `group`, and the user's own. */
export const GROUP_DURATION = "group_duration";

/** This counter has the tag `scenario`. It counts the VUs that moved to another thread or agent and started afresh. */
export const VUS_MOVED = "vus_moved";

/** This gauge has the milliseconds into the run at which something that is counted happened after the end of the load. */
export const COUNTED_UNTIL = "loadswarm.counted_until";
/** This gauge has the milliseconds into the run at which a thread had finished the fixed iterations of the tag `scenario`. */
export const SCENARIO_END = "loadswarm.scenario_end";
/** This counter has the milliseconds that a k6 script's `setup` and `teardown` took. As in k6, rates include them. */
export const PHASE_TIME = "loadswarm.phase_time";

/**
 * This tag marks requests whose duration says nothing about response times, such as refused connections. k6, Locust and
 * JMeter give them a duration, so their metrics have it, and our own tables and charts leave it out.
 */
export const UNTIMED: Tag = { name: "loadswarm.untimed", value: "true", isReserved: true };

/** This gauge has the tag `scenario`, and the values of `iterationInTest` that a script has read. */
export const NUMBERS_READ = "loadswarm.numbers_read";

/**
 * This counts the iterations of a Locust user class or of a scenario of an Artillery file, which all run as one scenario.
 * Its tags are `flow`, and `thrown`, which is "true" if an exception ended the iteration.
 */
export const FLOW_ITERATIONS = "loadswarm.flow_iterations";

/**
 * This has a step's tags, and counts its streams that ended without a model's answer before their load thread had seen
 * one. They are recorded as successes, because the step may have nothing to do with a model.
 */
export const STREAMS_WITHOUT_ANSWER = "loadswarm.streams_without_answer";
export const NO_ANSWER_REASON = "the stream has no answer, although others of this step had a model's";

/** The maximum size of `Failures.sample` in UTF-8 bytes. */
export const MAX_SAMPLE_BYTES = 256;

/** This failure kind counts load threads that crashed or had to be terminated. It does not count requests. */
export const THREAD_CRASH = "thread_crash";
/** This failure kind counts a test's child processes that exited mid-run. The `name` tag says whose process it was. */
export const PROCESS_CRASH = "process_crash";
