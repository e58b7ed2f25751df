// Decides which release an agent needs in order to run a plan. node/core/view/levels.ts explains the levels.

import { PACKED_FILES, PYTHON_PACKAGES } from "./own-files.ts";
import { allRequestsOf } from "./requests.ts";
import { customMetricsOf, k6OptionsOf, usesPackages } from "./script-settings.ts";
import { LLM_METRICS } from "./syntax/thresholds.ts";
import type { Plan } from "./types.ts";

/** The oldest agent protocol version that is supported, that of the previous release. Older agents may not join. */
export const MIN_PROTOCOL_LEVEL = 5;

/** Agents measure tokens from this protocol version on. */
export const TOKENS_LEVEL = 6;

/** A plan feature that needs agents with at least the protocol version `level`. Older agents cannot run it correctly. */
export interface Feature {
  /** This completes the sentence "The plan uses …". */
  readonly name: string;
  readonly level: number;
  isUsedBy(plan: Plan): boolean;
}

/** The features whose level is above `MIN_PROTOCOL_LEVEL`. Remove a feature once the minimum reaches its level. */
const FEATURES: readonly Feature[] = [
  { name: "packages for Node or loadswarm/script", level: 7, isUsedBy: usesPackages },
  { name: "a warm-up", level: 7, isUsedBy: (plan) => plan.warmUpMs !== undefined },
  { name: "several client certificates", level: 6, isUsedBy: (plan) => "certificatesByHost" in k6OptionsOf(plan) },
  { name: "more files than a plan may list", level: 6, isUsedBy: (plan) => plan.files?.[PACKED_FILES] !== undefined },
  {
    name: "Python packages of the user",
    level: 7,
    isUsedBy: ({ files = {} }) => Object.keys(files).some((name) => name.startsWith(PYTHON_PACKAGES)),
  },
  { name: "a limit or a CSV reader of locust-plugins", level: 7, isUsedBy: (plan) => plan.hasPluginTotals === true },
  {
    name: "a threshold on tokens",
    level: TOKENS_LEVEL,
    isUsedBy: (plan) =>
      plan.thresholds.some(({ metric }) => LLM_METRICS.has(metric) && !(metric in customMetricsOf(plan))),
  },
  {
    name: "a capture with a metric",
    level: 6,
    isUsedBy: (plan) =>
      allRequestsOf(plan).some(({ step }) => step.captures.some(({ metric }) => metric !== undefined)),
  },
  {
    name: "Poisson arrivals at a constant rate",
    level: 6,
    isUsedBy: ({ scenarios }) =>
      scenarios.some(({ executor }) => executor.kind === "constant-arrival-rate" && executor.poisson !== undefined),
  },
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
