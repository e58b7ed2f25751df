// Defines the public summary format `loadswarm.summary/1`, which `--json` prints and GET /api/v1/runs/{run} returns.
// Durations are in milliseconds, sizes in bytes and rates per second.

export type GeneratorVerdict = "ok" | "strained" | "bottleneck";

/** The trends in the `metrics` of a script also have each `p(N)` that its option `summaryTrendStats` names. */
export interface Trend {
  count: number;
  avg: number;
  min: number;
  med: number;
  max: number;
  "p(90)": number;
  "p(95)": number;
  "p(99)": number;
  "p(99.9)": number;
}

/** A metric in the summary has one of k6's four types. Trends in summaries of 0.1.0 have no `type`. */
export type Metric =
  | (Trend & { type?: "trend" })
  /** A counter that a script declared and never added to has `noData`. */
  | { type: "counter"; count: number; rate: number; noData?: true }
  /** A gauge that a script declared and never set has `noData`, and its values are 0. */
  | { type: "gauge"; value: number; min: number; max: number; noData?: true }
  | { type: "rate"; rate: number; passes: number; fails: number };

/** This counts the failures of one step that have the same cause. */
export interface Failure {
  /** This is the name of the step. */
  name: string;
  /** The status is 0 if there was no response. */
  status: number;
  /**
   * The kind is an error kind, "status", "check" or "missing_capture". It is "unknown" for failed requests whose cause
   * was not reported, because agents of 0.1.0 sent them or forwarded their counts. The kinds "exception",
   * "iteration_failed" and "data_exhausted" count iterations instead of requests, and "test_fail" counts the calls of
   * `exec.test.fail()`.
   */
  kind: string;
  reason: string;
  count: number;
  /** This is the start of one response body, or one actual value of a failed check. */
  sample?: string;
  /** With `trace`, this is the id of one sampled request that failed in this way. */
  traceId?: string;
}

/** A sampled request. `atMs` is its start in milliseconds since the Unix epoch. */
export interface SlowRequest {
  name: string;
  durationMs: number;
  atMs: number;
  agent: string;
  traceId: string;
}

export interface IterationCounts {
  /** This counts the arrivals that were due in the whole swarm, and equals started + dropped + lost. */
  scheduled: number;
  started: number;
  /** This part of `started` had missed its time and was made up later. It is absent if 0. */
  madeUp?: number;
  completed: number;
  dropped: Record<string, number>;
  /**
   * Lost arrivals were due but neither started nor dropped by any agent that reported. They belonged to a crashed
   * agent.
   */
  lost: number;
}

export interface ThresholdResult {
  metric: string;
  expression: string;
  ok: boolean;
  /**
   * The value is null if the metric has no samples. The threshold then passes, unless no request ever got a response.
   */
  value: number | null;
  /** This is present if the selector matched nothing. The value is then null, except that a counter's is 0. */
  noData?: true;
  /** A threshold with this level may be crossed, which makes `ok` false, but it does not count in the verdict. */
  level?: "warn";
}

/** How setup or teardown went. */
export interface PhaseSummary {
  outcome: "running" | "passed" | "failed" | "aborted" | "cancelled";
  /** The name of the agent that made the last attempt. It is empty if no agent did. */
  agent: string;
  /** There is more than one attempt if an agent was lost while it ran the phase. */
  attempts: number;
  durationSeconds: number;
  error?: string;
  timedOut?: true;
}

export interface SeriesPoint {
  /** This is the time since the start of the run, in seconds. */
  t: number;
  /** This is the planned number of iterations per second. */
  target: number;
  /** `started` is iterations started per second, and `failed` is failed requests per second. */
  started: number;
  failed: number;
  p50: number;
  p95: number;
  p99: number;
  agents: number;
  /** The requests that ended per second, failed ones included. Only summaries of 0.1.0 lack this field and `vus`. */
  requests?: number;
  /**
   * The VUs that were running in the whole swarm. This is the mean over the interval for `constant-vus` and
   * `ramping-vus`. For the other executors it is a sample of the VUs that were in an iteration.
   */
  vus?: number;
  /** The mean number of VUs that `constant-vus` and `ramping-vus` planned. It is absent without such a scenario. */
  plannedVUs?: number;
  /** The numbers of agents that joined, left gracefully or were lost in the interval. Each is absent if 0. */
  joined?: number;
  left?: number;
  lost?: number;
  /** This is the worst verdict that any agent gave its own load generator in the interval. */
  generator?: GeneratorVerdict;
  /** This is the mean number of VUs that were planned in the interval and that no agent ran. It is absent if 0. */
  lostVUs?: number;
  /** The highest observed CPU use of the target in percent of one core, and its memory in bytes. See `observe`. */
  targetCpu?: number;
  targetMemory?: number;
}

/** The result is "incomplete" if the target was not tested as planned, for example because load was not sent. */
export interface Outcome {
  result: "passed" | "failed" | "incomplete";
  exitCode: number;
  /** These say why the run did not pass, the gravest first. */
  reasons: string[];
}

/** `before` is the mean of the baselines. `change` and `noise` are fractions of it, or null if it has none. */
export interface Regression {
  metric: string;
  statistic: string;
  before: number;
  after: number;
  change: number | null;
  noise: number | null;
}

export interface Baseline {
  /** The result is "none" without `--max-worse`, and for a first run. */
  result: "passed" | "failed" | "incomplete" | "none";
  runs: string[];
  worse: Regression[];
  notes: string[];
}

/** The results of a locustfile in the form of Locust's statistics. `method` is the type of a request. */
export interface LocustResults {
  entries: {
    name: string;
    method: string;
    requests: number;
    failures: number;
    totalMs: number;
    minMs: number;
    maxMs: number;
    bytes: number;
    /** The number of requests for each response time, which is rounded as Locust rounds it. */
    times: [ms: number, count: number][];
  }[];
  errors: { name: string; method: string; error: string; count: number }[];
  /** `sample` is the end of one traceback. */
  exceptions: { reason: string; sample: string; count: number }[];
  /** This is present if the file has set `environment.process_exit_code`. */
  exitCode?: number;
  /** This is present if an exception was raised outside of any user, for which Locust exits with 2. */
  hasUnhandled?: boolean;
}

/** The results of the agents of one zone. */
export interface ZoneSummary {
  /** This counts every agent that ever took part. */
  agents: number;
  /** This is the most agents that the zone had at once. It is present if that is fewer than `agents`. */
  peakAgents?: number;
  /** This is the zone's planned fraction of the load, from 0 to 1. It is present if the plan has weights. */
  share?: number;
  requests: { total: number; failed: number };
  /** This has `http_req_duration` and the other built-in trends of requests, if they have samples. */
  metrics: Record<string, Metric>;
  /** This is present if the zone has a weight and lost all its agents. */
  withoutAgents?: true;
}

export interface Summary {
  schema: "loadswarm.summary/1";
  run: string;
  plan: string;
  state: "scheduled" | "running" | "finished" | "stopped" | "aborted";
  /** This is present while the run waits for its files, runs its setup, or has only its teardown left. */
  phase?: "files" | "setup" | "teardown";
  /** This is present if the run is a k6 script, or an Artillery file with a processor. */
  script?: true;
  /** This is present if the run executes code of the user, in any language. */
  hasCode?: true;
  /** The verdict judges the thresholds alone, and the outcome the whole run. That is present once the run has ended. */
  verdict: "pass" | "fail" | "none";
  outcome?: Outcome;
  /** Only a command with `--baseline` sets this. */
  baseline?: Baseline;
  startedAt: string | null;
  endedAt: string | null;
  durationSeconds: number;
  /** The longest time that the plan's load can take. It is absent for a run without an end, and in summaries of 0.1.0. */
  plannedSeconds?: number;
  /**
   * The run ends within this time, with its graceful stop and one attempt at its teardown. The field is absent once it
   * has ended, and while its start or its end is open.
   */
  endsWithinSeconds?: number;
  /** The origins that the plan sends load to. For a script, these are up to 20 of those that it has used so far. */
  targets?: string[];
  /** `shortOfCpu` names up to 200 agents that were short of CPU at some time in the run. It is absent if none was. */
  agents: { planned: number; reported: number; lost: number; coverage: number; shortOfCpu?: string[] };
  /** This lists up to 200 lost agents, whose results are missing from `afterSeconds` on, for at most `maxSeconds`. */
  unreported?: { agent: string; afterSeconds: number; maxSeconds: number }[];
  /**
   * While the run is running, this lists its 200 busiest agents, the busiest first. `load` is the utilisation of an
   * agent's busiest load thread in the last second, from 0 to 1.
   */
  members?: { id: string; load: number; generator: GeneratorVerdict }[];
  iterations: IterationCounts;
  /**
   * This is the ledger of `constant-vus` and `ramping-vus` scenarios, in VU-seconds. Lost time was planned, but its
   * agent had crashed, had no lease or refused the target. The field is absent if the plan has no such scenario.
   */
  vuTime?: { plannedSeconds: number; lostSeconds: number };
  /**
   * Each entry is a change of the load to `factor` times the plan's. A factor of 0 is a pause. With `vus`, the run
   * instead ramps to that many at `spawnRate` and holds them.
   */
  changes?: { atSeconds: number; factor: number; vus?: number; spawnRate?: number }[];
  /** Each is present once its phase is due. */
  setup?: PhaseSummary;
  teardown?: PhaseSummary;
  /**
   * Says why a run was aborted, unless a threshold did it: the script called `test.abort()`, the setup failed, or no
   * agent was ready to run it. With `exception`, the init code of a VU threw instead, or the script's process kept ending.
   */
  abort?: { cause: "script" | "setup" | "unready"; reason: string; exception?: true };
  /** These agents were not ready for all or part of the run, and sent no load in that time. At most ten are listed. */
  unready?: { agent: string; reason: string }[];
  /**
   * Counts the iterations that ended early because a script threw an exception, a check or capture failed, or a
   * `unique` table had no rows left. `failures` has the reasons. The field is absent if there were none.
   */
  failedIterations?: { exception: number; failed: number; dataExhausted: number };
  /** These agents refused a target of the plan because of their allow-list. At most ten are listed. */
  refusals?: { agent: string; target: string }[];
  /** This is present while the run has not ended and the agent that made the summary has no quorum. */
  noQuorum?: true;
  /** This is present if steps, groups and computed checks are left out or older than the rest. It says from when. */
  tablesAtSeconds?: number;
  /** This is present if the client lost all agents before the run ended, and wrote the last summary that it had. */
  partial?: true;
  /**
   * `unanswered` requests are not included in `total`, because their iterations were interrupted before a response
   * arrived.
   */
  requests: {
    total: number;
    failed: number;
    unanswered: number;
    rate: number;
    bytesSent: number;
    bytesReceived: number;
  };
  /** This has the built-in trends, custom metrics, and each `metric{tag:value}` that a threshold selects. */
  metrics: Record<string, Metric>;
  scenarios: Record<
    string,
    {
      executor: string;
      /** This describes the planned load in words. Summaries of earlier releases lack it. */
      load?: string;
      progress: number;
      target: number;
      iterations: IterationCounts;
      iteration_duration: Trend;
    }
  >;
  /** Steps of all protocols count as requests. */
  steps: Record<
    string,
    { protocol?: string; requests: number; failed: number; duration: Trend; latency: Trend; waiting: Trend }
  >;
  /** This is present if the agents have more than one zone. Those without a zone have the key "". */
  zones?: Record<string, ZoneSummary>;
  checks: Record<string, { passes: number; fails: number }>;
  /** Splits the checks by their group, as in `::outer::inner`. The field is absent if no check is in a group. */
  checksByGroup?: { group: string; name: string; passes: number; fails: number }[];
  /** Lists the groups that a script has entered, whether or not they have checks. It is absent if there are none. */
  groups?: string[];
  /** This is present if a script called `exec.test.fail()`, which lets the run go on but makes its verdict "fail". */
  markedFailed?: { reason: string };
  /** Lists the variables that the test has read and not found. A script's text shows the others that it reads. */
  unsetVariables?: string[];
  /** Lists those of `unsetVariables` that the shell of the command has. Only a command sets it. */
  unsentVariables?: string[];
  /** Counts the scrapes of the target's metrics, with the error of one that failed. It is present with `observe`. */
  observed?: { scrapes: number; failed: number; error?: string };
  /** This counts the captures that found nothing, by the name `STEP: VARIABLE`. It is absent if none failed. */
  failedCaptures?: Record<string, number>;
  status: Record<string, number>;
  errors: { kind: string; count: number }[];
  /**
   * The 100 most frequent failures come first. The rest follow as one sum for each kind, whose name and reason are
   * `__other__`. Only summaries of 0.1.0 lack this field.
   */
  failures?: Failure[];
  /** With `trace`, these are the ten slowest sampled requests, the slowest first. */
  slowest?: SlowRequest[];
  /** This is the plan's `trace.link`. */
  traceLink?: string;
  /** This is present if the run had too many series. It names the tag that had the most values. */
  overflow?: { tag: string };
  /**
   * The totals from which `loadswarm artillery` makes Artillery's report. Only that command's runs and those of Artillery
   * files with JavaScript have them. A rate is the number of its events, and a histogram has the buckets of a trend.
   */
  artillery?: {
    counters: Record<string, number>;
    rates: Record<string, number>;
    histograms: Record<
      string,
      { index: readonly number[]; count: readonly number[]; sum: number; min: number; max: number }
    >;
  };
  /**
   * A plan with `subscribe` steps has a row for each. Unobserved messages were published while a subscriber was not
   * listening, or may still have been in flight when it left. Foreign ones had the stamp of another run.
   */
  delivery?: Record<
    string,
    { received: number; missing: number; duplicated: number; unobserved: number; foreign?: number }
  >;
  /** This is present if the run is a locustfile. */
  locust?: LocustResults;
  /** This is present if a scenario may wait for the VUs of another. `startedAtMs` counts from the start of the run. */
  vuGroups?: { scenario: string; startedAtMs?: number; stoppedVus: number }[];
  thresholds: ThresholdResult[];
  generator: {
    verdict: GeneratorVerdict;
    /**
     * This is the rate of arrivals, averaged over the run so far, that agents could not send because of their own
     * limits.
     */
    unmet?: number;
    /**
     * This is present if a script kept the agents from reading responses often and long enough to inflate the timings.
     * It counts those requests, and has the median and the maximum of the most that each can have waited.
     */
    readDelay?: { requests: number; med: number; max: number };
  };
  series: SeriesPoint[];
  /** While the run is running, this is its last complete second. `agents` counts those that have a share now. */
  current?: SeriesPoint;
  /** While a run whose `series` has wider intervals is running, this has its last two minutes, second by second. */
  recent?: SeriesPoint[];
}
