// Every scenario there is, by name.

import { LoadswarmError } from "../../node/common/errors.ts";
import { nearest } from "../../node/plan/syntax/suggest.ts";
import { ADMISSIONS } from "./admissions.ts";
import { REST } from "./idle.ts";
import { LOSSES } from "./losses.ts";
import { MIXTURES } from "./mixtures.ts";
import { NETWORK } from "./network.ts";
import { SPLITS } from "./partitions.ts";
import { RAMP_INS } from "./ramp-ins.ts";
import { REJECTS } from "./rejects.ts";
import { SCALING } from "./scaling.ts";
import type { Scenario } from "./scenario.ts";
import { STALLS } from "./stalls.ts";

export const SCENARIOS: readonly Scenario[] = [
  ...SCALING,
  ...ADMISSIONS,
  ...RAMP_INS,
  ...LOSSES,
  ...SPLITS,
  ...REJECTS,
  ...STALLS,
  ...NETWORK,
  ...REST,
  ...MIXTURES,
];

/** @throws LoadswarmError USAGE, naming what comes near. */
export function scenarioNamed(name: string): Scenario {
  const found = SCENARIOS.find((scenario) => scenario.name === name);
  if (found !== undefined) return found;
  const names = SCENARIOS.map((scenario) => scenario.name);
  const near = nearest(name, names);
  const related = names.filter((one) => one !== near && name.length > 2 && one.includes(name.split("-")[0]!));
  const meant = [...(near === null ? [] : [near]), ...related];
  const hint =
    meant.length > 0
      ? `Did you mean: ${meant.join(", ")}? All of them: loadswarm sim --list`
      : "All of them: loadswarm sim --list";
  throw new LoadswarmError("USAGE", `there is no scenario ${name}`, hint);
}

/** Why a scenario makes no sense with so many agents; null if it does. */
export function whyNot(scenario: Scenario, agents: number): string | null {
  if (agents < scenario.least) return `needs ${scenario.least} agents`;
  if (scenario.most !== undefined && agents > scenario.most) return `${scenario.most} agents at most`;
  return null;
}
