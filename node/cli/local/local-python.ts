// Chooses the Python of the agents that a command starts on this machine.

import type { Io } from "../../common/io.ts";
import { findPython } from "../../engine/base/find-python.ts";
import type { Plan } from "../../plan/types.ts";

/** Returns null if the plan needs none. @throws LoadswarmError CONFIG_INVALID if there is none */
export function localPython(plan: Plan, named: string | null, io: Io): string | null {
  return plan.program === "python" ? findPython(named, io.env) : null;
}
