// Warns of a plan that needs more VUs at once than its agents can hold.

import type { Io } from "../common/io.ts";
import { vuLimitWarning } from "../engine/threads/vu-limit.ts";
import { atOwnFactor } from "../plan/schedule/vu-time.ts";
import type { Plan } from "../plan/types.ts";
import { warn } from "./warnings.ts";

/** `loadThreads` is the total over all agents. */
export function warnAboutVus(plan: Plan, loadThreads: number, io: Pick<Io, "stderr">): void {
  const warning = vuLimitWarning(atOwnFactor(plan), loadThreads);
  if (warning !== null) warn(warning, io);
}
