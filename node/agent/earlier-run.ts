// Finds the run of `agent --publish` from before an upgrade if this release makes another plan of the same files. That plan
// has another id, so publishing it would send the load twice.

import type { RunRecord } from "../core/records.ts";
import { PROTOCOL_LEVEL } from "../core/view/levels.ts";
import { INSTALLED, PACKED_FILES } from "../plan/own-files.ts";
import { loadIdOf } from "../plan/schedule/load-text.ts";
import { mapOrEmpty } from "../plan/syntax/is-map.ts";
import type { Plan } from "../plan/types.ts";
import type { StoredRun } from "./history/stored-run.ts";
import { idAtStart, type PlanAtStart } from "./stop-at-start.ts";

/** Returns the runs that agents of an older release have published at their start, under the name of `own` but another id. */
export function earlierRunsOf(own: PlanAtStart, runs: readonly RunRecord[]): RunRecord[] {
  return runs.filter(({ spec }) => {
    const isCandidate = (spec.level ?? 0) < PROTOCOL_LEVEL && spec.plan.name === own.plan.name;
    return isCandidate && spec.id === idAtStart(spec) && spec.id !== idAtStart(own);
  });
}

/** Returns whether two plans may differ only by the release that made them. Two plans without code are made alike by all. */
export function isSameTest(a: PlanAtStart, b: PlanAtStart): boolean {
  // One release may convert an Artillery file to a plan and another run it as a script, and then only the load compares.
  if (a.plan.hasCode !== b.plan.hasCode) return loadOf(a.plan) === loadOf(b.plan);
  return a.plan.hasCode === true && inputsOf(a) === inputsOf(b);
}

/** Works like the two functions above, for a run that only the history has. That has masked the plan's variables. */
export function isEarlierStoredRun(own: PlanAtStart, { summary, plan, level = 0 }: StoredRun): boolean {
  if (level >= PROTOCOL_LEVEL || summary.run === idAtStart(own)) return false;
  const loads = Object.values(summary.scenarios).map(({ loadId }) => loadId);
  if (loads.join() !== loadOf(own.plan)) return false;
  if (summary.hasCode !== own.plan.hasCode) return true;
  return own.plan.hasCode === true && sourcesOf(plan) === sourcesOf(JSON.parse(own.document));
}

const loadOf = ({ scenarios }: Plan): string => scenarios.map(loadIdOf).join();

/** Returns the hashes of the user's own files in a plan's document. */
function sourcesOf(document: unknown): string {
  const { bundle, options } = mapOrEmpty(mapOrEmpty(document)["script"]);
  const files = mapOrEmpty(mapOrEmpty(document)["files"]);
  const isGenerated = (name: string): boolean =>
    name === bundle || name.startsWith(INSTALLED) || (name.startsWith("(") && name !== PACKED_FILES);
  const own = Object.entries(files).filter(([name]) => !isGenerated(name));
  return JSON.stringify([mapOrEmpty(options)["sourcesHash"], own]);
}

/** Returns the parts of a plan that change only if the user changes something. */
function inputsOf({ plan, document }: PlanAtStart): string {
  const written = JSON.parse(document);
  // Each tool has its variables under its own key.
  const variables = Object.values<{ env?: object } | null>(written).flatMap((part) => part?.env ?? []);
  return JSON.stringify([plan.targets, plan.start.minAgents, plan.zones, loadOf(plan), sourcesOf(written), variables]);
}
