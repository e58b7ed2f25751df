// Judges the failures and checks that no threshold of the test selects.
//
// A test with a limit on p(95) alone would pass against a target that answers only 503, and quickly. So failed requests,
// failed calls and checks each have a default threshold. A test's own threshold replaces it only for what it selects,
// because a limit on the checkout's failures says nothing about those of the login.

import { NO_RESPONSE } from "../../metrics/results.ts";
import { CHECKS, type Rate } from "../../metrics/series/series.ts";
import type { Threshold } from "../../plan/types.ts";
import type { Summary, ThresholdResult } from "../summary-type.ts";
import { countOf, type Readings, type RequestSeries } from "./readings.ts";
import { tagOf } from "./series-table.ts";
import { sum } from "./sums.ts";
import { alwaysHolds, selectorOf } from "./thresholds.ts";

/** A higher value would let a run pass with more failed requests or checks. The manual and the changelog name it. */
const MAX_FAILED_FRACTION = 0.01;

const FAILURE_RATES = ["http_req_failed", "call_failed"];

const selectsOutcome = ({ tags }: Threshold): boolean => "status" in tags || "expected_response" in tags;

/**
 * A limit on the count of one status, such as `http_reqs{status:429}`, shows that the test expects those responses.
 * `count>=0` does not, because scripts use it to get a row in the summary.
 */
function countsResponses(threshold: Threshold): boolean {
  return threshold.metric === "http_reqs" && selectsOutcome(threshold) && !alwaysHolds(threshold);
}

/** Returns the results of the default thresholds that have something to judge. A threshold that only warns replaces none. */
export function defaultThresholdsOf(thresholds: readonly Threshold[], readings: Readings): ThresholdResult[] {
  const own = thresholds.filter(({ level }) => level !== "warn");
  const failures = FAILURE_RATES.filter((metric) => metric !== "call_failed" || readings.isOfCalls(metric)).flatMap(
    (metric) => {
      const limits = own.filter((one) => one.metric === metric || countsResponses(one));
      const outside = (some: readonly Threshold[]): RequestSeries =>
        unselected(readings.requestsOf(metric, {}), some, (one) => readings.requestsOf(metric, one.tags));
      const hits = countOf(outside(limits), "failed");
      // The successes that are selected by their status still count, or one failure would be 100 % of the rest.
      const withAnyOutcome = outside(limits.filter((one) => !selectsOutcome(one)));
      const total = hits + countOf(withAnyOutcome, "judged") - countOf(withAnyOutcome, "failed");
      const value = fractionOf({ hits, total }, ofZones(limits, readings));
      return resultOf(metric, `rate<${MAX_FAILED_FRACTION}`, value, value < MAX_FAILED_FRACTION);
    },
  );
  const limits = own.filter(({ metric }) => metric === CHECKS);
  const table = readings.tableOf(CHECKS);
  const others = unselected(table.all, limits, ({ tags }) => table.select(tags));
  const value = fractionOf(totalOf(others.map((series) => series.value as Rate)), ofZones(limits, readings));
  const bound = 1 - MAX_FAILED_FRACTION;
  return [...failures, ...resultOf(CHECKS, `rate>${bound}`, value, value > bound), ...ofDocuments(own, readings)];
}

/** Only a browser's documents are judged, because a healthy page often lacks an icon or an image. */
function ofDocuments(own: readonly Threshold[], readings: Readings): ThresholdResult[] {
  const [metric, tags] = ["browser_http_req_failed", { resource_type: "Document" }];
  const table = readings.tableOf(metric);
  const others = unselected(
    table.select(tags),
    own.filter((one) => one.metric === metric),
    (one) => table.select(one.tags),
  );
  const { hits, total } = totalOf(others.map((series) => series.value as Rate));
  const value = hits / total;
  return resultOf(
    `${metric}{resource_type:Document}`,
    `rate<${MAX_FAILED_FRACTION}`,
    value,
    value < MAX_FAILED_FRACTION,
  );
}

/** Counts the failed requests that lie outside every threshold on failures. */
export function unjudgedOf(thresholds: readonly Threshold[], readings: Readings): Pick<Summary, "unjudged"> {
  const limits = thresholds.filter(({ metric, level }) => level !== "warn" && FAILURE_RATES.includes(metric));
  if (limits.length === 0) return {};
  const others = unselected(readings.requests.all, limits, ({ metric, tags }) => readings.requestsOf(metric, tags));
  const { hits: failedInZones } = ofZones(limits, readings);
  const failed = Math.max(0, countOf(others, "failed") - failedInZones);
  // Failures lack the tags that thresholds select by. So those without a response are told by their missing status.
  const hasNoStatus = (series: RequestSeries[number]): boolean => !(Number(tagOf(series, "status")) > 0);
  const unreached = readings.failures.all.filter((series) => NO_RESPONSE.has(tagOf(series, "kind")));
  // As in k6, a script's request without a response callback has not failed, whatever became of it.
  const lacking = sum(others.filter(hasNoStatus).map(({ count, judged, failed }) => count - judged + failed));
  const withoutResponse = Math.min(
    Math.max(0, lacking - failedInZones),
    sum(unreached.map(({ value }) => value.count)),
  );
  return { unjudged: { failed, withoutResponse } };
}

type Counts = Pick<Rate, "hits" | "total">;

function unselected<S>(all: readonly S[], limits: readonly Threshold[], select: (one: Threshold) => readonly S[]): S[] {
  const selected = new Set(limits.flatMap(select));
  return all.filter((series) => !selected.has(series));
}

/** A zone's results are not told apart by tags, so what a threshold on a zone has judged is taken off the others. */
function ofZones(limits: readonly Threshold[], readings: Readings): Counts {
  const bySelector = new Map(limits.filter(({ tags }) => "zone" in tags).map((one) => [selectorOf(one), one]));
  const found = [...bySelector.values()].map(({ metric, tags }) => readings.ofZone(metric, tags));
  return totalOf(found.filter((reading) => reading?.type === "rate"));
}

function totalOf(rates: readonly Counts[]): Counts {
  return { hits: sum(rates.map(({ hits }) => hits)), total: sum(rates.map(({ total }) => total)) };
}

/** Returns NaN if nothing is left to judge. */
function fractionOf(all: Counts, judged: Counts): number {
  const total = all.total - judged.total;
  return total > 0 ? Math.min(1, Math.max(0, all.hits - judged.hits) / total) : Number.NaN;
}

function resultOf(metric: string, expression: string, value: number, ok: boolean): ThresholdResult[] {
  return Number.isNaN(value) ? [] : [{ metric, expression, ok, value, default: true }];
}
