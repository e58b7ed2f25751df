// Decides which release an agent needs in order to run a plan. node/core/view/levels.ts explains the levels.

import { COMPILED_PACKAGES } from "./own-files.ts";
import { hasScriptDependents, OWN_VUS_LEVEL } from "./schedule/vu-placement.ts";
import { k6OptionsOf, usesPackages } from "./script-settings.ts";
import { hasWindows } from "./syntax/thresholds.ts";
import type { Plan } from "./types.ts";

/** The oldest agent protocol version that is supported, that of the previous release. Older agents may not join. */
export const MIN_PROTOCOL_LEVEL = 8;

/** A plan feature that needs agents with at least the protocol version `level`. Older agents cannot run it correctly. */
export interface Feature {
  /** This completes the sentence "The plan uses …". */
  readonly name: string;
  readonly level: number;
  isUsedBy(plan: Plan): boolean;
}

/** The features whose level is above `MIN_PROTOCOL_LEVEL`. Remove a feature once the minimum reaches its level. */
const FEATURES: readonly Feature[] = [
  {
    name: "packages that loadswarm.shared does not list",
    level: 9,
    isUsedBy: (plan) => "copiesPackages" in k6OptionsOf(plan),
  },
  { name: "a threshold with a window", level: 9, isUsedBy: hasWindows },
  { name: "queries to Prometheus", level: 9, isUsedBy: (plan) => plan.observe?.prometheus !== undefined },
  {
    name: "observe in a script",
    level: 9,
    isUsedBy: (plan) => plan.runsInSandbox === true && plan.observe?.url !== undefined,
  },
  { name: "startAfter in a script", level: OWN_VUS_LEVEL, isUsedBy: hasScriptDependents },
  {
    name: "renewEvery in an Artillery file",
    level: 9,
    isUsedBy: (plan) => plan.renewEveryMs !== undefined && plan.runsInSandbox === true && !plan.mayExportRenew,
  },
  {
    name: "a threshold on the tag call",
    level: 9,
    isUsedBy: (plan) => usesPackages(plan) && plan.thresholds.some(({ tags }) => "call" in tags),
  },
  {
    name: "compiled Python packages",
    level: 9,
    isUsedBy: ({ files = {} }) => Object.keys(files).some((name) => name.startsWith(COMPILED_PACKAGES)),
  },
  { name: "a name with spaces", level: 9, isUsedBy: (plan) => plan.name.includes(" ") },
  { name: "start.queue", level: 9, isUsedBy: (plan) => plan.start.queue === true },
];

export interface RequiredLevel {
  readonly level: number;
  /** Names the features that need this level. It is empty for `MIN_PROTOCOL_LEVEL`. */
  readonly features: readonly string[];
}

export function requiredLevel(plan: Plan, known = FEATURES): RequiredLevel {
  const used = known.filter((feature) => feature.isUsedBy(plan));
  const level = Math.max(MIN_PROTOCOL_LEVEL, ...used.map((feature) => feature.level));
  return { level, features: used.filter((feature) => feature.level === level).map(({ name }) => name) };
}
