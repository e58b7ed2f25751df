// Builds the sections of the summary that are computed from series: requests, metrics, checks and overflow.

import { PHASES } from "../../metrics/results.ts";
import { ENDPOINT, valueOf } from "../../metrics/series/endpoints.ts";
import { MENDED_READINGS } from "../../metrics/series/observed.ts";
import {
  CHECKS,
  type Counter,
  GROUP_DURATION,
  OTHER,
  PACKAGE_SOCKETS,
  QUERIED_AT,
  type Rate,
  SCRAPES,
  SHARED_PACKAGES,
  UNCOUNTED_WRITES,
} from "../../metrics/series/series.ts";
import { EMPTY_SKETCH, quantile, sketchCount, type SketchData } from "../../metrics/sketch.ts";
import { customMetricsOf, k6OptionsOf, timeMetricsOf } from "../../plan/script-settings.ts";
import { subMetricsOf } from "../../plan/sub-metrics.ts";
import { queriedMetricsOf } from "../../plan/syntax/observe.ts";
import { CALL_METRICS, GRPC_METRICS, WS_METRICS } from "../../plan/syntax/thresholds.ts";
import type { Plan } from "../../plan/types.ts";
import type { Metric, Summary, Trend } from "../summary-type.ts";
import type { RateSeconds } from "./counted-time.ts";
import { histogramOf } from "./histograms.ts";
import type { Merged } from "./merge-reports.ts";
import {
  countOf,
  isMeasuredCall,
  isUntimed,
  type Quantile,
  type Reading,
  responseTimesOf,
  sketchOf,
} from "./readings.ts";
import { compareText, type SeriesOf, tagOf } from "./series-table.ts";
import { sum } from "./sums.ts";
import { selectorOf } from "./thresholds.ts";

/** Every summary lists these trends. */
const BUILT_IN_TRENDS = [
  "http_req_duration",
  "http_req_latency",
  ...PHASES.map((phase) => `http_req_${phase}`),
  "http_req_waiting",
  "iteration_duration",
  "pacing_error",
];

const REQUEST_DURATIONS = ["http_req_duration", "call_duration", "grpc_req_duration"];

/** The summary of a script also lists these metrics of k6, if they have data. */
const K6_METRICS = [
  "http_reqs",
  "http_req_failed",
  "grpc_req_duration",
  "iterations",
  "dropped_iterations",
  "checks",
  "data_sent",
  "data_received",
];

/** These metrics are declared for every script, and like k6 the summary lists them only if they have data. */
const LISTED_WITH_DATA = new Set([
  ...K6_METRICS,
  GROUP_DURATION,
  "vus",
  ...Object.keys({ ...WS_METRICS, ...GRPC_METRICS }),
  "ws_ping",
]);

/** The values shown for a metric without data, by type. Gauges use `UNSET_GAUGE` instead. */
const EMPTY: Readonly<Partial<Record<Reading["type"], Reading>>> = {
  counter: { type: "counter", sum: 0 },
  rate: { type: "rate", hits: 0, total: 0 },
  trend: { type: "trend", sketch: EMPTY_SKETCH },
};

/** A script that puts an id into the names of its groups would otherwise double the size of the summary. */
const MAX_TIMED_GROUPS = 200;

const UNSET_GAUGE: Metric = { type: "gauge", value: 0, min: 0, max: 0, noData: true };

/** Maps a summary's `requests` to its duration histogram. Exporters need that, but it must stay out of the JSON. */
const DURATIONS = new WeakMap<object, () => SketchData>();

export function requestsOf({ readings }: Merged, seconds: number): Summary["requests"] {
  const { all } = readings.requests;
  const total = countOf(all, "count");
  const requests = {
    total,
    failed: countOf(all, "failed"),
    unanswered: countOf(all, "unanswered"),
    rate: seconds === 0 ? 0 : round(total / seconds),
    bytesSent: countOf(all, "bytesSent"),
    bytesReceived: countOf(all, "bytesReceived"),
  };
  DURATIONS.set(requests, () => sketchOf(all, "duration"));
  return requests;
}

export function distributionOf({ readings }: Merged): Pick<Summary, "distribution" | "responseTimes"> {
  const sketch = responseTimesOf(readings.requests.all, "duration");
  const duration = trendOf(sketch);
  const ofHttp = readings.requestsOf("http_req_duration", {});
  return {
    ...(duration.count > 0 && { distribution: { duration, histogram: histogramOf(sketch) } }),
    ...(ofHttp.some(isUntimed) && { responseTimes: trendOf(responseTimesOf(ofHttp, "duration")) }),
  };
}

export function packagesOf({ readings }: Merged): Pick<Summary, "packages"> {
  const calls = readings.requests.all.filter(isMeasuredCall);
  const connections = (readings.read(PACKAGE_SOCKETS) as Counter | null)?.sum ?? 0;
  const uncounted = [...readings.tableOf(UNCOUNTED_WRITES).by("origin").keys()].sort();
  const shared = [...readings.tableOf(SHARED_PACKAGES).by("reason")].flatMap(([reason, all]) =>
    [...new Set(all.map((series) => valueOf(series, "package")!))].sort().map((name) => ({ name, reason })),
  );
  if (connections === 0 && shared.length === 0 && !readings.steps.all.some(isMeasuredCall)) return {};
  const counts = { connections, calls: countOf(calls, "count"), failedCalls: countOf(calls, "failed") };
  return { packages: { ...counts, ...(uncounted.length > 0 && { uncounted }), ...(shared.length > 0 && { shared }) } };
}

/** Returns the duration histogram for an object that `requestsOf` returned, or undefined for a copy of that object. */
export function durationsOf(requests: Summary["requests"]): SketchData | undefined {
  return DURATIONS.get(requests)?.();
}

/** Returns the built-in trends, then the custom metrics, and then a sub-metric for each threshold that has tags. */
export function metricsOf({ readings }: Merged, plan: Plan, secondsOf: RateSeconds): Summary["metrics"] {
  const [{ countsAsK6 }, thresholds] = [plan, subMetricsOf(plan)];
  const isListed = (metric: string): boolean => {
    if (!LISTED_WITH_DATA.has(metric) || thresholds.some((one) => one.metric === metric)) return true;
    const reading = readings.read(metric);
    return reading !== null && (metric !== "dropped_iterations" || (reading as Counter).sum > 0);
  };
  const stats = percentilesOf(k6OptionsOf(plan)["summaryTrendStats"]);
  const isWanted = (metric: string): boolean =>
    readings.steps.all.some(isMeasuredCall) || thresholds.some((one) => one.metric === metric);
  const ofCalls = [...CALL_METRICS.keys()].filter((metric) => readings.isOfCalls(metric) && isWanted(metric));
  const names = [...BUILT_IN_TRENDS, ...(countsAsK6 ? K6_METRICS : []), ...ofCalls, ...readings.customMetrics()];
  const listed = names.filter(isListed);
  // Failures are often much faster or slower than the real answers. k6 has this row for HTTP even without any.
  const showsSuccessful = (metric: string): boolean =>
    (countsAsK6 && metric === "http_req_duration") ||
    (listed.includes(metric) && countOf(readings.requestsOf(metric, {}), "failed") > 0);
  const selectors = [
    ...listed.map((metric) => ({ metric, tags: {} })),
    ...REQUEST_DURATIONS.filter(showsSuccessful).map((metric) => ({ metric, tags: { expected_response: "true" } })),
    ...thresholds.filter(({ tags }) => Object.keys(tags).length > 0),
  ];
  return Object.fromEntries(
    selectors.flatMap((selector): [string, Metric][] => {
      const type = readings.typeOf(selector.metric);
      const source = readings.sourceOf(selector.metric, selector.tags);
      const recorded = readings.read(source, selector.tags);
      if (recorded === null && customMetricsOf(plan)[selector.metric] === "counter")
        return [[selectorOf(selector), { type: "counter", count: 0, rate: 0, noData: true }]];
      const reading = recorded ?? (type && EMPTY[type]);
      const queried = queriedMetricsOf(plan).includes(selector.metric) && ({ isQueried: true } as const);
      if (reading === undefined && type === "gauge") return [[selectorOf(selector), { ...UNSET_GAUGE, ...queried }]];
      if (reading === undefined) return [];
      const unit = type !== "rate" && timeMetricsOf(plan).includes(selector.metric) && ({ isTime: true } as const);
      const metric = metricOf(readings.quantileFor(source), reading, secondsOf(selector.tags), stats);
      return [[selectorOf(selector), { ...metric, ...queried, ...unit }]];
    }),
  );
}

/** Returns the entries of k6's option `summaryTrendStats` that are percentiles, each with its quantile. */
function percentilesOf(stats: unknown): [name: string, q: number][] {
  return (Array.isArray(stats) ? stats : []).flatMap((stat) => {
    const percent = Number(/^p\(([\d.]+)\)$/.exec(String(stat))?.[1]);
    return percent <= 100 ? [[String(stat), percent / 100] as [string, number]] : [];
  });
}

function metricOf(quantileOf: Quantile, reading: Reading, seconds: number, stats: readonly [string, number][]): Metric {
  switch (reading.type) {
    case "counter":
      return { type: "counter", count: round(reading.sum), rate: seconds === 0 ? 0 : round(reading.sum / seconds) };
    case "gauge":
      return { type: "gauge", value: reading.value, min: reading.min, max: reading.max };
    case "rate": {
      const { hits, total } = reading;
      return { type: "rate", rate: total === 0 ? 0 : round(hits / total), passes: hits, fails: total - hits };
    }
    case "trend": {
      const more = Object.fromEntries(stats.map(([name, q]) => [name, round(quantileOf(reading.sketch, q))]));
      return { type: "trend", ...trendOf(reading.sketch, quantileOf), ...more };
    }
  }
}

export function checksOf({ planned, readings }: Merged): Summary["checks"] {
  const byName = readings.tableOf(CHECKS).by("check");
  const written = planned.flatMap(({ step }) => step.checks.map(({ name }) => name));
  return Object.fromEntries(
    namesOf(written, byName.keys()).map((name) => [name, passesAndFails(byName.get(name) ?? [])]),
  );
}

function passesAndFails(checks: readonly SeriesOf<Reading>[]): { passes: number; fails: number } {
  const rates = checks.map(({ value }) => value as Rate);
  const passes = sum(rates.map(({ hits }) => hits));
  return { passes, fails: sum(rates.map(({ total }) => total)) - passes };
}

export function checksByGroupOf({ readings }: Merged): Pick<Summary, "checksByGroup"> {
  const groups = readings.tableOf(CHECKS).by("group");
  if (![...groups.keys()].some((group) => group !== "")) return {};
  const checksByGroup = [...groups].flatMap(([group, all]) =>
    [...Map.groupBy(all, (series) => tagOf(series, "check"))].map(([name, series]) => ({
      group,
      name,
      ...passesAndFails(series),
    })),
  );
  return { checksByGroup: checksByGroup.sort((a, b) => compareText(a.group, b.group) || compareText(a.name, b.name)) };
}

export function groupsOf({ readings }: Merged): Pick<Summary, "groups" | "groupDurations"> {
  const groups = [...readings.tableOf(GROUP_DURATION).by("group").keys()].filter((group) => group !== "").sort();
  const durations = groups.slice(0, MAX_TIMED_GROUPS).flatMap((group) => {
    const reading = readings.read(GROUP_DURATION, { group });
    return reading?.type === "trend" ? [[group, trendOf(reading.sketch, readings.quantileFor(GROUP_DURATION))]] : [];
  });
  return groups.length === 0 ? {} : { groups, groupDurations: Object.fromEntries(durations) };
}

export function observedOf({ readings }: Merged, { observe }: Plan): Pick<Summary, "observed"> {
  if (observe === undefined) return {};
  const { all } = readings.tableOf(SCRAPES);
  const failed = all.filter((series) => tagOf(series, "error") !== "");
  const total = (list: typeof all): number => sum(list.map(({ value }) => (value as Counter).sum));
  const stillFailed = Math.max(0, total(failed) - total(readings.tableOf(MENDED_READINGS).all));
  const error = stillFailed === 0 ? {} : { error: tagOf(failed[0]!, "error") };
  const times = readings.read(QUERIED_AT);
  const queried = times?.type === "gauge" && { queriedSeconds: round(times.max) };
  return { observed: { scrapes: total(all), failed: stillFailed, ...error, ...queried } };
}

/** Returns the planned names in plan order, followed by the other recorded names in alphabetical order. */
export function namesOf(planned: Iterable<string>, recorded: Iterable<string>): string[] {
  const names = new Set(planned);
  return [...names, ...[...recorded].filter((name) => !names.has(name)).sort()];
}

/**
 * If there were too many series, returns the tag that most likely caused that. Several tags of an excess series may
 * be replaced by `OTHER` together, so this picks the replaced tag with the most distinct values. Failure reasons are
 * never picked, because they have a separate limit and the user cannot change them.
 */
export function overflowOf({ readings }: Merged): Pick<Summary, "overflow"> {
  const tables = [readings.steps, ...[CHECKS, ...readings.customMetrics()].map((one) => readings.tableOf(one))];
  const values = new Map<string, Set<string>>();
  for (const { all } of tables)
    for (const { tags } of all)
      for (const { name, value, isReserved } of tags)
        if (!isReserved && name !== ENDPOINT) values.set(name, (values.get(name) ?? new Set<string>()).add(value));
  const [blamed] = [...values]
    .filter(([, seen]) => seen.has(OTHER))
    .sort(([a, left], [b, right]) => right.size - left.size || compareText(a, b));
  return blamed === undefined ? {} : { overflow: { tag: blamed[0] } };
}

export function trendOf(sketch: SketchData, quantileOf: Quantile = quantile): Trend {
  const count = sketchCount(sketch);
  const at = (q: number): number => round(quantileOf(sketch, q, count));
  return {
    count,
    avg: count === 0 ? 0 : round(sketch.sum / count),
    min: count === 0 ? 0 : round(sketch.min),
    med: at(0.5),
    max: count === 0 ? 0 : round(sketch.max),
    "p(90)": at(0.9),
    "p(95)": at(0.95),
    "p(99)": at(0.99),
    "p(99.9)": at(0.999),
  };
}

/**
 * Rounds to six decimals (a nanosecond, for milliseconds), which keeps values like 0.30000000000000004 out of reports.
 * A value that is too large to have decimals stays as it is, because scaling it could give Infinity.
 */
export function round(value: number): number {
  return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value : Math.round(value * 1e6) / 1e6;
}
