// Merges all agents' reports on a run by adding up totals and series intervals. Percentiles come from merged
// histograms.

import { emptyTotals, intervalsOf, mergeIntervals, mergeTotals, NO_TOTALS } from "../../metrics/merge.ts";
import {
  ERROR_KINDS,
  type Interval,
  type Refusal,
  type ScenarioTotals,
  type Snapshot,
  type Totals,
  type Unready,
} from "../../metrics/results.ts";
import { type PlannedRequest, requestsOf } from "../../plan/requests.ts";
import { customMetricsOf } from "../../plan/script-settings.ts";
import { type DeclaredMetrics, OBSERVED_METRICS, SCRIPT_METRICS } from "../../plan/syntax/thresholds.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
import { assert } from "../assert.ts";
import type { MemberId, StopReason } from "../records.ts";
import { type Delivery, deliveryOf } from "./delivery.ts";
import { countOf, Readings, scenarioSeries } from "./readings.ts";
import { addCount, sum } from "./sums.ts";
import { vuSeries } from "./vu-gauges.ts";

export interface NamedScenario {
  readonly scenario: Scenario;
  readonly totals: ScenarioTotals;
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
  readonly readings: Readings;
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
  const scenarios = plan.scenarios.map((scenario, i) => ({ scenario, totals: totals.scenarios[i] ?? nothing! }));
  const planned = requestsOf(plan);
  const intervals = snapshots.reduce<readonly Interval[]>(
    (all, snapshot) => mergeIntervals(all, intervalsOf(snapshot.points)),
    rest.intervals,
  );
  const isComplete = rest.done.size === rest.reported.size && snapshots.every(({ done }) => done);
  const delivery = deliveryOf(planned, totals.series ?? [], isComplete);
  const readings = new Readings(
    [
      ...(plan.countsAsK6 ? vuSeries(plan, intervals) : []),
      ...scenarios.flatMap((one) => scenarioSeries(plan, one.scenario, one.totals, isStopped)),
      ...(totals.series ?? []),
      ...(delivery?.series ?? []),
    ],
    declaredBy(plan),
    plan.tagsTrafficByIteration,
  );
  return {
    scenarios,
    planned,
    readings,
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

/** Returns the metrics that a plan has besides the built-in ones, whether or not they were recorded. */
function declaredBy(plan: Plan): DeclaredMetrics {
  return new Map([
    ...requestsOf(plan).flatMap(({ step }) => Object.entries(step.records ?? {})),
    ...Object.entries(customMetricsOf(plan)),
    ...(plan.countsAsK6 ? SCRIPT_METRICS : []),
    ...(plan.observe === undefined ? [] : OBSERVED_METRICS),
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
