// Finds the run of `agent --publish` from before an upgrade if this release makes another plan of the same files. That plan
// has another id, so publishing it would send the load twice.

import type { RunRecord } from "../core/records.ts";
import { PROTOCOL_LEVEL } from "../core/view/levels.ts";
import { INSTALLED, PACKED_FILES } from "../plan/own-files.ts";
import { loadIdOf } from "../plan/schedule/load-text.ts";
import { bundleOf, k6OptionsOf } from "../plan/script-settings.ts";
import { idAtStart, type PlanAtStart } from "./stop-at-start.ts";

/** Returns the runs that agents of an older release have published at their start, under the name of `own` but another id. */
export function earlierRunsOf(own: PlanAtStart, runs: readonly RunRecord[]): RunRecord[] {
  return runs.filter(({ spec }) => {
    const isCandidate = (spec.level ?? 0) < PROTOCOL_LEVEL && spec.plan.name === own.plan.name;
    return isCandidate && spec.id === idAtStart(spec) && spec.id !== idAtStart(own);
  });
}

/** Returns whether two plans may differ only by the release that made them. A plan without code is the user's own text. */
export function isSameTest(a: PlanAtStart, b: PlanAtStart): boolean {
  return a.plan.hasCode === true && inputsOf(a) === inputsOf(b);
}

/** Returns the parts of a plan that change only if the user changes something. */
function inputsOf({ plan, document }: PlanAtStart): string {
  const isGenerated = (name: string): boolean =>
    name === bundleOf(plan) || name.startsWith(INSTALLED) || (name.startsWith("(") && name !== PACKED_FILES);
  const files = Object.entries(plan.files ?? {}).filter(([name]) => !isGenerated(name));
  // Each tool has its variables under its own key.
  const variables = Object.values<{ env?: object } | null>(JSON.parse(document)).flatMap((part) => part?.env ?? []);
  const { targets, start, zones, scenarios } = plan;
  const loads = scenarios.map(loadIdOf);
  return JSON.stringify([targets, start.minAgents, zones, loads, k6OptionsOf(plan)["sourcesHash"], files, variables]);
}
