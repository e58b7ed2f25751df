// Lists all simulator scenarios and looks them up by name.

import { LoadswarmError } from "../../node/common/errors.ts";
import { nearest } from "../../node/plan/syntax/suggest.ts";
import { ADMISSIONS } from "./admissions.ts";
import { HANDOVERS } from "./handovers.ts";
import { IDLE } from "./idle.ts";
import { LATE_DECISIONS } from "./late-decisions.ts";
import { LOSSES } from "./losses.ts";
import { MAJORITY_LOSSES } from "./majority-losses.ts";
import { MIXTURES } from "./mixtures.ts";
import { MOVING_VUS } from "./moving-vus.ts";
import { NETWORK } from "./network.ts";
import { PARTITIONS } from "./partitions.ts";
import { PHASES } from "./phases.ts";
import { RAMP_INS } from "./ramp-ins.ts";
import { REJECTS } from "./rejects.ts";
import { RESTARTS } from "./restarts.ts";
import { SCALING } from "./scaling.ts";
import type { Scenario } from "./scenario.ts";
import { SHORTAGES } from "./shortages.ts";
import { STALLS } from "./stalls.ts";
import { ZONE_SCENARIOS } from "./zones.ts";

export const SCENARIOS: readonly Scenario[] = [
  ...SCALING,
  ...ADMISSIONS,
  ...RAMP_INS,
  ...LOSSES,
  ...PARTITIONS,
  ...REJECTS,
  ...STALLS,
  ...SHORTAGES,
  ...NETWORK,
  ...IDLE,
  ...MAJORITY_LOSSES,
  ...RESTARTS,
  ...PHASES,
  ...HANDOVERS,
  ...MOVING_VUS,
  ...LATE_DECISIONS,
  ...ZONE_SCENARIOS,
  ...MIXTURES,
];

/** @throws LoadswarmError USAGE with suggestions of similar names if the scenario does not exist */
export function scenarioNamed(name: string): Scenario {
  const found = SCENARIOS.find((scenario) => scenario.name === name);
  if (found !== undefined) return found;
  const names = SCENARIOS.map((scenario) => scenario.name);
  const near = nearest(name, names);
  const related = names.filter((one) => one !== near && name.length > 2 && one.includes(name.split("-")[0]!));
  const meant = [...(near === null ? [] : [near]), ...related];
  const hint =
    meant.length > 0
      ? `Did you mean: ${meant.join(", ")}? To list all scenarios: loadswarm sim --list`
      : "To list all scenarios: loadswarm sim --list";
  throw new LoadswarmError("USAGE", `there is no scenario ${name}`, hint);
}

/** Returns the reason why a scenario cannot run with this number of agents, or null if it can. */
export function unsupportedReason(scenario: Scenario, agents: number): string | null {
  if (agents < scenario.minAgents) return `needs ${scenario.minAgents} agents`;
  if (scenario.maxAgents !== undefined && agents > scenario.maxAgents)
    return `allows at most ${scenario.maxAgents} agents`;
  return null;
}
