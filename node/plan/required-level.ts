// Decides which release an agent needs in order to run a plan. node/core/view/levels.ts explains the levels.

import { newFeaturesOf } from "./script-settings.ts";
import type { Plan } from "./types.ts";

/** The oldest agent protocol version that is supported, that of the previous release. Older agents may not join. */
export const MIN_PROTOCOL_LEVEL = 3;

/** A plan feature that needs agents with at least the protocol version `level`. Older agents cannot run it correctly. */
export interface Feature {
  /** This completes the sentence "The plan uses …". */
  readonly name: string;
  readonly level: number;
  isUsedBy(plan: Plan): boolean;
}

/** Features that a script's code may use. The plan does not show them, so the loader lists them in `script.uses`. */
const SCRIPT_FEATURES = [
  "async-metric-context",
  "http.query()",
  "httpDebugRedact",
  "k6/x/faker",
  "k6/x/sse",
  "streams in a processor",
  "tlsAIAFetch",
] as const;
export type ScriptFeature = (typeof SCRIPT_FEATURES)[number];

/** The features whose level is above `MIN_PROTOCOL_LEVEL`. Remove a feature once the minimum reaches its level. */
const FEATURES: readonly Feature[] = [
  { name: "trace", level: 4, isUsedBy: (plan) => plan.trace !== undefined },
  { name: "a new kind of test", level: 4, isUsedBy: (plan) => plan.isNewKind === true },
  ...SCRIPT_FEATURES.map((name): Feature => ({
    name,
    level: 4,
    isUsedBy: (plan) => newFeaturesOf(plan).includes(name),
  })),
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
