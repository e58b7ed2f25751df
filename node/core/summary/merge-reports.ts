// Merges all agents' reports on a run by adding up totals and series intervals. Percentiles come from merged sketches.

import { emptyTotals, intervalsOf, mergeIntervals, mergeTotals, NO_TOTALS } from "../../metrics/merge.ts";
import type {
  CheckTotals,
  Interval,
  Refusal,
  ScenarioTotals,
  Snapshot,
  StepTotals,
  Totals,
} from "../../metrics/results.ts";
import { EMPTY_SKETCH, mergeSketch, type SketchData } from "../../metrics/sketch.ts";
import type { Check, RequestStep, Plan, Scenario } from "../../plan/types.ts";
import type { MemberId } from "../records.ts";

export interface NamedStep {
  readonly step: RequestStep;
  readonly scenario: Scenario;
  readonly totals: StepTotals;
}

export interface NamedScenario {
  readonly scenario: Scenario;
  readonly totals: ScenarioTotals;
}

export interface NamedCheck {
  readonly check: Check;
  readonly step: RequestStep;
  readonly scenario: Scenario;
  readonly totals: CheckTotals;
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
}

export const NOTHING_ADDED_UP: AddedUp = {
  totals: NO_TOTALS,
  intervals: [],
  reported: new Set(),
  done: new Set(),
  atMs: 0,
};

/** The whole swarm's results for a run. Reports carry only indices; here each is paired with its part of the plan. */
export interface Merged {
  readonly scenarios: readonly NamedScenario[];
  readonly steps: readonly NamedStep[];
  readonly checks: readonly NamedCheck[];
  readonly status: Totals["status"];
  readonly errors: Totals["errors"];
  readonly refusals: readonly Refusal[];
  readonly intervals: readonly Interval[];
}

/** Merges single snapshots into the already summed reports in `rest`. No member may be in both. */
export function merge(plan: Plan, snapshots: readonly Snapshot[], rest = NOTHING_ADDED_UP): Merged {
  const flow = plan.scenarios.flatMap((scenario) =>
    scenario.flow.flatMap((step) => (step.kind === "request" ? [{ scenario, step }] : [])),
  );
  const checks = flow.flatMap(({ scenario, step }) => step.checks.map((check) => ({ scenario, step, check })));
  const nothing = emptyTotals({ scenarios: plan.scenarios.length, steps: flow.length, checks: checks.length });
  const totals = snapshots.reduce<Totals>(
    (sum, snapshot) => mergeTotals(sum, snapshot.totals),
    mergeTotals(nothing, rest.totals),
  );
  return {
    scenarios: plan.scenarios.map((scenario, index) => ({ scenario, totals: totals.scenarios[index]! })),
    steps: flow.map((entry, index) => ({ ...entry, totals: totals.steps[index]! })),
    checks: checks.map((entry, index) => ({ ...entry, totals: totals.checks[index]! })),
    status: totals.status,
    errors: totals.errors,
    refusals: totals.refusals ?? [],
    intervals: snapshots.reduce<readonly Interval[]>(
      (sum, snapshot) => mergeIntervals(sum, intervalsOf(snapshot.points)),
      rest.intervals,
    ),
  };
}

/** Merges any number of sketches into one. */
export function mergeAll(sketches: Iterable<SketchData>): SketchData {
  let merged = EMPTY_SKETCH;
  for (const sketch of sketches) merged = mergeSketch(merged, sketch);
  return merged;
}

export function sum(values: Iterable<number>): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}
