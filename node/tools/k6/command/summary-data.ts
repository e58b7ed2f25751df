// Turns a summary into the data that k6 passes to `handleSummary()`, and into the file of its `--summary-export`.

import { hash } from "node:crypto";
import { sum } from "../../../core/aggregation/sums.ts";
import type { Metric, Summary } from "../../../core/summary-type.ts";
import { READ_DELAY_METRIC } from "../../../plan/syntax/thresholds.ts";
import { baseName, isTrend, withoutCalls } from "../../../summary/metrics.ts";
import { ownThresholds } from "../../../summary/state.ts";
import { asWholeRun, countedSecondsOf } from "../../../summary/warm-up.ts";
import { DEFAULT_TREND_STATS } from "../plan/options.ts";

export interface K6Metric {
  type: "counter" | "gauge" | "rate" | "trend";
  contains: "default" | "time" | "data";
  values: Record<string, number>;
  thresholds?: Record<string, { ok: boolean }>;
}

export interface K6Check {
  name: string;
  path: string;
  id: string;
  passes: number;
  fails: number;
}

export interface K6Group {
  name: string;
  path: string;
  id: string;
  groups: K6Group[];
  checks: K6Check[];
}

export interface K6Summary {
  root_group: K6Group;
  options: { summaryTrendStats: string[]; summaryTimeUnit: string; noColor: boolean };
  state: { isStdOutTTY: boolean; isStdErrTTY: boolean; testRunDurationMs: number };
  metrics: Record<string, K6Metric>;
  setup_data?: unknown;
}

/** The parts of k6's summary data that do not come from the results. */
export interface SummaryContext {
  /** The script's options, under k6's names. */
  readonly options: Readonly<Record<string, unknown>>;
  /** The JSON text that setup returned. */
  readonly setupData: string | null;
  /** The custom metrics that the script declared as times. */
  readonly timeMetrics: readonly string[];
  /** The types of the script's custom metrics, by name. */
  readonly declared?: Readonly<Record<string, string>>;
  readonly isStdOutTTY: boolean;
  readonly isStdErrTTY: boolean;
  readonly noColor: boolean;
}

const TIME_METRIC =
  /^(http_req_(?!failed$)\w+|(grpc_req|group|iteration|ws_session)_duration|ws_connecting|ws_ping|llm_time_(to_first|per_output)_token|pacing_error)$/;
const GROUP_SEPARATOR = "::";

export function summaryData(judged: Summary, context: SummaryContext): K6Summary {
  const summary = asWholeRun(judged);
  const { options, setupData, isStdOutTTY, isStdErrTTY, noColor } = context;
  const { summaryTrendStats: stats, summaryTimeUnit: unit } = options;
  const summaryTrendStats = Array.isArray(stats) ? stats.map(String) : DEFAULT_TREND_STATS;
  return {
    root_group: rootGroup(summary),
    options: { summaryTrendStats, summaryTimeUnit: typeof unit === "string" ? unit : "", noColor },
    state: { isStdOutTTY, isStdErrTTY, testRunDurationMs: countedSecondsOf(summary) * 1000 },
    metrics: metricsOf(summary, summaryTrendStats, context),
    ...(setupData !== null && { setup_data: JSON.parse(setupData) }),
  };
}

/** Returns k6's built-in metrics that our summary stores in other fields than `metrics`. */
function totalsOf(summary: Summary): Record<string, Metric> {
  const { requests, iterations, checks, script } = summary;
  const seconds = countedSecondsOf(summary);
  const counter = (count: number): Metric => ({
    type: "counter",
    count,
    rate: seconds === 0 ? 0 : count / seconds,
  });
  const rate = (passes: number, fails: number): Metric => ({
    type: "rate",
    rate: passes === 0 ? 0 : passes / (passes + fails),
    passes,
    fails,
  });
  const results = Object.values(checks);
  const http = withoutCalls(summary);
  return {
    checks: rate(sum(results.map(({ passes }) => passes)), sum(results.map(({ fails }) => fails))),
    data_received: counter(requests.bytesReceived),
    data_sent: counter(requests.bytesSent),
    // For a script, this 0 is overridden by `summary.metrics` if any iterations were dropped.
    dropped_iterations: counter(script ? 0 : sum(Object.values(iterations.dropped))),
    http_req_failed: rate(http.failed, http.total - http.failed),
    http_reqs: counter(http.total),
    iterations: counter(iterations.completed),
  };
}

/** Returns false for a metric that k6 would treat as empty. A custom counter at 0 is not empty: the script added 0. */
function hasSamples(name: string, metric: Metric): boolean {
  if (isTrend(metric)) return metric.count > 0;
  if (metric.type === "rate") return metric.passes + metric.fails > 0;
  if (metric.noData === true) return false;
  return (
    metric.type === "gauge" ||
    metric.count > 0 ||
    !/^(?:dropped_iterations|http_reqs|iterations|ws_sessions|ws_msgs_\w+|grpc_streams\w*)$/.test(name)
  );
}

/** Maps each threshold's metric selector, with spaces and quotes removed, to the selector as the script wrote it. */
function spellingsOf(thresholds: unknown): Map<string, string> {
  const plain = (selector: string) => selector.replace(/["']?\s*([{},:])\s*["']?/g, "$1");
  return new Map(Object.keys(thresholds ?? {}).map((selector) => [plain(selector), selector]));
}

function metricsOf(summary: Summary, stats: readonly string[], context: SummaryContext): K6Summary["metrics"] {
  const { timeMetrics, options } = context;
  const spellings = spellingsOf(options["thresholds"]);
  const entries = Object.entries({ ...totalsOf(summary), ...summary.metrics }).flatMap(([name, metric]) => {
    const results = ownThresholds(summary).filter((threshold) => threshold.metric === name);
    if (results.length === 0 && !spellings.has(name) && !hasSamples(name, metric)) return [];
    const base = baseName(name);
    // k6 has no such metric, so a script that does not name it never sees it.
    const isOurs = base === READ_DELAY_METRIC && context.declared?.[base] === undefined;
    if (isOurs && results.length === 0) return [];
    const isOfCall = base === "call_duration" && context.declared?.[base] === undefined;
    const isTime = isOurs || isOfCall || TIME_METRIC.test(base) || timeMetrics.includes(base);
    const { type = "trend" } = metric;
    const values = Object.fromEntries(Object.entries(metric).filter(([, value]) => typeof value === "number"));
    const converted: K6Metric = {
      type,
      contains: isTime ? "time" : /^(?:browser_)?data_(?:sent|received)$/.test(base) ? "data" : "default",
      values: type === "trend" ? trendValues(values, stats) : values,
    };
    if (results.length > 0)
      converted.thresholds = Object.fromEntries(results.map(({ expression, ok }) => [expression, { ok }]));
    return [[spellings.get(name) ?? name, converted] as const];
  });
  return Object.fromEntries(entries);
}

function trendValues(trend: Readonly<Record<string, number>>, stats: readonly string[]): Record<string, number> {
  const known: Record<string, number | undefined> = { "p(50)": trend["med"], ...trend };
  return Object.fromEntries(stats.flatMap((stat) => (known[stat] === undefined ? [] : [[stat, known[stat]]])));
}

function rootGroup(summary: Summary): K6Group {
  const identified = (name: string, path: string) => ({ name, path, id: hash("md5", path) });
  const root: K6Group = { ...identified("", ""), groups: [], checks: [] };
  const groupAt = (path: string): K6Group => {
    let group = root;
    for (const name of path.split(GROUP_SEPARATOR).slice(1)) {
      let inner = group.groups.find((other) => other.name === name);
      if (inner === undefined) {
        inner = { ...identified(name, group.path + GROUP_SEPARATOR + name), groups: [], checks: [] };
        group.groups.push(inner);
      }
      group = inner;
    }
    return group;
  };
  for (const path of summary.groups ?? []) groupAt(path);
  const checks =
    summary.checksByGroup ?? Object.entries(summary.checks).map(([name, counts]) => ({ group: "", name, ...counts }));
  for (const { group, name, passes, fails } of checks)
    groupAt(group).checks.push({ ...identified(name, group + GROUP_SEPARATOR + name), passes, fails });
  return root;
}

/**
 * Returns the text of `--summary-export`. In this older k6 format, a threshold is true if it failed, a rate's fraction
 * is called `value`, and groups and checks are keyed by name.
 */
export function summaryExport({ root_group, metrics, setup_data }: K6Summary): string {
  const byName = <T extends { name: string }>(items: T[], convert: (item: T) => unknown) =>
    Object.fromEntries(items.map((item) => [item.name, convert(item)]));
  const exportGroup = (group: K6Group): unknown => ({
    ...group,
    groups: byName(group.groups, exportGroup),
    checks: byName(group.checks, (check) => check),
  });
  const exportMetric = ({ type, values, thresholds }: K6Metric): unknown => ({
    ...values,
    ...(type === "rate" && { rate: undefined, value: values["rate"] }),
    thresholds: thresholds && Object.fromEntries(Object.entries(thresholds).map(([source, { ok }]) => [source, !ok])),
  });
  const exported = Object.fromEntries(Object.entries(metrics).map(([name, metric]) => [name, exportMetric(metric)]));
  return JSON.stringify({ root_group: exportGroup(root_group), metrics: exported, setup_data }, null, 4);
}
