// Limits of setup and teardown, shared by the core, which schedules these phases, and the engine, which runs them.

import type { Plan } from "./types.ts";

/** The largest setup result kept in the run's record, which must fit in one frame. A larger result is sent as a file. */
export const MAX_SETUP_DATA_BYTES = 1024 * 1024;

/** The timeout for a plan's setup or teardown. Requests have their own, so only long loops and pauses reach it. */
export const FLOW_PHASE_TIMEOUT_MS = 600_000;

/** Returns the timeout of a phase, or null if the plan lacks that phase. A script sets it with k6's options. */
export function phaseTimeoutMs(plan: Plan, phase: "setup" | "teardown"): number | null {
  const ownMs = plan.script?.[`${phase}TimeoutMs`] ?? plan.phaseTimeoutsMs?.[phase];
  return ownMs ?? (plan[phase] === undefined ? null : FLOW_PHASE_TIMEOUT_MS);
}
