// Formats the summary for k6's flags: selected trend statistics, and the machine-readable format.

import type { Trend } from "../../../core/summary-type.ts";
import { duration, trim } from "../../../summary/format.ts";
import { isTrendOfTimes } from "../../../summary/metrics.ts";
import { DEFAULT_TREND_STATS } from "../plan/options.ts";
import type { K6Check, K6Group, K6Metric, K6Summary } from "./summary-data.ts";

const UNITS: Readonly<Record<string, readonly [symbol: string, ms: number]>> = {
  s: ["s", 1000],
  ms: ["ms", 1],
  us: ["µs", 0.001],
};

/** The machine-readable summary omits these metrics. `checks` has its own section, and k6 does not have the others. */
const UNLISTED = ["checks", "http_req_latency", "pacing_error"];
/** It lists these only if they have a threshold, and so the timings in the compact mode. */
const NEEDS_THRESHOLD = /^group_duration$|\{/;
const TIMINGS = /^http_req_(blocked|connecting|tls_handshaking|sending|waiting|receiving)$/;

/** Returns a formatter for trends in the text summary, or undefined if the script's options do not customize it. */
export function trendCellsOf({
  summaryTrendStats,
  summaryTimeUnit,
}: Readonly<Record<string, unknown>>): ((selector: string, trend: Trend) => string[]) | undefined {
  const unit = UNITS[String(summaryTimeUnit)];
  if (summaryTrendStats === undefined && unit === undefined) return undefined;
  return (selector, trend) => {
    const isTime = isTrendOfTimes(selector, trend);
    const timeText = (ms: number): string => (unit ? `${(ms / unit[1]).toFixed(2)}${unit[0]}` : duration(ms));
    return ((summaryTrendStats ?? DEFAULT_TREND_STATS) as (keyof Trend)[]).map((name) => {
      const value = trend[name];
      return `${name}=${name === "count" ? value : isTime ? timeText(value) : trim(value)}`;
    });
  };
}

/** Returns the data of `--new-machine-readable-summary`, in version 1.0.0 of k6's schema. */
export function machineReadable(
  { metrics, root_group, state }: K6Summary,
  script: string,
  version: string,
  isCompact: boolean,
): object {
  const isListed = (name: string, { thresholds }: K6Metric): boolean =>
    !UNLISTED.includes(name) &&
    (thresholds !== undefined || !(NEEDS_THRESHOLD.test(name) || (isCompact && TIMINGS.test(name))));
  const checks = checksIn(root_group);
  const { passes = 0, fails = 0 } = metrics["checks"]?.values ?? {};
  const total = passes + fails;
  const share = (name: string, count: number): object =>
    metricOf(name, { type: "rate", contains: "default", values: { passes: count, fails: total - count } });
  const ofChecks = [
    metricOf("checks_total", { type: "counter", contains: "default", values: { count: total } }),
    share("checks_failed", fails),
    share("checks_succeeded", passes),
  ];
  return {
    config: { duration: state.testRunDurationMs / 1000, execution: "local", script },
    metadata: { generated_at: new Date().toISOString(), k6_version: version },
    results: {
      checks: {
        metrics: total === 0 ? [] : ofChecks,
        results: checks.map((check) => ({ fails: check.fails, name: check.name, passes: check.passes })),
      },
      metrics: Object.entries(metrics).flatMap(([name, one]) => (isListed(name, one) ? metricOf(name, one) : [])),
    },
    version: "1.0.0",
  };
}

function checksIn({ checks, groups }: K6Group): K6Check[] {
  return [...checks, ...groups.flatMap(checksIn)];
}

function metricOf(name: string, { type, contains, values }: K6Metric): object {
  const { count, value, passes = 0, fails = 0, avg = null, max = null, med = null, min = null } = values;
  const total = passes + fails;
  const byType = {
    counter: { count },
    gauge: { max, min, value },
    rate: { matches: passes, rate: total === 0 ? 0 : passes / total, total },
    trend: { avg, max, med, min, p90: values["p(90)"] ?? null, p95: values["p(95)"] ?? null },
  };
  return { contains, name, type, values: byType[type] };
}
