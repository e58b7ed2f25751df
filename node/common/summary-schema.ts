// Defines the public summary format `loadswarm.summary/1`, which `--json` prints and GET /api/v1/runs/{run} returns.
// Durations are in milliseconds, sizes in bytes and rates per second.

import * as v from "valibot";

export type { InferOutput } from "valibot";

const optional = v.exactOptional;
const amount = v.pipe(v.number(), v.minValue(0));
const flag = optional(v.literal(true));
const counts = v.record(v.string(), v.number());

export const ITERATION_COUNTS = v.object({
  /** The iterations that were due in the whole swarm. Equals started + dropped + lost. */
  scheduled: v.number(),
  started: v.number(),
  completed: v.number(),
  /** How many of the `started` iterations missed their scheduled time and were started later. Absent if 0. */
  madeUp: optional(amount),
  dropped: counts,
  /** Iterations that were due but that no agent reported as started or dropped, because their agent crashed. */
  lost: v.number(),
});

/** `requests` counts those that may have been delayed. The others are milliseconds, with percentiles over all requests. */
export const ADDED_DELAY = v.object({ requests: amount, "p(95)": amount, "p(99)": amount, max: amount });

export const GENERATOR_VERDICT = v.picklist(["ok", "strained", "bottleneck"]);

/** Statistics of a trend. For a script, trends in `metrics` also have each `p(N)` listed in `summaryTrendStats`. */
export const TREND = v.object({
  count: v.number(),
  avg: v.number(),
  min: v.number(),
  med: v.number(),
  max: v.number(),
  "p(90)": v.number(),
  "p(95)": v.number(),
  "p(99)": v.number(),
  "p(99.9)": v.number(),
});

/** A metric in the summary has one of k6's four types. Trends in summaries of 0.1.0 have no `type`. */
export const METRIC = v.variant("type", [
  // A metric that a script has declared to hold milliseconds has `isTime`.
  v.object({ type: optional(v.literal("trend")), ...TREND.entries, isTime: flag }),
  // A counter or a gauge that a script declared and never used has `noData`, and its values are 0.
  v.object({ type: v.literal("counter"), count: v.number(), rate: v.number(), noData: flag, isTime: flag }),
  // The gauge of a query to Prometheus has `isQueried`, and no known unit.
  v.object({
    type: v.literal("gauge"),
    value: v.number(),
    min: v.number(),
    max: v.number(),
    noData: flag,
    isQueried: flag,
    isTime: flag,
  }),
  v.object({ type: v.literal("rate"), rate: amount, passes: amount, fails: amount }),
]);

const whole = v.pipe(v.number(), v.integer());

/**
 * Durations in the form of OpenTelemetry's exponential histogram. With the base 2^(2^-scale), `counts[i]` has those above
 * base^(offset + i) and up to base^(offset + i + 1) milliseconds. `zeroCount` has those of up to a microsecond.
 */
export const HISTOGRAM = v.object({
  scale: v.pipe(whole, v.minValue(0), v.maxValue(6)),
  offset: v.pipe(whole, v.minValue(-640), v.maxValue(1664)),
  counts: v.pipe(v.array(amount), v.maxLength(64)),
  zeroCount: amount,
});

/** A Web Vital. The five pages with the most views have `course`: the p(75) of each period, or null without a value. */
export const VITAL = v.object({
  count: amount,
  med: v.number(),
  "p(75)": v.number(),
  "p(95)": v.number(),
  max: v.number(),
  course: optional(v.array(v.nullable(amount))),
});

export const BROWSER_PAGE = v.object({
  name: v.string(),
  views: amount,
  lcp: optional(VITAL),
  fcp: optional(VITAL),
  ttfb: optional(VITAL),
  inp: optional(VITAL),
  cls: optional(VITAL),
});

export const BROWSER = v.object({
  iterations: amount,
  /** In these iterations the browser waited for a CPU. Their agent had `vus` browser VUs, and can carry `maxVus`. */
  shortOfCpu: optional(v.object({ iterations: amount, vus: amount, maxVus: amount })),
  periodSeconds: v.pipe(v.number(), v.minValue(1)),
  /** The 50 pages with the most views, and `__other__` for the rest. */
  pages: v.array(BROWSER_PAGE),
});

export const STEP = v.object({
  protocol: optional(v.string()),
  requests: v.number(),
  failed: v.number(),
  duration: TREND,
  latency: TREND,
  waiting: TREND,
  /** The histogram of `duration`, for up to 100 endpoints, or 20 until the run has ended. */
  histogram: optional(HISTOGRAM),
});
const steps = v.record(v.string(), v.object({ ...STEP.entries, methods: optional(v.record(v.string(), STEP)) }));

const COMPARED = { own: amount, others: amount, scenario: optional(v.string()) };

/**
 * How an instance or an agent stands out. `own` and `others` are milliseconds, or the fractions that failed.
 * They are those of `scenario`, if it has requests in several.
 */
export const CONTRAST = v.variant("kind", [
  v.object({ kind: v.literal("slow"), statistic: v.string(), ...COMPARED }),
  v.object({ kind: v.literal("failing"), ...COMPARED }),
  v.object({ kind: v.literal("unreached") }),
]);

/** The requests of one instance of the target, or of one agent. */
export const PART = v.object({
  name: v.string(),
  requests: amount,
  failed: amount,
  /** The responses of an instance that are not among `failed`, and have failed a check or a capture. Absent if 0. */
  failedChecks: optional(amount),
  duration: TREND,
  problem: optional(CONTRAST),
});

/** The results of the agents of one zone. */
export const ZONE_SUMMARY = v.object({
  /** The number of agents that took part at any time. */
  agents: amount,
  /** The most agents that the zone had at once. Present only if that is fewer than `agents`. */
  peakAgents: optional(amount),
  /** The zone's planned fraction of the load, from 0 to 1. Present only if the plan gives zones a weight. */
  share: optional(amount),
  requests: v.object({ total: amount, failed: amount }),
  /** `http_req_duration` and the other built-in request trends that have samples. */
  metrics: v.record(v.string(), METRIC),
  /** Set if the plan gives the zone a weight and the zone lost all its agents. */
  withoutAgents: flag,
});
/** A custom check, because valibot's `record` skips keys such as `constructor`, and a zone may have any name. */
const zones = v.custom<Record<string, v.InferOutput<typeof ZONE_SUMMARY>>>(
  (value) =>
    typeof value === "object" && value !== null && Object.values(value).every((each) => v.is(ZONE_SUMMARY, each)),
);

/** The failures of one step that have the same cause. */
/** A row of a data file. If it has no line of its own, `line` is 0, and `file` is like `data.users[7]`. */
export const DATA_ROW = v.object({ file: v.string(), line: amount });

/** One occurrence of a failure, or one slow request. It lacks the fields that its protocol or its failure does not have. */
export const EXAMPLE = v.object({
  /** The key of its headers and bodies among the run's exchanges (exchange-schema.ts), which may not have them. */
  id: v.string(),
  /** When the request began, as an ISO 8601 time. */
  at: v.string(),
  agent: v.string(),
  vu: optional(amount),
  iteration: optional(amount),
  method: optional(v.string()),
  /** It is masked, and ends with "…" if it was cut. */
  url: optional(v.string()),
  /** The status is 0 if there was no response. */
  status: amount,
  durationMs: optional(amount),
  /** The IP address and port of the other end of the connection. */
  address: optional(v.string()),
  /** The value of the plan's `backendHeader`. */
  instance: optional(v.string()),
  /** The value of a header such as `x-request-id`, in the response or else in the request. */
  requestId: optional(v.string()),
  traceId: optional(v.string()),
  /** A picture of the page on which a browser's step has failed. The path starts at the folder of the command. */
  screenshot: optional(v.string()),
  rows: optional(v.array(DATA_ROW)),
});

/** What at least `count` of a cause's failures share, which is nearly all of them and more than chance explains. */
export const COMMON = v.object({
  count: amount,
  agent: optional(v.string()),
  zone: optional(v.string()),
  /** The value of the plan's `backendHeader`, or else an address. */
  instance: optional(v.string()),
  row: optional(DATA_ROW),
  vu: optional(amount),
});

export const FAILURE = v.object({
  /** The name of the step. */
  name: v.string(),
  /** The status is 0 if there was no response. */
  status: amount,
  /**
   * An error kind, "status", "check" or "missing_capture". It is "unknown" if the cause was not reported, because an
   * agent of 0.1.0 sent or forwarded the count. "exception", "iteration_failed" and "data_exhausted" count iterations
   * instead of requests, "test_fail" counts the calls of `exec.test.fail()`, and "repeated" the requests that a
   * script sent again. "error_event" is an error event in a stream that did not fail, and "call" a measured call
   * whose requests are counted in its place.
   */
  kind: v.string(),
  reason: v.string(),
  count: amount,
  /** The start of one response body, or one actual value of a failed check. For a capture, the nearest paths precede it. */
  sample: optional(v.string()),
  /** If the plan has `trace`, the trace id of one sampled request that failed in this way. */
  traceId: optional(v.string()),
  /** When the first and the last of these failures began, as ISO 8601 times. */
  firstAt: optional(v.string()),
  lastAt: optional(v.string()),
  /** The first five, the earliest first. */
  examples: optional(v.array(EXAMPLE)),
  common: optional(COMMON),
});

/** How setup or teardown went. */
export const PHASE_SUMMARY = v.object({
  /** `incomplete` means that it read a variable that the agents lack. */
  outcome: v.picklist(["running", "passed", "failed", "aborted", "incomplete", "cancelled"]),
  /** The name of the agent that made the last attempt. It is empty if no agent did. */
  agent: v.string(),
  /** There is more than one attempt if an agent was lost while it ran the phase. */
  attempts: amount,
  durationSeconds: amount,
  error: optional(v.string()),
  timedOut: flag,
  /** A script's promise was rejected, or could never settle. */
  inPromise: flag,
});

export const SERIES_POINT = v.object({
  /** The time since the start of the run, in seconds. */
  t: v.number(),
  /** The planned number of iterations per second. */
  target: v.number(),
  /** `started` is iterations started per second, and `failed` is failed requests per second. */
  started: v.number(),
  failed: v.number(),
  p50: v.number(),
  p95: v.number(),
  p99: v.number(),
  /** The agents that were members in the interval. Before 0.9, only those that started an iteration in it. */
  agents: v.number(),
  /** The requests that ended per second, failed ones included. Only summaries of 0.1.0 lack this field and `vus`. */
  requests: optional(amount),
  /**
   * The VUs that were running in the whole swarm. This is the mean over the interval for `constant-vus` and
   * `ramping-vus`. For the other executors it is a sample of the VUs that were in an iteration.
   */
  vus: optional(amount),
  /** The mean number of VUs that `constant-vus` and `ramping-vus` planned. It is absent without such a scenario. */
  plannedVUs: optional(amount),
  /** The numbers of agents that joined, left gracefully or were lost in the interval. Each is absent if 0. */
  joined: optional(amount),
  left: optional(amount),
  lost: optional(amount),
  /** The worst verdict that any agent gave its own load generator in the interval. */
  generator: optional(GENERATOR_VERDICT),
  /** The mean number of VUs that were planned in the interval but that no agent ran. Absent if 0. */
  lostVUs: optional(amount),
  /** The target's highest observed CPU use, in percent of one core, and its highest memory use, in bytes. See `observe`. */
  targetCpu: optional(amount),
  targetMemory: optional(amount),
  /** The highest value of each query to Prometheus, by the query's name. */
  queried: optional(counts),
});

/** `before` is the mean of the baselines. `change` and `noise` are fractions of `before`, or null if unknown. */
export const REGRESSION = v.object({
  metric: v.string(),
  statistic: v.string(),
  before: v.number(),
  after: v.number(),
  change: v.nullable(v.number()),
  noise: v.nullable(v.number()),
});

/** `isChance` is true if the change is within the noise, and null if the figure has too few samples to say. */
export const CHANGE = v.object({
  ...REGRESSION.entries,
  isWorse: v.boolean(),
  isChance: v.nullable(v.boolean()),
  /** The lowest and highest value that `after` may have without noise. It includes `before` if `isChance` is true. */
  range: optional(v.tuple([v.number(), v.number()])),
});

/** With `isRate`, the series is a counter, and its values are per second. A point is a time in seconds and a value. */
const observedSeries = { name: v.string(), isRate: flag, points: optional(v.array(v.tuple([v.number(), v.number()]))) };

/** One URL of `--observe`. `leftOut` counts the series beyond the limits, and those for which the run was too short. */
export const OBSERVED_SOURCE = v.object({
  url: v.string(),
  scrapes: amount,
  failed: amount,
  error: optional(v.string()),
  leftOut: amount,
  series: v.array(v.object({ ...observedSeries, mean: v.number(), standardError: amount })),
});

export const OBSERVED = v.object({
  scrapes: amount,
  failed: amount,
  error: optional(v.string()),
  /** The last time for which Prometheus was asked, in seconds since the start. */
  queriedSeconds: optional(amount),
  sources: optional(v.array(OBSERVED_SOURCE)),
});

/** With `isMean`, the series is a histogram's sum divided by its count. `perRequest` has a counter's values for each request. */
export const MOVED_SERIES = v.object({
  ...observedSeries,
  url: v.string(),
  before: v.number(),
  after: v.number(),
  isMean: flag,
  perRequest: optional(v.object({ before: v.number(), after: v.number() })),
});

export const BASELINE = v.object({
  /** "none" if `--max-worse` was not given. */
  result: v.picklist(["passed", "failed", "incomplete", "none"]),
  runs: v.array(v.string()),
  worse: v.array(REGRESSION),
  notes: v.array(v.string()),
  /** Set if the test had no earlier run. With `--max-worse` the result is "incomplete", yet the run becomes a baseline. */
  first: flag,
  /** Up to 250 of the compared figures, whether or not they changed. */
  changes: optional(v.array(CHANGE)),
  /** If the run looks worse, up to five series of `--observe` that changed too. */
  moved: optional(v.array(MOVED_SERIES)),
  /** Set if the run looks worse, but shared a machine with its target that was busier than in the baselines. */
  busyMachine: flag,
  /** Set if the run is worse by so little that its few baselines cannot rule out noise. */
  narrow: flag,
  /** Set if the runs are so noisy, or have so few samples, that twice the median time would not count as worse. */
  blind: flag,
  /** The figures that have become worse than the limit in small steps. `before` is their value in `best`. */
  drift: optional(v.array(REGRESSION)),
  /** With `--baseline last`, the best median of five runs that each figure has had since a run was accepted. */
  best: optional(v.record(v.string(), v.pipe(v.number(), v.gtValue(0)))),
  /** Hashes of the path and the content of the test's file, which tell apart tests of the same name. */
  source: optional(v.array(v.string())),
});

/**
 * A run has passed only if it shows all four: the `test` ran as written, the `load` was sent, the `target` served it, and
 * the `thresholds` saw the run.
 */
export const CLAIM = v.picklist(["test", "load", "target", "thresholds"]);

/** Something that the verdict has noticed in a run. */
export const FINDING = v.object({
  topic: v.string(),
  /** The claim that the finding denies, or null if it decides nothing. */
  claim: v.nullable(CLAIM),
  text: v.string(),
  /** The exit code of a run that the finding decides, and the few words with which a list of runs shows that run. */
  exitCode: optional(v.number()),
  label: optional(v.string()),
  /** Set if `loadswarm k6`, `locust`, `artillery` and `jmeter` leave the finding out of their exit code. */
  strict: flag,
  /** Set if the finding is one of the outcome's `reasons`. */
  reason: flag,
  /** The finding's text among a report's warnings, if it is listed there. */
  warning: optional(v.string()),
});

/** The result is "failed" if the target or the test's own code did wrong, and "incomplete" if the test could not tell. */
export const OUTCOME = v.object({
  result: v.picklist(["passed", "failed", "incomplete"]),
  /** It is 0 only if the run has passed, except in an outcome that a release before 0.11 has given. */
  exitCode: v.number(),
  /** Why the run did not pass, with the most serious reason first. */
  reasons: v.array(v.string()),
  /** The first line of a report, without its first word. */
  headline: v.string(),
  /** The most serious comes first, and the first one with a `claim` has decided the run. */
  findings: v.array(FINDING),
  /** Set if a command has judged the run by more than the agents know, such as its baselines. */
  byCommand: flag,
});

/** An outcome as an earlier release has stored it, or as a program sends it. summary/upgrade.ts completes it. */
export const GIVEN_OUTCOME = v.partial(OUTCOME, ["headline", "findings"]);

/** One entry of the timeline: a time in which something went wrong, and on which side. */
export const PERIOD = v.object({
  kind: v.picklist([
    "no_answer",
    "errors",
    "slow",
    "slowing",
    "unreachable",
    "agent_lost",
    "no_quorum",
    "overloaded",
    "vu_limit",
    "renewal",
    "overlap",
  ]),
  side: v.picklist(["target", "generator", "test", "other_run"]),
  atSeconds: amount,
  seconds: amount,
  /** Up to ten of the endpoints or agents that were affected, or the other run. Absent if all were, or if it is not known which. */
  names: optional(v.array(v.string())),
  /** For `overlap`: who published the other run, and whether the two had a host and port in common. */
  owner: optional(v.string()),
  sameTarget: flag,
  /** For `overlap`, what this run lacked because the other took most of it. */
  took: optional(v.array(v.picklist(["cpu", "memory", "connections"]))),
  /** For `overloaded`, the other run that caused it. */
  causedBy: optional(v.string()),
  /** The requests that failed or were slow. For the side `generator`, the agents that were affected. */
  count: optional(amount),
  /** For `errors`, `renewal` and `unreachable`, an error kind or a text such as "status 502". For `overloaded` and `vu_limit`, "paused" or a drop reason. */
  detail: optional(v.string()),
  /** For `errors`, the less frequent causes of the same time. */
  otherDetails: optional(v.array(v.string())),
  /** The fraction of that time's requests or load that was affected. */
  share: optional(amount),
  /** Set if every request of that time was affected, or with `no_quorum` the whole swarm. */
  total: flag,
  /** Set if `outages` lists the period. */
  outage: flag,
  /** Set if the period had not ended when the summary was made, or when the run ended. */
  ongoing: flag,
  /** For `slow`, how long the slow requests took on average, and how long the others did. For `slowing`, the durations at its peak and its start. */
  slowMs: optional(amount),
  usualMs: optional(amount),
  /** For `slow`, the number of short spells that it consists of. */
  spells: optional(amount),
  /** The load that was not sent because of this period. */
  missedIterations: optional(amount),
  missedVuSeconds: optional(amount),
  /** The part of `missedIterations` that found no free VU. */
  withoutVu: optional(amount),
});

/** A period in which the target, or some of its endpoints, served no request. */
export const OUTAGE = v.object({
  atSeconds: amount,
  seconds: amount,
  /** Set if the target answered nothing at all. Otherwise it answered others than `endpoints`. */
  total: flag,
  /** Set if the outage had not ended when the summary was made, or when the run ended. */
  ongoing: flag,
  /** Up to ten endpoints that got no answer. With `total`, it is present if only one of several was asked. */
  endpoints: optional(v.array(v.string())),
});

/** A sampled request. `atMs` is its start in milliseconds since the Unix epoch. */
export const SLOW_REQUEST = v.object({
  name: v.string(),
  durationMs: amount,
  atMs: amount,
  agent: v.string(),
  traceId: v.string(),
});

export const THRESHOLD_RESULT = v.object({
  metric: v.string(),
  expression: v.string(),
  ok: v.boolean(),
  /** The value is null if the metric has no samples. A finished run has then not passed, even if `ok` is true. */
  value: v.nullable(v.number()),
  /** Set if the threshold's selector matched nothing. `value` is then null, or 0 for a counter. */
  noData: flag,
  /** Set if the results of the threshold's window have aborted the run. `value` is then that of the window. */
  windowSeconds: optional(amount),
  /** Set if a gauge of the target lacks over a tenth of its readings, or with `end` the last ones. The run has then not passed. */
  unseen: optional(v.object({ missing: amount, due: amount, end: flag })),
  /** A "warn" threshold sets `ok` to false when it is crossed, but does not affect the verdict. */
  level: optional(v.literal("warn")),
  /** Set for a condition of Artillery's `ensure` that is an expression. Its value is 1 if it is met, and otherwise 0. */
  isCondition: flag,
  /** Set for a default threshold. Beside thresholds of the test's own, it is listed only if it is crossed. */
  default: flag,
});

/** The results of a locustfile in the form of Locust's statistics. `method` is the type of a request. */
export const LOCUST_RESULTS = v.object({
  entries: v.array(
    v.object({
      name: v.string(),
      method: v.string(),
      requests: v.number(),
      failures: v.number(),
      totalMs: v.number(),
      minMs: v.number(),
      maxMs: v.number(),
      bytes: v.number(),
      /** The number of requests for each response time, which is rounded as Locust rounds it. */
      times: v.array(v.tuple([v.number(), v.number()])),
    }),
  ),
  errors: v.array(v.object({ name: v.string(), method: v.string(), error: v.string(), count: v.number() })),
  /** `sample` is the end of one traceback. */
  exceptions: v.array(v.object({ reason: v.string(), sample: v.string(), count: v.number() })),
  /** This is present if the file has set `environment.process_exit_code`. */
  exitCode: optional(v.number()),
  /** This is present if an exception was raised outside of any user, for which Locust exits with 2. */
  hasUnhandled: optional(v.boolean()),
});

/** Totals under the names of Artillery. */
export const ARTILLERY_TOTALS = v.object({
  counters: v.record(v.string(), v.number()),
  rates: v.record(v.string(), v.number()),
  histograms: v.record(
    v.string(),
    v.object({
      index: v.pipe(v.array(v.number()), v.readonly()),
      count: v.pipe(v.array(amount), v.readonly()),
      sum: v.number(),
      min: v.number(),
      max: v.number(),
    }),
  ),
});

const REQUEST_TOTALS = v.object({
  total: v.number(),
  failed: v.number(),
  unanswered: v.number(),
  rate: v.number(),
  bytesSent: v.number(),
  bytesReceived: v.number(),
});
const CHECK_COUNTS = v.record(v.string(), v.object({ passes: v.number(), fails: v.number() }));
const CHECKS_BY_GROUP = v.array(v.object({ group: v.string(), name: v.string(), passes: amount, fails: amount }));
const FAILED_ITERATIONS = v.object({ exception: amount, failed: amount, dataExhausted: amount });
const PACKAGE_COUNTS = v.object({
  connections: amount,
  /** The measured calls that `requests` includes. One that has sent requests of its own is only a row of `steps`. */
  calls: amount,
  failedCalls: amount,
  /** The addresses to which packages have sent something that is neither an HTTP request nor inside `measure`. */
  uncounted: optional(v.array(v.string())),
  /** The packages that VUs have shared although `loadswarm.shared` does not list them. The reason is `memory` or `second_load`. */
  shared: optional(v.array(v.object({ name: v.string(), reason: v.string() }))),
});

/** The fields of a summary that the reports of k6 and Artillery are made from, and that leave a warm-up out. */
export const WHOLE_RUN = v.object({
  requests: REQUEST_TOTALS,
  metrics: v.record(v.string(), METRIC),
  checks: CHECK_COUNTS,
  checksByGroup: optional(CHECKS_BY_GROUP),
  groups: optional(v.array(v.string())),
  failures: v.array(FAILURE),
  failedIterations: optional(FAILED_ITERATIONS),
  packages: optional(PACKAGE_COUNTS),
});

export const QUEUED = v.object({
  /** It is 0 while the run waits for enough agents, or for them to confirm that the run before it is over. */
  runsAhead: amount,
  /** The first five of those runs, in their order, and the first that lasts until it is stopped (`endless`). */
  behind: v.array(v.object({ run: v.string(), owner: optional(v.string()), endless: flag })),
});

export const SUMMARY = v.object({
  schema: v.literal("loadswarm.summary/1"),
  run: v.string(),
  plan: v.string(),
  /** The name that the user has given this run with `--label`. */
  label: optional(v.string()),
  /** From `--factor`. */
  factor: optional(v.number()),
  state: v.picklist(["scheduled", "running", "finished", "stopped", "aborted"]),
  /** Present while the run waits for its files, runs its setup, or has only its teardown or its last queries left. */
  phase: optional(v.picklist(["files", "setup", "teardown", "queries"])),
  /** Present while a run with `start.queue` waits for its turn. Its state is then `scheduled`. */
  queued: optional(QUEUED),
  /** The names of the members with an older release, while the run waits for their upgrade. Its state is then `scheduled`. */
  awaitsUpgradeOf: optional(v.array(v.string())),
  /** This is present if the run is a k6 script, or an Artillery file with a processor. */
  script: flag,
  /** This is present if the run executes code of the user, in any language. */
  hasCode: flag,
  /**
   * `verdict` covers only the thresholds, and is "none" if only default ones have held. `outcome` covers the whole run,
   * and is present once the run has ended.
   */
  verdict: v.picklist(["pass", "fail", "none"]),
  outcome: optional(OUTCOME),
  /** The comparison that a command with `--baseline` has made. The agents store it with the run. */
  baseline: optional(BASELINE),
  /** Set if `loadswarm accept` has made the run a baseline. Its outcome stays what it was. */
  accepted: flag,
  startedAt: v.nullable(v.string()),
  endedAt: v.nullable(v.string()),
  durationSeconds: v.number(),
  /**
   * The time that the counts cover, by which rates are divided after the warm-up is taken off. It exceeds the load's
   * `durationSeconds` if requests began in the graceful stop, and is the whole run for a k6 script. Absent before 0.10.
   */
  countedSeconds: optional(amount),
  /** The longest time that the plan's load can take. It is absent for a run without an end. */
  plannedSeconds: optional(amount),
  /**
   * The run will end within this time, including its graceful stop and one attempt at its teardown. Absent once the run
   * has ended, and while its start or end time is unknown.
   */
  endsWithinSeconds: optional(amount),
  /** The origins that the plan sends load to. For a script, these are up to 20 of those that it has used so far. */
  targets: optional(v.array(v.string())),
  /** The method and path, as in `GET /search`, if the test is a bare URL. */
  request: optional(v.string()),
  /**
   * `shortOfCpu` names up to 200 agents that were short of CPU at some time in the run. Only summaries of 0.7 have
   * `withoutTokens`. Each is absent if there were none.
   */
  agents: v.object({
    planned: v.number(),
    reported: v.number(),
    lost: v.number(),
    /** The fraction of the agents that have reported. */
    coverage: v.number(),
    shortOfCpu: optional(v.array(v.string())),
    withoutTokens: optional(amount),
  }),
  /** Lists up to 200 lost agents. An agent's results are missing from `afterSeconds` on, for at most `maxSeconds`. */
  unreported: optional(v.array(v.object({ agent: v.string(), afterSeconds: amount, maxSeconds: amount }))),
  /**
   * While the run is running, this lists its 200 busiest agents, the busiest first. `load` is the utilisation of an
   * agent's busiest load thread in the last second, from 0 to 1.
   */
  members: optional(v.array(v.object({ id: v.string(), load: amount, generator: GENERATOR_VERDICT }))),
  iterations: ITERATION_COUNTS,
  /**
   * Planned and lost VU-seconds of `constant-vus` and `ramping-vus` scenarios. Time is lost if its agent had crashed,
   * had no lease or refused the target. Absent if the plan has no such scenario.
   */
  vuTime: optional(v.object({ plannedSeconds: amount, lostSeconds: amount })),
  /**
   * Each entry is a change of the load to `factor` times the planned load, where 0 is a pause. If `vus` is set, the run
   * instead ramps to that many VUs at `spawnRate` and holds them.
   */
  changes: optional(
    v.array(
      v.object({
        atSeconds: v.number(),
        factor: amount,
        vus: optional(amount),
        spawnRate: optional(amount),
      }),
    ),
  ),
  /** Present if the test has ended the run itself. */
  stoppedByTest: flag,
  /** Who has published the run, as in "ana@laptop (name not verified), token ci". Only the name of the token is proved. */
  owner: optional(v.string()),
  /** Who has stopped or scaled the run, named in the same way. Only the last 19 are kept. */
  actions: optional(v.array(v.object({ kind: v.picklist(["stopped", "scaled"]), by: v.string(), atSeconds: amount }))),
  /** `setup` and `teardown` are present from the time when that phase is due. */
  setup: optional(PHASE_SUMMARY),
  teardown: optional(PHASE_SUMMARY),
  /** With `renewEvery`, the renewals that have ended. `error` and `agent` are those of the last one that failed. */
  renewals: optional(
    v.object({
      everySeconds: amount,
      passed: amount,
      failed: amount,
      error: optional(v.string()),
      agent: optional(v.string()),
    }),
  ),
  /**
   * Why the run was aborted, unless by a threshold: the script called `test.abort()`, the setup failed, no agent was ready,
   * the test read a variable that the agents lack (`unsent`), all agents were ended (`lost`), or the run passed a ceiling of
   * the agents or was about to, which also sets `ceiling`.
   * `exception` means that a VU's init code threw, or that the script's process kept crashing.
   */
  abort: optional(
    v.object({
      cause: v.picklist(["script", "setup", "unready", "ceiling", "blind", "unsent", "lost"]),
      reason: v.string(),
      exception: flag,
      ceiling: flag,
    }),
  ),
  /** Only summaries before 0.11 have this: the lowest `--allow-rate` of the agents, and one agent that has it. */
  rateCeiling: optional(v.object({ limit: amount, agent: v.string() })),
  /** What each ceiling has cost. `missedIterations` is estimated from the waits. */
  heldBack: optional(
    v.array(
      v.object({
        kind: v.picklist(["rate", "vus", "duration"]),
        limit: amount,
        agent: v.string(),
        vuSeconds: amount,
        missedIterations: amount,
        iterations: amount,
      }),
    ),
  ),
  /** These agents refused the run or were not ready, for all or part of it, and sent no load in that time. At most ten are listed. */
  unready: optional(v.array(v.object({ agent: v.string(), reason: v.string() }))),
  /** The conditions of the test that nothing has judged. */
  skipped: optional(v.array(v.string())),
  /** The exit code that a locustfile has set, unless it is 0. */
  exitCodeOfTest: optional(amount),
  /** This is present if a script called `exec.test.fail()`, which lets the run go on but makes its verdict "fail". */
  markedFailed: optional(v.object({ reason: v.string() })),
  /**
   * Counts the iterations that ended early because a script threw an exception, a check or capture failed, or a
   * `unique` table had no rows left. `failures` has the reasons. The field is absent if there were none.
   */
  failedIterations: optional(FAILED_ITERATIONS),
  /** These agents refused a target of the plan because of their allow-list. At most ten are listed. */
  refusals: optional(v.array(v.object({ agent: v.string(), target: v.string() }))),
  /** Variables that the test read but that were not set, except those that a script names as `__ENV.NAME`. */
  unsetVariables: optional(v.array(v.string())),
  /** Variables that only a library read and that were not set. An unsent one gives only a warning. */
  unsetLibraryVariables: optional(v.array(v.string())),
  /** The unset variables that are set in the user's shell but were not passed on. Added by the command line. */
  unsentVariables: optional(v.array(v.string())),
  /** Files that the test did not find, and patterns of what it listed, with the number of matches on the agents. */
  missedFiles: optional(v.array(v.object({ name: v.string(), found: amount }))),
  /** Modules that a locustfile's Python did not find. `isOfTest` is false if only a library tried to import one. */
  missedImports: optional(v.array(v.object({ name: v.string(), isOfTest: v.boolean() }))),
  /**
   * Why the test did not run as on the user's machine, which gives the exit code 111: a `file`, a `variable` or an
   * `import` that the agents lack, a `shared file` that they each have for themselves, a `target` that they cannot reach,
   * or their `load`. Added by the command line.
   */
  differences: optional(
    v.array(
      v.object({ kind: v.picklist(["file", "variable", "import", "shared file", "target", "load"]), name: v.string() }),
    ),
  ),
  /** This is present while the run has not ended and the agent that made the summary has no quorum. */
  noQuorum: flag,
  /**
   * Set if the steps, groups and computed checks are omitted, or are older than the rest of the summary. The value says
   * how many seconds into the run their data was collected.
   */
  tablesAtSeconds: optional(v.number()),
  /** Set if the client lost all agents before the run ended, and wrote the last summary that it had. */
  partial: flag,
  /**
   * `unanswered` requests are not included in `total`, because their iterations were interrupted before a response
   * arrived.
   */
  requests: REQUEST_TOTALS,
  /** The durations of all `requests`, of any protocol. Up to 100 endpoints have a `histogram` too. Absent before 0.9. */
  distribution: optional(v.object({ duration: TREND, histogram: HISTOGRAM })),
  /**
   * `http_req_duration` without connection errors. Present if that metric has any, as it does for k6, Locust and JMeter.
   * `steps`, `series` and `distribution` always leave them out.
   */
  responseTimes: optional(TREND),
  /**
   * What began in the warm-up. `requests`, `metrics`, `thresholds` and the tables leave it out, and their rates are per
   * second after it. `iterations`, `series`, `locust` and `artillery` include it.
   */
  warmUp: optional(v.object({ seconds: amount, requests: amount, failed: amount, iterations: amount })),
  /** Some fields once more, with the warm-up, if the run has one. The reports of k6 and Artillery are made from them. */
  wholeRun: optional(WHOLE_RUN),
  /** The built-in trends, custom metrics, and each `metric{tag:value}` that a threshold selects. */
  metrics: v.record(v.string(), METRIC),
  scenarios: v.record(
    v.string(),
    v.object({
      executor: v.string(),
      /** The planned load in words. Summaries of earlier releases lack this field. */
      load: optional(v.string()),
      /** Scenarios with the same planned load have the same id. Summaries before 0.6 lack this field. */
      loadId: optional(v.string()),
      /** With `startAfter`, the scenarios that this one waits for. `startSeconds` replaces it once its start is agreed. */
      waitsFor: optional(v.array(v.string())),
      startSeconds: optional(amount),
      /** For how long the scenario has run, and the iterations that it started in each of those seconds. Absent before 0.10. */
      seconds: optional(amount),
      rate: optional(amount),
      /** The limit of a script's arrival rate. */
      maxVUs: optional(amount),
      /**
       * The values of `iterationInTest` that no iteration got, below the highest that the script read. Absent while the
       * run is running, and if there are none.
       */
      unusedNumbers: optional(amount),
      /** Goes from 0 to 1 as the scenario runs. */
      progress: v.number(),
      /** The planned rate at this moment. */
      target: v.number(),
      iterations: ITERATION_COUNTS,
      iteration_duration: TREND,
      /** How many of the completed iterations an exception ended. Absent if 0, and in summaries before 0.8. */
      exceptions: optional(amount),
      /** Present if every iteration was interrupted before it had sent anything. */
      sentNothing: flag,
    }),
  ),
  /** The Locust user classes or Artillery scenarios of which an exception ended every iteration. Absent if there are none. */
  throwingFlows: optional(v.array(v.string())),
  /** Steps of all protocols count as requests. `methods` splits a row that has several methods. */
  steps,
  /**
   * The same requests by endpoint, if that groups some of `steps`. It is absent if `steps` itself has endpoints, as it
   * does beyond 1,000 URLs with ids.
   */
  endpoints: optional(steps),
  /** At most 50 instances of the target: by `backendHeader`, or else by address for each origin that has several. */
  addresses: optional(v.array(v.object({ ...PART.entries, origin: v.string() }))),
  /** The agents that stand out, at most ten. `durationWithout` is the run's duration without that agent's requests. */
  slowAgents: optional(
    v.array(
      v.object({
        ...PART.entries,
        node: optional(v.string()),
        zone: optional(v.string()),
        durationWithout: TREND,
      }),
    ),
  ),
  /** Present if the agents are in more than one zone. Agents without a zone are listed under the key "". */
  zones: optional(zones),
  /** Present if a scenario has used a browser. */
  browser: optional(BROWSER),
  checks: CHECK_COUNTS,
  /** Splits the checks by their group, as in `::outer::inner`. The field is absent if no check is in a group. */
  checksByGroup: optional(CHECKS_BY_GROUP),
  /** Lists the groups that a script has entered, whether or not they have checks. It is absent if there are none. */
  groups: optional(v.array(v.string())),
  /** The durations of the first 200 `groups`, which include transactions. */
  groupDurations: optional(v.record(v.string(), TREND)),
  /** The number of scrapes of the target's metrics, and the error of a failed one. `sources` has the series of `--observe`. */
  observed: optional(OBSERVED),
  /** This counts the captures that found nothing, by the name `STEP: VARIABLE`. It is absent if none failed. */
  failedCaptures: optional(counts),
  status: counts,
  errors: v.array(v.object({ kind: v.string(), count: v.number() })),
  /**
   * The 100 most frequent failures come first. The rest follow as one sum for each kind, whose name and reason are
   * `__other__`. Only summaries of 0.1.0 lack this field.
   */
  failures: optional(v.array(FAILURE)),
  /** What happened, in the order of the start: the 50 periods that matter most. Absent in summaries before 0.10. */
  timeline: optional(v.array(PERIOD)),
  /** The number of lesser periods that `timeline` leaves out. Absent if 0. */
  timelineOmitted: optional(amount),
  /** The 20 longest outages of `timeline`, in their order. Absent if there were none, and in summaries before 0.9. */
  outages: optional(v.array(OUTAGE)),
  /** The five slowest requests, the slowest first. */
  slowestRequests: optional(v.array(v.object({ name: v.string(), ...EXAMPLE.entries }))),
  /** With `trace`, these are the ten slowest sampled requests, the slowest first. */
  slowest: optional(v.array(SLOW_REQUEST)),
  /** The plan's `trace.link`. */
  traceLink: optional(v.string()),
  /** The run's dashboard, if the publishing agent has `--grafana-url` and pushes metrics. */
  grafanaLink: optional(v.string()),
  /**
   * Message counts for each `subscribe` step. `unobserved` messages were published while a subscriber was not
   * listening, or may still have been in flight when it left. `foreign` messages were published by another run.
   */
  delivery: optional(
    v.record(
      v.string(),
      v.object({
        received: amount,
        missing: amount,
        duplicated: amount,
        unobserved: amount,
        foreign: optional(amount),
      }),
    ),
  ),
  /** Present if the run had too many series. `tag` is the tag with the most distinct values. */
  overflow: optional(v.object({ tag: v.string() })),
  /**
   * The totals from which `loadswarm artillery` builds Artillery's report. Present only for that command's runs and for
   * Artillery files with JavaScript. `rates` holds event counts, and `histograms` use the same buckets as trends.
   */
  artillery: optional(ARTILLERY_TOTALS),
  /** The same without the warm-up, if the run has one. `ensure` is checked against these. */
  artilleryAfterWarmUp: optional(ARTILLERY_TOTALS),
  /**
   * Present if a script has measured calls, or its packages have made connections. What went over those was timed when
   * its answer was read.
   */
  packages: optional(PACKAGE_COUNTS),
  /** This is present if the run is a locustfile. */
  locust: optional(LOCUST_RESULTS),
  /** Present if a scenario may wait for another scenario's VUs. `startedAtMs` counts from the start of the run. */
  vuGroups: optional(
    v.array(v.object({ scenario: v.string(), startedAtMs: optional(v.number()), stoppedVus: v.number() })),
  ),
  thresholds: v.array(THRESHOLD_RESULT),
  /**
   * The failed requests that no threshold on `http_req_failed` or `call_failed` judges, and those of them that got no
   * response. Present if there is such a threshold, except in summaries before 0.9.
   */
  unjudged: optional(v.object({ failed: amount, withoutResponse: amount })),
  generator: v.object({
    verdict: GENERATOR_VERDICT,
    /** Iterations per second, averaged over the run so far, that agents could not start because of their own limits. */
    unmet: optional(v.number()),
    /** Whether responses were timed by the kernel's timestamps, when they were read, or some in each way. */
    timing: optional(v.picklist(["kernel", "read", "mixed"])),
    /**
     * The most that the generator may have added to durations, to their phases, or to the times of events.
     * `connecting` has the same for the times of connecting and of the TLS handshake, if it may have added to those.
     */
    addedDelay: optional(v.object({ ...ADDED_DELAY.entries, connecting: optional(ADDED_DELAY) })),
    /**
     * Present if `addedDelay` is so large that the timings are inflated. `requests` counts the affected requests. `med`
     * and `max` are the median and maximum of their longest possible delays. With `sparesDurations`, only the times of
     * first bytes and of events are inflated.
     */
    readDelay: optional(
      v.object({ requests: amount, med: amount, max: amount, sparesDurations: optional(v.literal(true)) }),
    ),
    /** The part of the time in which a tool's child process needed a core and got under a quarter of one. */
    starved: optional(amount),
    /** The CPU time of an iteration in each agent's busiest 10 s, or in the last 10 s while the run is running. */
    cpuMsPerIteration: optional(amount),
    /** The most memory that an agent has used, with its child processes. */
    memoryMb: optional(amount),
    /** In the same seconds, an average agent used `load` cores for iterations and `base` cores for its own work. */
    cores: optional(v.object({ load: amount, base: amount, available: amount })),
    /**
     * Present if the generator was often kept from running. `fraction` is that part of the time. `avgWaitMs` and `maxMs`
     * say how long a request that was due at a random moment had to wait. `queuedSeconds` is the VU time that VUs
     * spent waiting for their thread to start an iteration.
     */
    pauses: optional(v.object({ fraction: amount, avgWaitMs: amount, maxMs: amount, queuedSeconds: optional(amount) })),
  }),
  series: v.array(SERIES_POINT),
  /** While the run is running, the `seriesAfter` with which the next request gets only the later points of `series`. */
  seriesCursor: optional(v.string()),
  /** The number of points that are left out at the start of `series`, because the request's `seriesAfter` covers them. */
  seriesOmitted: optional(amount),
  /** While the run is running, its last complete second. `agents` counts the agents that are sending load now. */
  current: optional(SERIES_POINT),
  /** The last two minutes, second by second. Present while the run is running, if `series` has longer intervals. */
  recent: optional(v.array(SERIES_POINT)),
  /** The same as `seriesOmitted`, for `recent`. */
  recentOmitted: optional(amount),
});

/** A summary of any release. */
export const STORED_SUMMARY = v.object({ ...SUMMARY.entries, outcome: optional(GIVEN_OUTCOME) });
