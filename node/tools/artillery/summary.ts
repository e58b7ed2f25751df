// Builds the part of the summary from which `loadswarm artillery` makes Artillery's report, and judges the file's conditions.

import type { Merged } from "../../core/aggregation/merge-reports.ts";
import { countOf, type Readings, type RequestSeries, sketchOf } from "../../core/aggregation/readings.ts";
import { tagOf } from "../../core/aggregation/series-table.ts";
import { sum } from "../../core/aggregation/sums.ts";
import type { ToolFields } from "../../core/aggregation/tools.ts";
import type { Summary, ThresholdResult } from "../../core/summary-type.ts";
import {
  ARTILLERY_ENDPOINT,
  ARTILLERY_NAME,
  ARTILLERY_SERIES,
  type ArtilleryTotals,
} from "../../metrics/series/artillery.ts";
import { type Counter, GROUP_DURATION, type Trend } from "../../metrics/series/series.ts";
import { TREND_BUCKET_OF_ONE } from "../../metrics/series/trend.ts";
import { PROMETHEUS_OFFSET, sketchCount, type SketchData } from "../../metrics/sketch.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import { mapOf } from "./plan/values.ts";
import { resultsOf } from "./runtime/conditions.ts";
import { periodOf } from "./runtime/period.ts";

/** A statistic of a histogram has no value without samples, whereas a counter that never counted is 0. */
const STATISTIC = /\.(?:p\d{2,3}|min|max|median|mean)$/;

/** Returns `{}` unless the run is of an Artillery file. */
export const artilleryOf: ToolFields = (merged, plan, ended) => {
  const fields = totalsIn(merged);
  const { conditions } = k6OptionsOf(plan);
  if (ended === null || !Array.isArray(conditions)) return fields;
  const { counters = {}, rates = {}, histograms = {} } = fields.artilleryAfterWarmUp ?? fields.artillery ?? {};
  const { dropped, lost } = ended.iterations;
  const all = { ...counters, "vusers.skipped": lost + sum(Object.values(dropped)) };
  // The plan comes from a user, so its conditions may have any form.
  const checks = conditions.map(mapOf).map(({ text, expression, isStrict }) => {
    return { text: String(text), expression: String(expression), isStrict: isStrict !== false };
  });
  const period = periodOf({ counters: all, rates, histograms }, 0, 1000 * ended.seconds);
  const thresholds = resultsOf(checks, period, (name) => (STATISTIC.test(name) ? undefined : 0)).map(
    ({ text, isMet, isStrict, lacksData }): ThresholdResult => ({
      metric: "ensure",
      expression: text,
      ok: isMet || lacksData,
      value: lacksData ? null : Number(isMet),
      isCondition: true,
      ...(!isStrict && { level: "warn" }),
    }),
  );
  return { ...fields, thresholds };
};

function totalsIn({ readings, wholeReadings }: Merged): Pick<Summary, "artillery" | "artilleryAfterWarmUp"> {
  const whole = wholeReadings();
  const isOfScript = whole.tableOf(ARTILLERY_SERIES.counter).all.length > 0;
  const taggedIn = ({ requests }: Readings) => requests.all.filter((row) => tagOf(row, ARTILLERY_ENDPOINT) !== "");
  if (!isOfScript && taggedIn(whole).length === 0) return {};
  const totalsOf = (part: Readings): ArtilleryTotals => (isOfScript ? ofScript(part) : ofPlan(part, taggedIn(part)));
  return { artillery: totalsOf(whole), ...(whole !== readings && { artilleryAfterWarmUp: totalsOf(readings) }) };
}

function ofScript(readings: Readings): ArtilleryTotals {
  const byName = <T>(metric: string, valueOf: (values: unknown[]) => T): Record<string, T> => {
    const groups = [...readings.tableOf(metric).by(ARTILLERY_NAME)].sort(([a], [b]) => (a < b ? -1 : 1));
    return Object.fromEntries(groups.map(([name, all]) => [name, valueOf(all.map(({ value }) => value))]));
  };
  const total = (values: unknown[]): number => sum((values as Counter[]).map((each) => each.sum));
  return {
    counters: byName(ARTILLERY_SERIES.counter, total),
    rates: byName(ARTILLERY_SERIES.rate, total),
    // These series have no tag other than the metric's name, so each histogram has exactly one series.
    histograms: byName(ARTILLERY_SERIES.histogram, ([only]) => (only as Trend).sketch),
  };
}

/** Returns the totals of a file run as a plan. `loadswarm artillery` later renames `endpoint.*` and `group.*`. */
function ofPlan(readings: Readings, tagged: RequestSeries): ArtilleryTotals {
  const requests = tagged.filter((row) => tagOf(row, "protocol") === "http");
  const responses = requests.filter((row) => tagOf(row, "status") !== "0");
  const counters = new Map<string, number>();
  const histograms = new Map<string, SketchData>();
  const each = (nameOf: (status: string, endpoint: string) => string): [string, RequestSeries][] =>
    [...Map.groupBy(responses, (row) => nameOf(tagOf(row, "status"), tagOf(row, ARTILLERY_ENDPOINT)))].sort(
      ([a], [b]) => (a < b ? -1 : 1),
    );
  if (requests.length > 0) counters.set("http.requests", countOf(requests, "count") + countOf(requests, "unanswered"));
  for (const [name, rows] of [
    ...each(() => "http.responses"),
    ...each((status) => `http.codes.${status}`),
    ...each((status, endpoint) => `endpoint.${endpoint}.codes.${status}`),
  ])
    counters.set(name, countOf(rows, "count"));
  if (responses.length > 0) {
    counters.set("http.downloaded_bytes", countOf(responses, "bytesReceived"));
    histograms.set("http.total", asTrend(sketchOf(responses, "duration")));
  }
  for (const [name, rows] of [
    ...each(() => "http.response_time"),
    ...each((status) => `http.response_time.${status[0]}xx`),
    ...each((_, endpoint) => `endpoint.response_time.${endpoint}`),
  ])
    histograms.set(name, asTrend(sketchOf(rows, "waiting")));
  for (const [group, all] of readings.tableOf(GROUP_DURATION).by("group"))
    counters.set(`group.${group}`, sum(all.map(({ value }) => sketchCount((value as Trend).sketch))));
  const users = readings.read("iteration_duration") as Trend | null;
  if (users !== null) histograms.set("vusers.session_length", asTrend(users.sketch));
  return { counters: Object.fromEntries(counters), rates: {}, histograms: Object.fromEntries(histograms) };
}

function asTrend(latency: SketchData): SketchData {
  return { ...latency, index: latency.index.map((bucket) => bucket + PROMETHEUS_OFFSET + TREND_BUCKET_OF_ONE) };
}
