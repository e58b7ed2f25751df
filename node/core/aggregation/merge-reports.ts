// Merges all agents' reports on a run by adding up totals and series intervals. Percentiles come from merged
// histograms.

import { emptyTotals, intervalsOf, mergeIntervals, mergeTotals, NO_TOTALS } from "../../metrics/merge.ts";
import {
  DROP_REASONS,
  ERROR_KINDS,
  type Interval,
  type Refusal,
  type ScenarioTotals,
  type Snapshot,
  type Totals,
  type Unready,
} from "../../metrics/results.ts";
import { isOfRenewal, withRenewalsIncluded } from "../../metrics/series/renewals.ts";
import type { Series } from "../../metrics/series/series.ts";
import { isOfWarmUp, withWarmUpIncluded } from "../../metrics/series/warm-up.ts";
import { bucketOf } from "../../metrics/sketch.ts";
import { type PlannedRequest, requestsOf, type Tags } from "../../plan/requests.ts";
import { peakRateOf } from "../../plan/schedule/scaling.ts";
import { customMetricsOf, k6OptionsOf } from "../../plan/script-settings.ts";
import { queriedMetricsOf } from "../../plan/syntax/observe.ts";
import { type DeclaredMetrics, LLM_METRICS, OBSERVED_METRICS, SCRIPT_METRICS } from "../../plan/syntax/thresholds.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
import { assert } from "../assert.ts";
import type { MemberId, StopReason } from "../records.ts";
import { type Delivery, deliveryOf } from "./delivery.ts";
import { withUnansweredStreamsFailed } from "./model-streams.ts";
import { countOf, Readings, scenarioSeries } from "./readings.ts";
import { addCount, sum } from "./sums.ts";
import { vuSeries } from "./vu-gauges.ts";
import { intervalsAfterWarmUp, totalsAfterWarmUp } from "./warm-up.ts";

export interface NamedScenario {
  readonly scenario: Scenario;
  readonly totals: ScenarioTotals;
  /** The same without the warm-up. */
  readonly measured: ScenarioTotals;
}

/** Reports that were already summed by the agents that forwarded them. */
export interface AddedUp {
  readonly totals: Totals;
  readonly intervals: readonly Interval[];
  /** `reported` holds the members whose reports are in the sums, and `done` those that have finished the run. */
  readonly reported: ReadonlySet<MemberId>;
  readonly done: ReadonlySet<MemberId>;
  /** The swarm time of the newest report in the sums. */
  readonly atMs: number;
  /** The members that are known to be alive. The summary waits for their final reports. */
  readonly living?: ReadonlySet<MemberId>;
  /** The latest time during which this agent was kept from running, and so could receive no report. */
  readonly stall?: { readonly fromMs: number; readonly untilMs: number } | undefined;
  /** The cursor of a client that has the earlier points of the time series. */
  readonly seriesAfter?: string | undefined;
}

export const NOTHING_ADDED_UP: AddedUp = {
  totals: NO_TOTALS,
  intervals: [],
  reported: new Set(),
  done: new Set(),
  atMs: 0,
};

/** This holds the whole swarm's results for a run. */
export interface Merged {
  readonly scenarios: readonly NamedScenario[];
  /** The request steps in the plan. The recorded series may contain other step names too. */
  readonly planned: readonly PlannedRequest[];
  /** The series without the warm-up. */
  readonly readings: Readings;
  /** The series with the warm-up. In a run without one, these are the `readings`. */
  wholeReadings(): Readings;
  /** The series for a threshold with these tags. A failed renewal is repeated, so it counts only where it is selected. */
  readingsFor(tags: Tags): Readings;
  /** `status` counts the responses by status code, and `errors` counts the errors by kind. */
  readonly status: ReadonlyMap<number, number>;
  readonly errors: ReadonlyMap<string, number>;
  readonly refusals: readonly Refusal[];
  readonly unready: readonly Unready[];
  readonly shortOfCpu: readonly MemberId[];
  readonly loads: NonNullable<Totals["loads"]>;
  readonly intervals: readonly Interval[];
  readonly recent: readonly Interval[];
  readonly delivery: Delivery["rows"] | null;
}

/** These tags do not say which steps a threshold means, so they select no renewal. */
const OF_ANY_STEP: ReadonlySet<string> = new Set([
  "status",
  "expected_response",
  "error_code",
  "method",
  "protocol",
  "proto",
  "zone",
]);

/** Merges single snapshots into the already summed reports in `rest`. No member may be in both. */
export function merge(
  plan: Plan,
  snapshots: readonly Snapshot[],
  rest = NOTHING_ADDED_UP,
  stopReason: StopReason | null = null,
): Merged {
  const counted = new Set([...rest.reported, ...snapshots.map(({ member }) => member)]);
  assert(counted.size === rest.reported.size + snapshots.length, "no member counts twice in a merge");
  const isStopped = stopReason === "stopped" || stopReason === "aborted";
  const totals = snapshots.reduce((all, snapshot) => mergeTotals(all, snapshot.totals), rest.totals);
  const [nothing] = emptyTotals(1).scenarios;
  const { warmUpMs } = plan;
  const marked = withUnansweredStreamsFailed(totals.series ?? []);
  const isRenewed = plan.renewEveryMs !== undefined;
  const recorded = isRenewed ? withRenewalsIncluded(marked) : marked;
  const measuredOf = warmUpMs === undefined ? null : totalsAfterWarmUp(recorded);
  const scenarios = plan.scenarios.map((scenario, i) => {
    const own = totals.scenarios[i] ?? nothing!;
    const whole = counted.size > 1 ? withDropCauses(plan, scenario, own) : own;
    return { scenario, totals: whole, measured: measuredOf?.(own, i) ?? whole };
  });
  const planned = requestsOf(plan);
  const intervals = snapshots.reduce((all, { points }) => mergeIntervals(all, intervalsOf(points)), rest.intervals);
  const isComplete = rest.done.size === rest.reported.size && snapshots.every(({ done }) => done);
  const delivery = deliveryOf(planned, recorded, isComplete);
  const readingsOf = (series: readonly Series[], part: "totals" | "measured", during: readonly Interval[]): Readings =>
    new Readings(
      [
        ...(plan.countsAsK6 ? vuSeries(plan, during) : []),
        ...scenarios.flatMap((one) => scenarioSeries(plan, one.scenario, one[part], isStopped, series)),
        ...series,
        ...(delivery?.series ?? []),
      ],
      declaredBy(plan),
      plan.tagsTrafficByIteration,
    );
  const measured = warmUpMs === undefined ? recorded : recorded.filter((one) => !isOfWarmUp(one));
  const readings = readingsOf(measured, "measured", intervalsAfterWarmUp(plan, intervals));
  let whole = warmUpMs === undefined ? readings : undefined;
  let ofLoad = recorded === marked ? readings : undefined;
  const isOfLoad = (one: Series): boolean => !isOfRenewal(one) && !isOfWarmUp(one);
  return {
    readingsFor: (tags) =>
      Object.keys(tags).every((name) => OF_ANY_STEP.has(name))
        ? (ofLoad ??= readingsOf(marked.filter(isOfLoad), "measured", intervalsAfterWarmUp(plan, intervals)))
        : readings,
    scenarios,
    planned,
    readings,
    wholeReadings: () => (whole ??= readingsOf(withWarmUpIncluded(recorded), "totals", intervals)),
    status: statusOf(readings),
    errors: errorsOf(readings),
    refusals: totals.refusals ?? [],
    unready: totals.unready ?? [],
    shortOfCpu: totals.shortOfCpu ?? [],
    loads: totals.loads ?? [],
    recent: totals.recent ?? [],
    delivery: delivery?.rows ?? null,
    intervals,
  };
}

/** A swarm whose VUs are too few may send this part of what one k6 would, because passing an arrival takes time. */
const MIN_PART_OF_K6 = 0.95;

/**
 * Counts a script's drops as `vus_elsewhere` as far as its slow iterations cannot explain them. A single agent has too
 * few samples for that in a short run.
 */
function withDropCauses(plan: Plan, { executor }: Scenario, totals: ScenarioTotals): ScenarioTotals {
  if (!("curve" in executor) || executor.preAllocatedVUs === undefined || executor.maxVUs === null) return totals;
  // In these cases VUs were busy for longer than the recorded durations say.
  if (totals.completed < Math.max(1, totals.started) || k6OptionsOf(plan)["minIterationDuration"]) return totals;
  const dropped = totals.dropped[DROP_REASONS.indexOf("max_vus")] ?? 0;
  // A VU misses one of its turns for each whole `turnMs` that an iteration lasts.
  const turnMs = (1000 * executor.maxVUs) / peakRateOf(executor.curve);
  const { index, count } = totals.iterationDuration;
  // An iteration that started late has kept its VU from other arrivals since it was due.
  const max = totals.iterationDuration.max + (totals.madeUp ? totals.pacing.max : 0);
  const explained = sum(count.filter((_, i) => index[i]! >= bucketOf(turnMs))) * Math.floor(max / turnMs);
  // Of the arrivals that fall due during the longest iteration, one k6 starts at least one for each VU.
  const dueMeanwhile = Math.ceil((executor.maxVUs * max) / turnMs);
  const leastOfK6 = Math.floor((totals.started + dropped) * Math.min(1, executor.maxVUs / dueMeanwhile));
  const belowK6 = totals.started < MIN_PART_OF_K6 * leastOfK6 ? leastOfK6 - totals.started : 0;
  const excess = Math.max(belowK6, dropped - explained);
  const changes: Record<string, number> = { max_vus: -excess, vus_elsewhere: excess };
  return { ...totals, dropped: DROP_REASONS.map((reason, i) => (totals.dropped[i] ?? 0) + (changes[reason] ?? 0)) };
}

/** Returns the metrics that a plan has besides the built-in ones, whether or not they were recorded. */
function declaredBy(plan: Plan): DeclaredMetrics {
  return new Map([
    ...LLM_METRICS.entries().filter(([name]) => plan.thresholds.some(({ metric }) => metric === name)),
    ...requestsOf(plan).flatMap(({ step }) => Object.entries(step.records ?? {})),
    ...Object.entries(customMetricsOf(plan)),
    ...(plan.countsAsK6 ? SCRIPT_METRICS : []),
    ...(plan.observe?.url === undefined ? [] : OBSERVED_METRICS),
    ...queriedMetricsOf(plan).map((metric) => [metric, "gauge"] as const),
  ]);
}

function statusOf({ requests }: Readings): Map<number, number> {
  const counts = new Map<number, number>();
  for (const [status, series] of requests.by("status")) {
    const count = countOf(series, "count");
    if (Number(status) > 0 && count > 0) addCount(counts, Number(status), count);
  }
  return counts;
}

function errorsOf({ failures }: Readings): Map<string, number> {
  const countOfKind = (kind: string): number => sum(failures.select({ kind }).map(({ value }) => value.count));
  return new Map(ERROR_KINDS.map((kind) => [kind, countOfKind(kind)]));
}
