// Gives each VU an id that is unique among all VUs that run at the same time in the swarm, like k6's `__VU`.

import type { Executor, Plan, Scenario } from "../types.ts";
import { executorDurationMs } from "./duration.ts";

/** Returns the most VUs that an executor has if the run is not scaled, or 0 if it sets no limit. */
export function plannedVus(executor: Executor): number {
  if ("curve" in executor) return executor.maxVUs ?? executor.connections ?? 0;
  if (executor.kind !== "ramping-vus") return executor.vus;
  return executor.stages.reduce((max, stage) => Math.max(max, stage.target), Math.max(1, executor.startVUs));
}

/**
 * Returns a function that turns a scenario's VU numbers, from 0, into ids, from 1. A scenario's planned VUs get a block
 * of consecutive ids, which a later scenario may reuse. VUs beyond the plan get ids above all blocks, and those ids are
 * interleaved among the scenarios.
 */
export function vuIdsOf({ scenarios }: Pick<Plan, "scenarios">, scenario: number): (vu: number) => number {
  const blocks = blocksOf(scenarios);
  const { first, end } = blocks[scenario]!;
  const planned = end - first;
  const firstExtra = Math.max(...blocks.map((block) => block.end)) + scenario;
  return (vu) => 1 + (vu < planned ? first + vu : firstExtra + (vu - planned) * scenarios.length);
}

/** The planned VUs of a scenario have the ids first < id <= end. */
export interface IdBlock {
  readonly of: Scenario;
  readonly first: number;
  readonly end: number;
}

export function blocksOf(scenarios: readonly Scenario[]): IdBlock[] {
  const blocks: IdBlock[] = [];
  for (const each of scenarios) {
    const size = plannedVus(each.executor);
    const taken = blocks.filter(({ of }) => overlap(of, each));
    let first = 0;
    for (const block of taken.sort((a, b) => a.first - b.first))
      if (block.first < first + size) first = Math.max(first, block.end);
    blocks.push({ of: each, first, end: first + size });
  }
  return blocks;
}

/** Returns true if two scenarios may have iterations in flight at the same time. */
export function overlap(a: Scenario, b: Scenario): boolean {
  return a.startTimeMs < endOf(b) && b.startTimeMs < endOf(a);
}

/** Returns the time since the start of the run at which a scenario's last iterations are interrupted. */
export function endOf({ startTimeMs, executor, gracefulStopMs }: Scenario): number {
  return startTimeMs + executorDurationMs(executor) + gracefulStopMs;
}
