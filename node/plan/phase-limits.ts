// The limits of setup and teardown, on which the core that directs them and the engine that runs them must agree.

import type { Plan } from "./types.ts";

/** A result of setup up to this size travels in the run's record, which must fit into a frame. A larger one is a file. */
export const MAX_SETUP_DATA_BYTES = 1024 * 1024;

/** The requests of a flow have their own timeouts, so only long loops and pauses reach this one. */
export const FLOW_PHASE_TIMEOUT_MS = 600_000;

/** Returns how long a phase may take, or null if the plan does not have it. A script has k6's options for that. */
export function phaseTimeoutMs(plan: Plan, phase: "setup" | "teardown"): number | null {
  const ownMs = plan.script?.[`${phase}TimeoutMs`] ?? plan.phaseTimeoutsMs?.[phase];
  return ownMs ?? (plan[phase] === undefined ? null : FLOW_PHASE_TIMEOUT_MS);
}
