// Divides the rows of a `unique` table among the scenarios that read it. The result depends on the plan alone.

import type { Executor, Plan, Scenario } from "../types.ts";
import { curveOf } from "./curve.ts";
import { executorDurationMs } from "./duration.ts";
import { hasFixedIterations, iterationsDue } from "./iteration-shares.ts";
import { cut } from "./stripe.ts";
import { plannedVus } from "./vu-ids.ts";
import { hasVuTime } from "./vu-time.ts";

export interface RowRange {
  readonly first: number;
  readonly count: number;
  /** True if only `vuSetup` reads the table, so that it takes a row for each VU instead of each iteration. */
  readonly isPerVu: boolean;
}

/**
 * A scenario whose number of iterations is unknown gets this many times the spare rows of one that needs more only if
 * it is scaled or its VUs move.
 */
const OPEN_ENDED_WEIGHT = 4;

/**
 * Returns the rows of each scenario, or null for one that does not read the table. Each first gets what it is known to
 * need, or the same fraction of that if there are too few rows. The rest goes to those that may need more.
 */
export function rowRangesOf(plan: Plan, table: string): (RowRange | null)[] {
  const { rows, rowCount = rows.length } = plan.data[table]!;
  const readers = plan.scenarios.filter(({ tables, vuTables }) => tables?.includes(table) || vuTables?.includes(table));
  const isPerVu = ({ vuTables }: Scenario): boolean => vuTables?.includes(table) === true;
  const openEnded = readers.filter((each) => !isPerVu(each) && hasVuTime(each.executor));
  const meanVuMs = sum(openEnded.map(({ executor }) => vuMsOf(executor))) / openEnded.length;
  const needs = readers.map((each) => (isPerVu(each) ? plannedVus(each.executor) : minIterations(each.executor)));
  const weights = readers.map((each) => {
    if (openEnded.includes(each)) return (OPEN_ENDED_WEIGHT * vuMsOf(each.executor)) / meanVuMs;
    return hasFixedIterations(each.executor) ? 0 : 1;
  });
  const needed = cut(needs, { low: 0, width: Math.min(rowCount, sum(needs)) });
  const spare = cut(weights, { low: 0, width: Math.max(0, rowCount - sum(needs)) });
  return plan.scenarios.map((scenario) => {
    const i = readers.indexOf(scenario);
    if (i < 0) return null;
    const [own, more] = [needed[i]!, spare[i]!];
    return { first: own.low + more.low, count: own.width + more.width, isPerVu: isPerVu(scenario) };
  });
}

function minIterations(executor: Executor): number {
  if (hasFixedIterations(executor)) return iterationsDue(executor);
  return "curve" in executor ? curveOf(executor).total : plannedVus(executor);
}

function vuMsOf(executor: Executor): number {
  return Math.max(1, plannedVus(executor) * executorDurationMs(executor));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
