// Gives each VU an id that is unique among all VUs that run at the same time in the swarm, like k6's `__VU`.

import type { Executor, Plan, Scenario } from "../types.ts";
import { latestEndMs } from "./duration.ts";
import { earliestStartMs } from "./sequence.ts";

/** Returns the most VUs that an executor has if the run is not scaled, or 0 if it sets no limit. */
export function plannedVus(executor: Executor): number {
  if ("curve" in executor) return executor.maxVUs ?? executor.connections ?? 0;
  if (executor.kind !== "ramping-vus") return executor.vus;
  return executor.stages.reduce((max, stage) => Math.max(max, stage.target), Math.max(1, executor.startVUs));
}

/** Returns the VUs that k6 creates before the start. It creates the rest of `maxVUs` only when they are needed. */
export function initialVus(executor: Executor): number {
  return ("curve" in executor ? executor.preAllocatedVUs : undefined) ?? plannedVus(executor);
}

/** Returns a block of ids for each scenario's initial VUs, and after all of those, a block for its spare VUs. */
export function idBlocksOf(scenarios: readonly Scenario[]): Record<"initial" | "spare", IdBlock[]> {
  const sizeOf = ({ executor, firstPlace }: Scenario): number =>
    firstPlace === undefined ? plannedVus(executor) : initialVus(executor);
  const initial = blocksOf(scenarios, sizeOf);
  const lowest = Math.max(...initial.map(({ end }) => end));
  return { initial, spare: blocksOf(scenarios, (each) => plannedVus(each.executor) - sizeOf(each), lowest) };
}

/**
 * Returns a function that turns a scenario's VU numbers, from 0, into ids, from 1. A later scenario may reuse the ids of
 * planned VUs. VUs beyond the plan get ids above all blocks, and those ids are interleaved among the scenarios.
 */
export function vuIdsOf({ scenarios }: Pick<Plan, "scenarios">, scenario: number): (vu: number) => number {
  const { initial, spare } = idBlocksOf(scenarios);
  const { first, end, of } = initial[scenario]!;
  const planned = plannedVus(of.executor);
  const firstExtra = Math.max(...spare.map((block) => block.end)) + scenario;
  return (vu) => {
    if (vu >= planned) return 1 + firstExtra + (vu - planned) * scenarios.length;
    return 1 + vu + (vu < end - first ? first : spare[scenario]!.end - planned);
  };
}

/** Some VUs of a scenario have the ids first < id <= end. */
export interface IdBlock {
  readonly of: Scenario;
  readonly first: number;
  readonly end: number;
}

export function blocksOf(
  scenarios: readonly Scenario[],
  sizeOf = ({ executor }: Scenario): number => plannedVus(executor),
  lowest = 0,
): IdBlock[] {
  const blocks: IdBlock[] = [];
  // k6 hands out VUs as scenarios start. Scenarios that share their places keep the order of the plan.
  for (const each of scenarios.toSorted((a, b) => (a.firstPlace === undefined ? 0 : a.startTimeMs - b.startTimeMs))) {
    const size = sizeOf(each);
    const taken = blocks.filter(({ of }) => overlap(of, each));
    let first = lowest;
    for (const block of taken.sort((a, b) => a.first - b.first))
      if (block.first < first + size) first = Math.max(first, block.end);
    blocks[scenarios.indexOf(each)] = { of: each, first, end: first + size };
  }
  return blocks;
}

/** Returns true if two scenarios cannot share VUs, usually because they may have iterations in flight at the same time. */
export function overlap(a: Scenario, b: Scenario): boolean {
  if (a.after?.hasOwnVus || b.after?.hasOwnVus) return true;
  if (a.after?.earlier.includes(b.name) || b.after?.earlier.includes(a.name)) return false;
  return earliestStartMs(a) < latestEndMs(b) && earliestStartMs(b) < latestEndMs(a);
}
