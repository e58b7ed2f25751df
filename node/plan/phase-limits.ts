// Limits of setup and teardown, shared by the core, which schedules these phases, and the engine, which runs them.

import type { Phase, Plan } from "./types.ts";

/**
 * The largest setup result that is stored in the run record, because the record must fit in one message. A larger
 * result is stored as a file.
 */
export const MAX_SETUP_DATA_BYTES = 1024 * 1024;

/** A shorter interval would keep an agent busy with starting threads, and the swarm with spreading their results. */
export const MIN_RENEW_EVERY_MS = 1000;

/** Load that starts or resumes with an overdue result of the setup waits at most this long for a renewal. */
export const MAX_RENEWAL_WAIT_MS = 5000;

/** The timeout for a plan's setup or teardown. Each request has its own timeout, so only loops and pauses reach this. */
export const FLOW_PHASE_TIMEOUT_MS = 600_000;

/** Returns the timeout of a phase, or null if the plan lacks that phase. A script sets the timeout in its k6 options. */
export function phaseTimeoutMs(plan: Plan, phase: Phase): number | null {
  if (phase === "renew") return plan.renewEveryMs === undefined ? null : phaseTimeoutMs(plan, "setup");
  const ownMs = plan.script?.[`${phase}TimeoutMs`] ?? plan.phaseTimeoutsMs?.[phase];
  return ownMs ?? (plan[phase] === undefined ? null : FLOW_PHASE_TIMEOUT_MS);
}
