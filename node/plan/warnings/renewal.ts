// Warns before the load of a renewal that will not run, or that will repeat more than a login.

import { phaseTimeoutMs } from "../phase-limits.ts";
import { k6OptionsOf } from "../script-settings.ts";
import type { Plan } from "../types.ts";

export function renewalWarningsOf(plan: Plan): string[] {
  const hasRenew = plan.renew !== undefined || k6OptionsOf(plan)["hasRenew"] === true;
  if (plan.renewEveryMs === undefined)
    return hasRenew ? ["renew does not run; give its interval with renewEvery or --renew-every"] : [];
  if (hasRenew || phaseTimeoutMs(plan, "teardown") === null) return [];
  const fault = "each renewal repeats the whole setup, and the teardown removes only what the last one has created";
  if (plan.mayExportRenew) return [`${fault}; if setup() does more than log in, export renew(data) for the login`];
  return [`${fault}; if the setup does more than log in, use a plan whose renew steps have only the login`];
}
