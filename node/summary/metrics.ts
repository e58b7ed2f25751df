// Sorts the metrics of a summary by type and protocol, and formats their values in the right unit.

import type { Metric, PhaseSummary, Summary, ThresholdResult, Trend } from "../core/summary-type.ts";
import { CALL_PROTOCOL } from "../metrics/series/series.ts";
import { E2E_ERROR, LEDGER_METRICS } from "../plan/syntax/ledger.ts";
import {
  CALL_METRICS,
  LLM_METRICS,
  METRICS,
  OBSERVED_METRICS,
  READ_DELAY_METRIC,
  SCRIPT_METRICS,
  SSE_METRICS,
} from "../plan/syntax/thresholds.ts";
import { bytes, duration, percent, trim } from "./format.ts";

export function isTrend(metric: Metric): metric is Trend & { type?: "trend" } {
  return metric.type === undefined || metric.type === "trend";
}

function metricOf({ metrics }: Pick<Summary, "metrics">, name: string): Metric | undefined {
  return Object.hasOwn(metrics, name) ? metrics[name] : undefined;
}

export function trendOf(summary: Pick<Summary, "metrics">, name: string): Trend | null {
  const metric = metricOf(summary, name);
  return metric !== undefined && isTrend(metric) ? metric : null;
}

/** Returns the durations that stand for a whole run: of its HTTP requests, or else of its measured calls or gRPC calls. */
export function durationsOfRun(
  summary: Pick<Summary, "metrics" | "packages" | "distribution" | "responseTimes">,
): Trend | null {
  const ofHttp = summary.responseTimes ?? trendOf(summary, "http_req_duration");
  if (ofHttp?.count) return ofHttp;
  return summary.packages?.calls ? trendOf(summary, "call_duration") : (summary.distribution?.duration ?? ofHttp);
}

/** Selects the requests that have not failed, by k6's tag. */
export const SUCCESSFUL = "{expected_response:true}";

/**
 * Returns the durations of the successful requests if others have failed, whose times may hide them. They are of the
 * same requests as `durationsOfRun`.
 */
export function successfulDurations(summary: Summary): Trend | null {
  const metric = ["http_req_duration", "call_duration", "grpc_req_duration"].find(
    (name) => trendOf(summary, name)?.count,
  );
  const trend = metric === undefined || summary.requests.failed === 0 ? null : trendOf(summary, metric + SUCCESSFUL);
  return trend?.count ? trend : null;
}

/** Returns what `http_reqs` and `http_req_failed` count. As with k6's extensions, that leaves out measured calls. */
export function withoutCalls({ requests, packages }: Summary): Record<"total" | "failed", number> {
  return { total: requests.total - (packages?.calls ?? 0), failed: requests.failed - (packages?.failedCalls ?? 0) };
}

/** Returns true if the run has sent only through packages or a browser, so that the lines about HTTP would all say 0. */
export function sendsNoOwnHttp(summary: Summary): boolean {
  const { packages, requests, browser } = summary;
  if (withoutCalls(summary).total > 0) return false;
  if (packages === undefined) return browser !== undefined;
  return packages.calls > 0 || requests.bytesSent + requests.bytesReceived === 0;
}

/** Returns true for a metric of measured calls. A script's own metric of such a name is listed with them. */
export function isOfCalls({ packages }: Summary, selector: string): boolean {
  return packages !== undefined && CALL_METRICS.has(baseName(selector));
}

/** Returns the metric of a selector, which is `orders` for `orders{kind:odd}`. */
export function baseName(selector: string): string {
  return selector.replace(/\s*\{.*/s, "");
}

export function isCustom(selector: string): boolean {
  const name = baseName(selector);
  const isBuiltIn = Object.hasOwn(METRICS, name) || Object.hasOwn(SSE_METRICS, name) || name === READ_DELAY_METRIC;
  return !isBuiltIn && !SCRIPT_METRICS.has(name) && !OBSERVED_METRICS.has(name) && !LLM_METRICS.has(name);
}

export function isQueried(summary: Pick<Summary, "metrics">, name: string): boolean {
  const metric = metricOf(summary, name);
  return metric?.type === "gauge" && metric.isQueried === true;
}

/** Returns true for the metrics of subscribers. They are declared like custom metrics, but their units are known. */
export function isOfDelivery(selector: string): boolean {
  return Object.hasOwn(LEDGER_METRICS, baseName(selector));
}

const TABLE_TITLES = {
  custom: ["Custom trends", "Custom counters, gauges and rates"],
  calls: ["Times of measured calls", "Counts of measured calls"],
  builtIn: ["Times", "Counters, gauges and rates"],
} as const;

/** Sorts the metrics into the tables of the report and the console. Each origin has one of trends and one of the others. */
export function metricTablesOf(summary: Summary): {
  titles: readonly [ofTrends: string, ofOthers: string];
  trends: (Trend & { name: string })[];
  others: { name: string; type: string; text: string }[];
}[] {
  const byOrigin = Map.groupBy(Object.entries<Metric>(summary.metrics), ([name]): string =>
    isOfCalls(summary, name)
      ? "calls"
      : isCustom(name) && !isOfDelivery(name) && !isQueried(summary, name)
        ? "custom"
        : "builtIn",
  );
  return Object.entries(TABLE_TITLES).map(([origin, titles]) => {
    const all = byOrigin.get(origin) ?? [];
    return {
      titles,
      trends: all.flatMap(([name, metric]) => (isTrend(metric) && metric.count > 0 ? [{ ...metric, name }] : [])),
      others: all.flatMap(([name, metric]) =>
        isTrend(metric) ? [] : [{ name, type: metric.type, text: figuresOf(name, metric).join(", ") }],
      ),
    };
  });
}

const GAUGE_UNITS: ReadonlyMap<string, (value: number) => string> = new Map([
  ["target_cpu", (value) => `${trim(value)}%`],
  ["target_memory", bytes],
  [E2E_ERROR, duration],
  ["vus", trim],
  ["vus_max", trim],
]);

/** Returns the setup and the teardown, as far as the run has them. */
export function phasesOf(summary: Summary): [name: "setup" | "teardown", phase: PhaseSummary][] {
  return (["setup", "teardown"] as const).flatMap((name) => (summary[name] ? [[name, summary[name]]] : []));
}

/** Describes a setup or teardown, as in `passed after 1.2s on agent-3`. */
export function phaseText({ outcome, agent, attempts, durationSeconds }: PhaseSummary): string {
  if (attempts === 0) return outcome === "running" ? "about to begin" : outcome;
  const lasted = `${outcome === "running" ? "for" : "after"} ${duration(durationSeconds * 1000)}`;
  return `${outcome} ${lasted} on ${agent}${attempts > 1 ? `, attempt ${attempts}` : ""}`;
}

const isDeclaredTime = (metric: object | undefined): boolean => metric !== undefined && "isTime" in metric;

/** Built-in trends are times, and a custom trend is one if its script says so. */
export function isTrendOfTimes(selector: string, trend: Trend): boolean {
  if (isDeclaredTime(trend) || baseName(selector) === "call_duration") return true;
  // A script may have a trend of its own with the name of a token counter.
  return LLM_METRICS.get(baseName(selector)) !== "counter" && (!isCustom(selector) || isOfDelivery(selector));
}

export function trendValue(selector: string, trend: Trend, statistic: keyof Trend): string {
  return isTrendOfTimes(selector, trend) ? duration(trend[statistic]) : trim(trend[statistic]);
}

/** Returns the figures of a counter, gauge or rate as k6 prints them. */
export function figuresOf(selector: string, metric: Exclude<Metric, Trend>): string[] {
  switch (metric.type) {
    case "counter": {
      const isData = (selector.startsWith("data_") && !isCustom(selector)) || selector.startsWith("browser_data_");
      const format = metric.isTime ? duration : isData ? bytes : trim;
      return [format(metric.count), `${format(metric.rate)}/s`];
    }
    case "gauge": {
      const format = metric.isTime ? duration : metric.isQueried ? trim : (GAUGE_UNITS.get(baseName(selector)) ?? trim);
      return metric.noData
        ? ["no data"]
        : [format(metric.value), `min=${format(metric.min)}`, `max=${format(metric.max)}`];
    }
    case "rate": {
      // Recompute the rate, because `metric.rate` is already rounded and could differ from a threshold's exact value.
      const total = metric.passes + metric.fails;
      return [percent(total === 0 ? 0 : metric.passes / total), `${metric.passes} out of ${total}`];
    }
  }
}

export function aggregatorOf(expression: string): string {
  return /^\s*([a-z]+(?:\s*\([^)]*\))?)/.exec(expression)?.[1] ?? "value";
}

/**
 * Formats a threshold's measured value in the unit of its metric and aggregation. A null value becomes `no data`.
 * `summary` is used to look up the type of a custom metric.
 */
export function thresholdValue(
  metric: string,
  expression: string,
  value: number | null,
  summary: Pick<Summary, "metrics"> = { metrics: {} },
): string {
  if (value === null) return "no data";
  const name = baseName(metric);
  const aggregator = aggregatorOf(expression);
  if (isQueried(summary, name)) return trim(value);
  if (GAUGE_UNITS.has(name)) return GAUGE_UNITS.get(name)!(value);
  const found = metricOf(summary, metric) ?? metricOf(summary, name);
  if (isDeclaredTime(found) && aggregator !== "rate" && !(isTrend(found!) && aggregator === "count"))
    return duration(value);
  if (name === "call_duration" && !/^(?:rate|count|value)/.test(aggregator)) return duration(value);
  if ((isCustom(name) && !isOfDelivery(name)) || LLM_METRICS.get(name) === "counter") {
    if (aggregator !== "rate") return trim(value);
    return found?.type === "rate" ? percent(value) : `${trim(value)}/s`;
  }
  if (aggregator === "rate")
    return name === "checks" || name === "http_req_failed" ? percent(value) : `${trim(value)}/s`;
  if (aggregator === "count") return /^(?:browser_)?data_/.test(name) ? bytes(value) : trim(value);
  // Round to six decimals like a trend's statistics, so that both show the same figure.
  return duration(Math.round(value * 1e6) / 1e6);
}

/** Formats a threshold's measured value. A counter that matched no sample is shown as "no data" instead of 0. */
export function measuredText(result: ThresholdResult, summary: Summary): string {
  const { metric, expression, value, noData, windowSeconds } = result;
  if (result.isCondition && value !== null) return value === 1 ? "met" : "not met";
  const window = windowSeconds === undefined ? "" : ` in the last ${duration(1000 * windowSeconds)}`;
  return thresholdValue(metric, expression, noData ? null : value, summary) + window;
}

const PROTOCOL_LABELS: ReadonlyMap<string, string> = new Map([
  [CALL_PROTOCOL, "call"],
  ["grpc", "gRPC"],
  ["ws", "WebSocket"],
  ["socket", "TCP/UDP"],
]);

/** Returns a step's protocol for display. Summaries from version 0.1.0 have no `protocol`, so the default is HTTP. */
export function protocolOf({ protocol = "http" }: Summary["steps"][string]): string {
  return PROTOCOL_LABELS.get(protocol) ?? protocol.toUpperCase();
}

/** Returns the protocols of a run in the order of their first steps. */
export function protocolsOf({ steps }: Summary): string[] {
  const all = [...new Set(Object.values(steps).map(protocolOf))];
  return all.length === 0 ? ["HTTP"] : all;
}

/** Steps of these protocols are counted as messages. Steps of all other protocols are counted as requests. */
const WITH_MESSAGES: ReadonlySet<string> = new Set([
  "tcp",
  "tls",
  "udp",
  "socket",
  "ws",
  "mqtt",
  "nats",
  "amqp",
  "kafka",
]);

/** Returns what the run's `http_reqs` counts, in the singular. */
export function nounOf({ steps }: Pick<Summary, "steps">): "request" | "message" | "call" {
  const all = Object.values(steps);
  if (all.length > 0 && all.every(({ protocol }) => protocol === CALL_PROTOCOL)) return "call";
  return all.length > 0 && all.every(({ protocol = "http" }) => WITH_MESSAGES.has(protocol)) ? "message" : "request";
}
