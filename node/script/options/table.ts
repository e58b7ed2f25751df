// The table of k6's options: how each is read, the variable and the flag that set it, and whether it has an effect here.

import {
  anything,
  boolean,
  duration,
  integer,
  listOf,
  mapOf,
  matching,
  objectOf,
  type Reader,
  text,
} from "./values.ts";

export interface Option {
  readonly read: Reader;
  readonly variable?: string;
  readonly flag?: string;
  /** Turns the items of a variable or a flag into the value that a script would write. */
  readonly fromItems?: (items: readonly string[]) => unknown;
  /** Says why the option has no effect here, or what to do instead. */
  readonly noEffect?: string;
}

const stages = listOf(objectOf({ duration, target: integer }));

const scenario = objectOf({
  executor: text,
  exec: text,
  env: mapOf(text),
  tags: mapOf(text),
  options: anything,
  stages,
  ...each(duration, "startTime gracefulStop gracefulRampDown duration maxDuration timeUnit"),
  ...each(integer, "vus startVUs preAllocatedVUs maxVUs iterations rate startRate"),
});

const thresholdObject = objectOf({ threshold: text, abortOnFail: boolean, delayAbortEval: duration });
const threshold: Reader = (value, path) => (typeof value === "string" ? value : thresholdObject(value, path));
const trendStat = matching(/^(avg|min|med|max|count|p\((100|\d\d?(\.\d+)?)\))$/, "avg, min, med, max, count or p(N)");

function each(read: Reader, names: string): Record<string, Reader> {
  return Object.fromEntries(names.split(" ").map((name) => [name, read]));
}

function splitAt(separator: RegExp, item: string): [string, string | null] {
  const at = item.search(separator);
  return at < 0 ? [item, null] : [item.slice(0, at), item.slice(at + 1)];
}

const asStages = (items: readonly string[]) =>
  items.map((item) => splitAt(/:/, item)).map(([length, target]) => ({ duration: length, target }));

const asTags = (items: readonly string[]) =>
  Object.fromEntries(items.map((item) => splitAt(item.includes("=") ? /=/ : /:/, item)).map(([k, v]) => [k, v ?? {}]));

/** k6 derives the variable from the flag's name. */
function flagged(read: Reader, flag: string): Option {
  return { read, flag, variable: `K6_${flag.toUpperCase().replaceAll("-", "_")}` };
}

function ignored(noEffect: string, variable?: string): Option {
  return { read: anything, noEffect, ...(variable === undefined ? {} : { variable }) };
}

const ALLOW_LIST = "an agent reaches only the hosts that its --allow-target names";
const SEGMENTS = "the swarm divides the load among its agents by itself";
const CLOUD = "it is for Grafana Cloud";
const TLS = "connections use Node's TLS versions and ciphers";

export const OPTIONS: Readonly<Record<string, Option>> = {
  vus: flagged(integer, "vus"),
  duration: flagged(duration, "duration"),
  iterations: flagged(integer, "iterations"),
  stages: { read: stages, flag: "stage", variable: "K6_STAGES", fromItems: asStages },
  scenarios: { read: mapOf(scenario) },
  thresholds: { read: mapOf(listOf(threshold)) },
  noThresholds: flagged(boolean, "no-thresholds"),
  tags: { read: mapOf(text), flag: "tag", variable: "K6_TAGS", fromItems: asTags },
  noSetup: flagged(boolean, "no-setup"),
  noTeardown: flagged(boolean, "no-teardown"),
  setupTimeout: { read: duration, variable: "K6_SETUP_TIMEOUT" },
  teardownTimeout: { read: duration, variable: "K6_TEARDOWN_TIMEOUT" },
  insecureSkipTLSVerify: flagged(boolean, "insecure-skip-tls-verify"),
  tlsAuth: { read: listOf(objectOf({ cert: text, key: text, password: text, domains: listOf(text) })) },
  hosts: { read: mapOf(text) },
  userAgent: flagged(text, "user-agent"),
  maxRedirects: flagged(integer, "max-redirects"),
  batch: flagged(integer, "batch"),
  batchPerHost: flagged(integer, "batch-per-host"),
  noConnectionReuse: flagged(boolean, "no-connection-reuse"),
  noVUConnectionReuse: flagged(boolean, "no-vu-connection-reuse"),
  noCookiesReset: { read: boolean, variable: "K6_NO_COOKIES_RESET" },
  discardResponseBodies: flagged(boolean, "discard-response-bodies"),
  throw: flagged(boolean, "throw"),
  minIterationDuration: flagged(duration, "min-iteration-duration"),
  summaryTrendStats: {
    ...flagged(listOf(trendStat), "summary-trend-stats"),
    fromItems: (items) => items.flatMap((item) => item.split(",")).map((item) => item.trim()),
  },
  summaryTimeUnit: flagged(matching(/^(s|ms|us|)$/, "s, ms or us"), "summary-time-unit"),
  // loadswarm never reports usage, so this option gets what it asks for.
  noUsageReport: { read: boolean },
  rps: ignored("requests are NOT limited; use an arrival-rate executor to set a rate", "K6_RPS"),
  blacklistIPs: ignored(ALLOW_LIST, "K6_BLACKLIST_IPS"),
  blockHostnames: ignored(ALLOW_LIST, "K6_BLOCK_HOSTNAMES"),
  dns: ignored("agents resolve names in their own way, which `hosts` overrides", "K6_DNS"),
  localIPs: ignored("each agent sends from its own address", "K6_LOCAL_IPS"),
  tlsVersion: ignored(TLS, "K6_TLS_VERSION"),
  tlsCipherSuites: ignored(TLS, "K6_TLS_CIPHER_SUITES"),
  systemTags: ignored("results always have the same tags", "K6_SYSTEM_TAGS"),
  httpDebug: ignored("`loadswarm debug` prints requests and responses", "K6_HTTP_DEBUG"),
  consoleOutput: ignored("the console is shown by the command that follows the run", "K6_CONSOLE_OUTPUT"),
  paused: ignored("the run starts at once", "K6_PAUSED"),
  linger: ignored("agents keep the results of a run anyway", "K6_LINGER"),
  executionSegment: ignored(SEGMENTS),
  executionSegmentSequence: ignored(SEGMENTS),
  metricSamplesBufferSize: ignored("samples are not buffered", "K6_METRIC_SAMPLES_BUFFER_SIZE"),
  cloud: ignored(CLOUD),
  ext: ignored(CLOUD),
};
