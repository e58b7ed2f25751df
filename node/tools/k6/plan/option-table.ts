// The table of k6's options, from which their flags, variables, help and keys are derived. Every command loads this
// file, so it holds only data.

export interface Option {
  /** Selects the parser in `READERS`. An option without a type accepts any value, and is not set by its flag. */
  readonly type?: OptionType;
  readonly flag?: string;
  readonly short?: string;
  /** The placeholder for the flag's value, unless the type implies it. */
  readonly value?: string;
  /** The flag's value when it is given without `=VALUE`. */
  readonly bare?: string;
  readonly help?: string;
  /** True if `loadswarm run` accepts the flag, as well as `loadswarm k6 run`. */
  readonly isInRun?: true;
  /** True if the option has no environment variable. Most options have one, such as `K6_MAX_REDIRECTS`. */
  readonly hasNoVariable?: true;
  /** "run" means only `k6 run` takes the flag, and "all" means every command. By default `run` and `archive` do. */
  readonly commands?: "run" | "all";
  /** Controls whether `inspect` and archives write the option. By default they write it even if it is not set. */
  readonly written?: "if set" | "never";
  /** `noEffect` says why the option is ignored here. `refused` says why it is an error, and what to do instead. */
  readonly noEffect?: string;
  readonly refused?: string;
}

// prettier-ignore
export type OptionType =
  | "boolean" | "integer" | "duration" | "text" | "texts" | "tags" | "hosts" | "stages" | "scenarios" | "thresholds"
  | "trendStats" | "timeUnit" | "dns" | "cidrs" | "hostnames" | "addresses" | "tlsAuth" | "tlsVersion" | "ciphers";

/** Says why --traces-output and the feature `native-tracing` have no effect. */
export const NO_SPANS = "loadswarm sends no spans for the run, its scenarios, VUs and iterations, or a browser";

const [isInRun, hasNoVariable] = [true, true] as const;

function flag<const F extends string, const M extends Option>(type: OptionType, flag: F, help: string, more?: M) {
  return { type, flag, help, ...(more as M) };
}

/** The rows are in the order in which k6 writes their keys. */
// prettier-ignore
const ROWS = {
  paused: { type: "boolean", flag: "paused", short: "p", refused: "nothing could resume the run; start it when it is due" },
  vus: flag("integer", "vus", "number of virtual users; without a duration, each runs one iteration", { short: "u" }),
  duration: flag("duration", "duration", "length of the test", { short: "d" }),
  iterations: flag("integer", "iterations", "number of iterations, shared among the VUs", { short: "i", isInRun }),
  stages: flag("stages", "stage", "add a stage in which the VUs ramp to this number", { short: "s", value: "DURATION:VUS", isInRun }),
  scenarios: { type: "scenarios", hasNoVariable },
  executionSegment: flag("text", "execution-segment", "run only this part of the load, such as 0:1/2", { value: "FROM:TO", hasNoVariable }),
  executionSegmentSequence: flag("text", "execution-segment-sequence", "the bounds of all segments, such as 0,1/2,1", { hasNoVariable }),
  noSetup: flag("boolean", "no-setup", "do not run setup()", { isInRun }),
  setupTimeout: { type: "duration" },
  noTeardown: flag("boolean", "no-teardown", "do not run teardown()", { isInRun }),
  teardownTimeout: { type: "duration" },
  handleSummaryTimeout: { type: "duration" },
  rps: flag("integer", "rps", "send at most this many HTTP requests per second in all"),
  dns: flag("dns", "dns", "how names are resolved, such as ttl=1m,select=first,policy=onlyIPv4", { value: "SETTINGS" }),
  maxRedirects: flag("integer", "max-redirects", "follow at most this many redirects", { isInRun }),
  userAgent: flag("text", "user-agent", "the User-Agent header of requests", { value: "TEXT", isInRun }),
  batch: flag("integer", "batch", "http.batch() sends at most this many requests at once", { isInRun }),
  batchPerHost: flag("integer", "batch-per-host", "http.batch() sends at most this many requests to one host at once", { isInRun }),
  httpDebug: flag("text", "http-debug", "log requests and responses, with full also their bodies", { value: "full", bare: "headers" }),
  httpDebugRedact: flag("boolean", "http-debug-redact", "mask the credentials in the headers that --http-debug logs"),
  insecureSkipTLSVerify: flag("boolean", "insecure-skip-tls-verify", "do not verify certificates", { isInRun }),
  tlsCipherSuites: { type: "ciphers" },
  tlsVersion: { type: "tlsVersion", hasNoVariable },
  tlsAuth: { type: "tlsAuth", hasNoVariable },
  tlsAIAFetch: { type: "boolean" },
  throw: flag("boolean", "throw", "make failed requests throw exceptions", { short: "w", isInRun }),
  thresholds: { type: "thresholds", hasNoVariable },
  blacklistIPs: flag("cidrs", "blacklist-ip", "let requests to these addresses fail", { value: "CIDR" }),
  blockHostnames: flag("hostnames", "block-hostnames", "let requests to these names fail, such as *.example.com", { value: "PATTERN" }),
  hosts: { type: "hosts", hasNoVariable },
  noConnectionReuse: flag("boolean", "no-connection-reuse", "open a connection for each request", { isInRun }),
  noVUConnectionReuse: flag("boolean", "no-vu-connection-reuse", "close a VU's connections after each iteration", { isInRun }),
  minIterationDuration: flag("duration", "min-iteration-duration", "a VU waits until its iteration has taken this long", { isInRun }),
  ext: { noEffect: "it is for Grafana Cloud", hasNoVariable },
  summaryTrendStats: flag("trendStats", "summary-trend-stats", "the statistics of trends in k6's summary, such as avg,p(99)", { isInRun }),
  summaryTimeUnit: flag("timeUnit", "summary-time-unit", "the unit of times in k6's summary: s, ms or us", { value: "UNIT", isInRun }),
  systemTags: flag("texts", "system-tags", "the tags of k6's own that samples have in outputs"),
  tags: flag("tags", "tag", "add this tag to all results", { value: "NAME=VALUE" }),
  metricSamplesBufferSize: { noEffect: "samples are not buffered" },
  noCookiesReset: { type: "boolean" },
  discardResponseBodies: flag("boolean", "discard-response-bodies", "do not keep the bodies of responses", { isInRun }),
  cloud: { noEffect: "it is for Grafana Cloud, except that a script's distribution divides the load by zone", hasNoVariable, written: "if set" },
  features: flag("texts", "features", "turn on features that `loadswarm k6 features` lists", { commands: "run", hasNoVariable }),
  localIPs: flag("addresses", "local-ips", "open connections from these addresses, ranges or CIDR blocks in turn", { written: "never" }),
  noThresholds: flag("boolean", "no-thresholds", "ignore the thresholds", { commands: "all", isInRun, written: "never" }),
  noUsageReport: flag("boolean", "no-usage-report", "accepted; loadswarm never reports usage", { commands: "run", isInRun, hasNoVariable, written: "never" }),
  consoleOutput: { flag: "console-output", value: "FILE", help: "append what the script logs to this file", hasNoVariable, written: "never", noEffect: "as in k6, only --console-output and K6_CONSOLE_OUTPUT of `loadswarm k6 run` set it" },
  linger: { flag: "linger", short: "l", commands: "run", hasNoVariable, written: "never", noEffect: "there is no REST API of k6 to keep open" },
} as const satisfies Record<string, Option>;

export const OPTIONS: Readonly<Record<string, Option>> = ROWS;

export type FlagOfRun = Extract<(typeof ROWS)[keyof typeof ROWS], { isInRun: true; flag: string }>["flag"];

/** Returns how the help shows the value of an option's flag, or undefined for a switch. */
export function placeholderOf({ type, value }: Option): string | undefined {
  if (type === undefined || type === "boolean" || value !== undefined) return value;
  return type === "integer" ? "N" : type === "duration" ? "DURATION" : "LIST";
}
