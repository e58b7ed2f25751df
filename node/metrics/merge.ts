// Merges the results of several workers or agents. Counts and sketches are added, and percentiles are never averaged.

import {
  DROP_REASONS,
  type Interval,
  MAX_LOADS,
  MAX_REFUSALS,
  type MemberLoad,
  nonEmpty,
  nonZero,
  PHASES,
  type Point,
  RECENT_SECONDS,
  type Refusal,
  type ScenarioTotals,
  type Totals,
  type Unready,
} from "./results.ts";
import { mergeSeries } from "./series/merge.ts";
import { EMPTY_SKETCH, mergeSketch } from "./sketch.ts";

const NO_SCENARIO: ScenarioTotals = {
  scheduled: 0,
  started: 0,
  completed: 0,
  interrupted: 0,
  dropped: DROP_REASONS.map(() => 0),
  iterationDuration: EMPTY_SKETCH,
  pacing: EMPTY_SKETCH,
  phases: PHASES.map(() => EMPTY_SKETCH),
};

/** The all-zero value of an interval on which no agent has reported. */
export const NO_INTERVAL: Omit<Interval, "index"> = {
  started: 0,
  dropped: 0,
  requests: 0,
  failed: 0,
  duration: EMPTY_SKETCH,
  judged: 0,
  strained: 0,
  bottleneck: 0,
  agents: 0,
};

/** Returns all-zero totals for a plan with this many scenarios. */
export function emptyTotals(scenarios: number): Totals {
  return { scenarios: Array.from({ length: scenarios }, () => NO_SCENARIO) };
}

/** These totals have no entries, so merging them with other totals changes nothing. */
export const NO_TOTALS: Totals = { scenarios: [] };

/** Returns the sum of two totals. If one has fewer entries, the missing entries count as zero. */
export function mergeTotals(a: Totals, b: Totals): Totals {
  return {
    scenarios: pairwise(a.scenarios, b.scenarios, NO_SCENARIO, mergeScenario),
    ...nonEmpty({ series: mergeSeries(a.series ?? [], b.series ?? []) }),
    ...nonEmpty({ refusals: mergeRefusals(a.refusals ?? [], b.refusals ?? []) }),
    ...nonEmpty({ unready: mergeUnready(a.unready ?? [], b.unready ?? []) }),
    ...nonEmpty({ shortOfCpu: mergeMembers(a.shortOfCpu ?? [], b.shortOfCpu ?? []) }),
    ...nonEmpty({ loads: mergeLoads(a.loads ?? [], b.loads ?? []) }),
    ...nonEmpty({ recent: mergeIntervals(a.recent ?? [], b.recent ?? []).slice(-RECENT_SECONDS) }),
  };
}

/** Merges two lists of refused targets. It keeps the first few in sorted order, so the order of merging is irrelevant. */
export function mergeRefusals(a: readonly Refusal[], b: readonly Refusal[]): Refusal[] {
  return firstDistinct(
    [...a, ...b],
    (left, right) =>
      left.target - right.target || compare(left.member, right.member) || compare(left.host ?? "", right.host ?? ""),
  );
}

function mergeUnready(a: readonly Unready[], b: readonly Unready[]): Unready[] {
  return firstDistinct(
    [...a, ...b],
    (left, right) => compare(left.member, right.member) || compare(left.reason, right.reason),
  );
}

function mergeMembers(a: readonly string[], b: readonly string[]): string[] {
  return [...new Set([...a, ...b])].sort(compare).slice(0, MAX_LOADS);
}

function mergeLoads(a: readonly MemberLoad[], b: readonly MemberLoad[]): MemberLoad[] {
  return [...a, ...b]
    .sort((left, right) => right.percent - left.percent || compare(left.member, right.member))
    .slice(0, MAX_LOADS);
}

function compare(left: string, right: string): number {
  return Number(left > right) - Number(left < right);
}

function firstDistinct<T>(list: T[], order: (left: T, right: T) => number): T[] {
  return list
    .sort(order)
    .filter((one, i, all) => i === 0 || order(all[i - 1]!, one) !== 0)
    .slice(0, MAX_REFUSALS);
}

/** Converts one agent's time series into intervals that can be merged with those of other agents. */
export function intervalsOf(points: readonly Point[]): Interval[] {
  return points.map((point) => ({ ...point, agents: point.started > 0 ? 1 : 0 }));
}

/** Sums two time series interval by interval. `a` and the result are in ascending order. */
export function mergeIntervals(a: readonly Interval[], b: readonly Interval[]): readonly Interval[] {
  if (b.length === 0) return a;
  const byIndex = new Map(a.map((interval) => [interval.index, interval]));
  for (const interval of b) {
    const other = byIndex.get(interval.index);
    byIndex.set(interval.index, other === undefined ? interval : mergeInterval(other, interval));
  }
  return [...byIndex.values()].sort((left, right) => left.index - right.index);
}

export function mergeInterval(a: Interval, b: Interval): Interval {
  return {
    index: a.index,
    started: a.started + b.started,
    dropped: a.dropped + b.dropped,
    requests: a.requests + b.requests,
    failed: a.failed + b.failed,
    duration: mergeSketch(a.duration, b.duration),
    judged: a.judged + b.judged,
    strained: a.strained + b.strained,
    bottleneck: a.bottleneck + b.bottleneck,
    agents: a.agents + b.agents,
    ...nonZero({ vuMs: (a.vuMs ?? 0) + (b.vuMs ?? 0), missedVuMs: (a.missedVuMs ?? 0) + (b.missedVuMs ?? 0) }),
    ...nonZero({ vus: (a.vus ?? 0) + (b.vus ?? 0) }),
    ...highestObserved(a, b),
  };
}

export type Observed = Pick<Point, "targetCpu" | "targetMemory" | "queried">;

/** Takes the maximum of the target's values, not the sum, because both agents observed the same target. */
export function highestObserved(a: Observed, b: Observed): Observed {
  const highest: { -readonly [K in keyof Observed]: Observed[K] } = {};
  for (const key of ["targetCpu", "targetMemory"] as const)
    if ((a[key] ?? b[key]) !== undefined) highest[key] = Math.max(a[key] ?? 0, b[key] ?? 0);
  if ((a.queried ?? b.queried) === undefined) return highest;
  const queried = new Map(Object.entries(a.queried ?? {}));
  for (const [name, value] of Object.entries(b.queried ?? {}))
    queried.set(name, Math.max(value, queried.get(name) ?? value));
  // The names are sorted, so that the order of merging changes no summary.
  return { ...highest, queried: Object.fromEntries([...queried].sort(([x], [y]) => (x < y ? -1 : 1))) };
}

function mergeScenario(a: ScenarioTotals, b: ScenarioTotals): ScenarioTotals {
  return {
    scheduled: a.scheduled + b.scheduled,
    started: a.started + b.started,
    completed: a.completed + b.completed,
    interrupted: a.interrupted + b.interrupted,
    dropped: pairwise(a.dropped, b.dropped, 0, (left, right) => left + right),
    iterationDuration: mergeSketch(a.iterationDuration, b.iterationDuration),
    pacing: mergeSketch(a.pacing, b.pacing),
    phases: pairwise(a.phases, b.phases, EMPTY_SKETCH, mergeSketch),
    ...nonZero({ madeUp: (a.madeUp ?? 0) + (b.madeUp ?? 0) }),
  };
}

function pairwise<T>(a: readonly T[], b: readonly T[], none: T, merge: (a: T, b: T) => T): T[] {
  return Array.from({ length: Math.max(a.length, b.length) }, (_, i) => merge(a[i] ?? none, b[i] ?? none));
}
