// Decides which release an agent needs in order to run a plan. node/core/view/levels.ts explains the levels.

import type { Plan } from "./types.ts";
import { zonesNeededBy } from "./zones.ts";

/** Every plan needs this level, which is that of the previous release. Older agents may not join a swarm. */
export const MIN_PROTOCOL_LEVEL = 2;

/** A feature is something in a plan that agents below `level` would refuse, or would send or check wrongly. */
export interface Feature {
  /** This completes the sentence "The plan uses …". */
  readonly name: string;
  readonly level: number;
  isUsedBy(plan: Plan): boolean;
}

/** A feature stands here for as long as its level is above `MIN_PROTOCOL_LEVEL`. */
const FEATURES: readonly Feature[] = [
  { name: "zones", level: 3, isUsedBy: (plan) => zonesNeededBy(plan).length > 0 },
  { name: "the proxy variables or proxies", level: 3, isUsedBy: ({ proxies }) => proxies !== undefined },
  { name: "tls.pfx or tls.passphrase", level: 3, isUsedBy: ({ tls }) => (tls?.pfx ?? tls?.passphrase) !== undefined },
  {
    name: "a stage with maxVUs or Poisson arrivals",
    level: 3,
    isUsedBy: ({ scenarios }) => scenarios.some(({ executor }) => "stageVUs" in executor || "poisson" in executor),
  },
  { name: "a master of Locust", level: 3, isUsedBy: ({ locust }) => locust?.master !== undefined },
  { name: "Locust's --otel", level: 3, isUsedBy: ({ locust }) => locust?.options["otel"] === true },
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
