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
 * Spare rows are divided by weight. This is the average weight of a scenario with an unknown number of iterations. A
 * scenario that needs spare rows only if it is scaled or its VUs move has the weight 1.
 */
const OPEN_ENDED_WEIGHT = 4;

/**
 * Returns each scenario's rows, or null if it does not read the table. Each scenario first gets the rows that it is
 * known to need, reduced in proportion if there are too few. The spare rows go to scenarios that may need more.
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
