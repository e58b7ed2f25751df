// What older code has played counts for newer code as well where the change does not show: found out by playing some of it again.

import { lineOf, type Succession } from "./kept.ts";
import { firstOf, keyOf, type Result } from "./soak-table.ts";

/** So many runs of each scenario with each number of agents, their seeds far apart; of a sum only the first can be compared. */
export function sampleOf(results: readonly Result[], each: number): Result[] {
  const groups = new Map<string, Result[]>();
  for (const result of results.flatMap(firstRun)) {
    const key = keyOf({ ...result, seed: 0 });
    const group = groups.get(key) ?? [];
    groups.set(key, group);
    group.push(result);
  }
  return [...groups.values()].flatMap((group) => {
    const count = Math.min(each, group.length);
    return Array.from({ length: count }, (_, i) => group[Math.floor((i * group.length) / count)]!);
  });
}

function firstRun(result: Result): Result[] {
  const { scenario, agents, seed, held, error } = result;
  const findings = firstOf(result);
  return findings === undefined ? [] : [{ scenario, agents, seed, held, findings, error }];
}

/**
 * Those that came out otherwise. When the last agent answers, after all that happened, hangs on every frame before: where one frame more
 * was sent, it differs.
 */
export function differing(before: readonly Result[], again: readonly Result[]): Result[] {
  const lines = new Map(before.map((result) => [keyOf(result), lineOf("", { ...result, code: "" })]));
  return again.filter((result) => lines.get(keyOf(result)) !== lineOf("", { ...result, code: "" }));
}

/** `others`: those of `again` that came out otherwise. Of their scenarios, and of those that were not played, nothing counts for the new code. */
export function successionOf(code: string, follows: string, all: readonly Result[], again: readonly Result[], others: readonly Result[]) {
  const sizeOf = (result: Result) => keyOf({ ...result, seed: 0 });
  const played = new Set(again.map(sizeOf));
  const except = [...new Set([...others, ...all.filter((one) => !played.has(sizeOf(one)))].map(({ scenario }) => scenario))].sort();
  const because = `${again.length} runs were played again, and ${again.length - others.length} came out the same to the last digit`;
  return { code, follows, fromAgents: 0, except, because } satisfies Succession;
}
