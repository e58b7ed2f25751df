// Checks a run that another agent has accepted against this agent's own limits.

import type { RunSpec } from "../core/records.ts";
import { TargetGuard } from "../net/guard.ts";
import type { CheckedConfig } from "./config/config.ts";
import { refusalsOfHosts } from "./target-check.ts";

/** Resolves to the reason why this agent may not send the run's load, or to null. */
export async function refusalOfRun({ plan, origins = [] }: RunSpec, config: CheckedConfig): Promise<string | null> {
  // The URLs of `observe` are left out, because the load does not depend on them.
  const [refused] = await refusalsOfHosts(
    plan,
    [...plan.targets, ...origins],
    new TargetGuard(config.guard),
    config.zone,
  );
  return refused === undefined ? null : `${refused}; start it with --allow-target for that host`;
}
