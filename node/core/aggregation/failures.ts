// Builds the summary's list of failures and its counts of failed captures from the failure series.

import { mergeValues } from "../../metrics/series/merge.ts";
import {
  type Failures,
  FLOW_ITERATIONS,
  type IterationFailure,
  OTHER,
  type SeriesKey,
} from "../../metrics/series/series.ts";
import type { Failure, Summary } from "../summary-type.ts";
import type { EvidenceOf } from "./examples.ts";
import type { Merged } from "./merge-reports.ts";
import { compareText, tagOf } from "./series-table.ts";
import { addCount, sum } from "./sums.ts";

/** A summary lists this many failures and sums up the rest, because each listed one makes every live update larger. */
export const MAX_FAILURES = 100;

/** Returns the most frequent failures, followed by the sum of the rest for each kind. */
export function failuresOf(merged: Merged, evidenceOf?: EvidenceOf): Failure[] {
  const all = byCause(merged).sort(byFrequency);
  const rest = new Map<string, number>();
  for (const { kind, count } of all.slice(MAX_FAILURES)) addCount(rest, kind, count);
  const sums = [...rest].map(([kind, count]) => ({ name: OTHER, status: 0, kind, reason: OTHER, count }));
  const listed = all.slice(0, MAX_FAILURES).map(({ value, scenarios, ...failure }): Failure => ({
    ...failure,
    ...(value.sample !== "" && { sample: value.sample }),
    ...(value.traceId !== undefined && { traceId: value.traceId }),
    ...evidenceOf?.(failure.name, scenarios, value),
  }));
  return [...listed, ...sums.sort(byFrequency)];
}

/** Returns one failure for each step and cause. A script may use the same step name in several scenarios. */
function byCause({ readings }: Merged): (Failure & { value: Failures; scenarios: Set<string> })[] {
  const causeOf = (series: SeriesKey): string[] =>
    ["name", "status", "kind", "reason"].map((tag) => tagOf(series, tag));
  const counted = readings.failures.all.filter(({ value }) => value.count > 0);
  return Array.from(Map.groupBy(counted, (series) => JSON.stringify(causeOf(series))).values(), (same) => {
    const [name = "", status, kind = "", reason = ""] = causeOf(same[0]!);
    const value = same.map((series) => series.value).reduce((a, b) => mergeValues(a, b));
    const scenarios = new Set(same.map((series) => tagOf(series, "scenario")));
    return { name, status: Number(status) || 0, kind, reason, count: value.count, value, scenarios };
  });
}

function byFrequency(a: Failure, b: Failure): number {
  return (
    b.count - a.count ||
    compareText(a.name, b.name) ||
    a.status - b.status ||
    compareText(a.kind, b.kind) ||
    compareText(a.reason, b.reason)
  );
}

/** Counts every capture that found nothing, including those that are too rare for the list of failures. */
export function failedCapturesOf({ readings }: Merged): Pick<Summary, "failedCaptures"> {
  const counts = new Map<string, number>();
  for (const series of readings.failures.select({ kind: "missing_capture" })) {
    if (series.value.count > 0)
      addCount(counts, `${tagOf(series, "name")}: ${tagOf(series, "reason")}`, series.value.count);
  }
  return counts.size === 0 ? {} : { failedCaptures: Object.fromEntries(counts) };
}

export function failedIterationsOf({ readings }: Merged): Pick<Summary, "failedIterations"> {
  const of = (kind: IterationFailure): number =>
    sum(readings.failures.select({ kind }).map(({ value }) => value.count));
  const counts = { exception: of("exception"), failed: of("iteration_failed"), dataExhausted: of("data_exhausted") };
  return sum(Object.values(counts)) === 0 ? {} : { failedIterations: counts };
}

/** Includes the warm-up, as a scenario's counts of iterations do. */
export function exceptionsIn({ wholeReadings }: Merged, scenario: string): number {
  const thrown = wholeReadings().failures.select({ kind: "exception", scenario });
  return sum(thrown.map(({ value }) => value.count));
}

export function throwingFlowsOf({ readings }: Merged): Pick<Summary, "throwingFlows"> {
  const names = [...readings.tableOf(FLOW_ITERATIONS).by("flow")]
    .filter(([, all]) => all.every((series) => tagOf(series, "thrown") === "true"))
    .map(([name]) => name);
  return names.length === 0 ? {} : { throwingFlows: names.sort(compareText).slice(0, MAX_FAILURES) };
}

export function markedFailedOf({ readings }: Merged): Pick<Summary, "markedFailed"> {
  const first = readings.failures.select({ kind: "test_fail" }).find(({ value }) => value.count > 0);
  return first === undefined ? {} : { markedFailed: { reason: tagOf(first, "reason") } };
}
