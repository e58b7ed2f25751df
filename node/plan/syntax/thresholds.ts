// Parses thresholds in k6's syntax (`metric{tag:value}` and `p(95)<200`), and lists the metrics and their aggregations.

import type { Aggregator, Comparison, CustomMetricType, Plan, Threshold } from "../types.ts";
import { LEDGER_METRICS } from "./ledger.ts";
import { TARGET_PREFIX } from "./observe.ts";
import { type Read, bad, good, shown } from "./read-result.ts";
import { didYouMean } from "./suggest.ts";
import { type IsKnown, readTagList } from "./tag-list.ts";

/** Maps the names of custom metrics to their types. */
export type DeclaredMetrics = ReadonlyMap<string, CustomMetricType>;

/**
 * The metrics that a threshold may name. Trends are in milliseconds, `data_*` is in bytes, and rates range from 0 to 1.
 */
export const METRICS = {
  http_reqs: "counter",
  http_req_duration: "trend",
  http_req_latency: "trend",
  http_req_blocked: "trend",
  http_req_connecting: "trend",
  http_req_tls_handshaking: "trend",
  http_req_sending: "trend",
  http_req_waiting: "trend",
  http_req_receiving: "trend",
  http_req_failed: "rate",
  grpc_req_duration: "trend",
  messages: "counter",
  iterations: "counter",
  iteration_duration: "trend",
  dropped_iterations: "counter",
  pacing_error: "trend",
  checks: "rate",
  data_sent: "counter",
  data_received: "counter",
} as const satisfies Record<string, CustomMetricType>;

export type MetricName = keyof typeof METRICS;

/** These metrics are recorded per scenario, so a threshold cannot restrict them to one step. */
export const BY_SCENARIO_ONLY: readonly string[] = [
  "iterations",
  "iteration_duration",
  "dropped_iterations",
  "pacing_error",
  "http_req_blocked",
  "http_req_connecting",
  "http_req_tls_handshaking",
  "http_req_sending",
  "http_req_receiving",
];

/** WebSocket connections have these metrics of k6, in plans and in scripts. */
export const WS_METRICS = {
  ws_sessions: "counter",
  ws_connecting: "trend",
  ws_session_duration: "trend",
  ws_msgs_sent: "counter",
  ws_msgs_received: "counter",
} as const;

/** A plan with an `sse` step has these metrics. */
export const SSE_METRICS = {
  sse_events: "counter",
  sse_time_to_first_event: "trend",
  sse_time_between_events: "trend",
} as const;

/** The streams of model servers add these metrics, in plans and in scripts. A script's own metric keeps such a name. */
export const LLM_METRICS: DeclaredMetrics = new Map([
  ["llm_time_to_first_token", "trend"],
  ["llm_time_per_output_token", "trend"],
  ["llm_input_tokens", "counter"],
  ["llm_output_tokens", "counter"],
  ["llm_streams_without_usage", "counter"],
]);

/** The calls that a script times with `measure` have these metrics. A script's own metric keeps such a name. */
export const CALL_METRICS: DeclaredMetrics = new Map([
  ["calls", "counter"],
  ["call_duration", "trend"],
  ["call_failed", "rate"],
]);

/** gRPC streams have these metrics of k6, in plans and in scripts. */
export const GRPC_METRICS = {
  grpc_streams: "counter",
  grpc_streams_msgs_sent: "counter",
  grpc_streams_msgs_received: "counter",
} as const;

/** Every script has these metrics of k6. */
export const SCRIPT_METRICS: DeclaredMetrics = new Map([
  ["group_duration", "trend"],
  ["vus", "gauge"],
  ["vus_max", "gauge"],
  ...Object.entries(WS_METRICS),
  ["ws_ping", "trend"],
  ...Object.entries(GRPC_METRICS),
]);

/** A plan with `observe.url` has these metrics. The CPU is in percent of one core, and the memory in bytes. */
export const OBSERVED_METRICS: DeclaredMetrics = new Map([
  ["target_cpu", "gauge"],
  ["target_memory", "gauge"],
]);

/** Returns true for a threshold on a gauge of the target, whether that is scraped or queried. */
export function isOnTarget({ metric, isQueried }: Pick<Threshold, "metric" | "isQueried">): boolean {
  return isQueried === true || OBSERVED_METRICS.has(metric);
}

/** The metric for the fraction of iterations that ended early. It is recorded only if a threshold uses it. */
export const ITERATION_FAILED = "iteration_failed";

/** The trend of how long responses waited to be read. It is not in `METRICS`, so that a script may have its own of this name. */
export const READ_DELAY_METRIC = "read_delay";

export function isBuiltInMetric(name: string): boolean {
  return (
    [METRICS, SSE_METRICS, LEDGER_METRICS].some((metrics) => Object.hasOwn(metrics, name)) ||
    [SCRIPT_METRICS, LLM_METRICS, OBSERVED_METRICS].some((metrics) => metrics.has(name)) ||
    [ITERATION_FAILED, READ_DELAY_METRIC].includes(name)
  );
}

/** A custom metric's name follows k6's rule. */
export const METRIC_NAME = /^[A-Za-z_]\w{0,127}$/;

/** Matches the metrics of k6 that a plan without a script does not measure. */
const NOT_MEASURED = /^(group_duration|vus(_max)?|ws_ping|grpc_\w+)$/;

export const AGGREGATORS: Readonly<Record<CustomMetricType, readonly string[]>> = {
  trend: ["avg", "min", "med", "max", "p(N)"],
  counter: ["count", "rate"],
  gauge: ["value"],
  rate: ["rate"],
};

const EXAMPLES: Readonly<Record<CustomMetricType, string>> = {
  trend: "p(95)<200",
  counter: "count>100",
  gauge: "value<100",
  rate: "rate<0.01",
};

export type Selector = Pick<Threshold, "metric" | "tags" | "isQueried">;

export interface SelectorOptions {
  readonly declared?: DeclaredMetrics;
  readonly isKnown?: IsKnown;
}

function typeOf(metric: string, declared?: DeclaredMetrics): CustomMetricType | undefined {
  return Object.hasOwn(METRICS, metric) ? METRICS[metric as MetricName] : declared?.get(metric);
}

/** Parses a selector such as `http_req_duration{scenario:browse}`. It does not check that the tags can match. */
export function readSelector(text: string, { declared, isKnown }: SelectorOptions = {}): Read<Selector> {
  const match = /^\s*([A-Za-z_]\w*)\s*(?:\{(.*)\})?\s*$/s.exec(text);
  if (match === null) return bad("must be a metric, such as http_req_duration or http_req_duration{scenario:browse}");
  const metric = match[1]!;
  if (typeOf(metric, declared) === undefined) {
    if (OBSERVED_METRICS.has(metric)) return bad(`${metric} is measured only if the plan has observe.url`);
    if (LLM_METRICS.has(metric)) return bad(`${metric} is measured only if the plan has a step with the key sse`);
    if (Object.hasOwn(LEDGER_METRICS, metric))
      return bad(`${metric} is measured only if the plan has a subscribe step`);
    const [, key] = /^(ws(?!_ping)|sse|grpc(?=_streams))_/.exec(metric) ?? [];
    if (key !== undefined && declared?.keys().some((name) => name.startsWith(`${key}_`)) !== true)
      return bad(`${metric} is measured only if the plan has a step with the key ${key}`);
    if (NOT_MEASURED.test(metric)) return bad(`${metric} is not measured by this version`);
    const names = [...Object.keys(METRICS), ...(declared?.keys() ?? [])];
    if (metric.startsWith(TARGET_PREFIX))
      return bad(
        `${metric} needs a query of that name${didYouMean(metric, names)}; a threshold on a --query goes in --threshold`,
      );
    return bad(`must be one of ${names.join(", ")}, but is ${metric}${didYouMean(metric, names)}`);
  }
  const list = match[2] === undefined ? good({ tags: {} }) : readTagList(match[2], isKnown);
  return list.ok ? good({ metric, ...list.value }) : list;
}

export interface Expression {
  readonly aggregator: Aggregator;
  readonly comparison: Comparison;
  readonly bound: number;
}

const AGGREGATOR = /(?:(avg|min|med|max|count|rate|value)|p\s*\(\s*(\d{1,3}(?:\.\d{1,6})?)\s*\))/;
const COMPARISON = /(<=|>=|===|==|!=|<|>)/;
const BOUND = /([+-]?\d{1,18}(?:\.\d{1,18})?(?:[eE][+-]?\d{1,2})?)/;
const EXPRESSION = new RegExp(String.raw`^\s*${AGGREGATOR.source}\s*${COMPARISON.source}\s*${BOUND.source}\s*$`);

/** Parses a threshold expression and checks that its aggregation and bound suit the metric. */
export function readExpression(
  text: string,
  metric: string,
  declared?: DeclaredMetrics,
  isObserved = false,
): Read<Expression> {
  const type = typeOf(metric, declared)!;
  const match = EXPRESSION.exec(text);
  if (match === null) return bad(`must be an expression such as ${EXAMPLES[type]}, but is ${shown(text)}`);
  const [, word, percentile, comparison, number] = match;
  if (percentile !== undefined && Number(percentile) > 100)
    return bad(`must have a percentile from 0 to 100, but is ${shown(text)}`);
  // Also allow trend aggregations for the gauges of the target, because their latest value is of little use.
  const known = isObserved ? [...AGGREGATORS[type], ...AGGREGATORS.trend] : AGGREGATORS[type];
  if (!known.includes(word ?? "p(N)")) {
    return bad(`${metric} is a ${type}, which supports ${known.join(", ")}, but not ${word ?? `p(${percentile})`}`);
  }
  const bound = Number(number);
  if (type === "rate" && (bound < 0 || bound > 1)) {
    return bad(`must compare with a fraction from 0 to 1 (5 % is 0.05), but is ${shown(text)}`);
  }
  return good({
    aggregator: percentile === undefined ? (word as Exclude<Aggregator, object>) : { percentile: Number(percentile) },
    comparison: (comparison === "===" ? "==" : comparison) as Comparison,
    bound,
  });
}

/** The least, the greatest and the latest value of a time cannot be found by subtracting two totals. */
export function mayHaveWindow(expression: string): boolean {
  return !["min", "max", "value"].includes(EXPRESSION.exec(expression)?.[1] ?? "");
}

/** The bound of a count is meant for the time that its author had in mind, so only the author can give it a window. */
export function isCount(expression: string): boolean {
  return EXPRESSION.exec(expression)?.[1] === "count";
}

export function hasWindows({ thresholds }: Pick<Plan, "thresholds">): boolean {
  return thresholds.some(({ windowMs }) => windowMs !== undefined);
}
