// Finds the run that a publication joins: an active one of its plan, or the survivor of two published at once.

import type { RunRecord } from "../core/records.ts";
import type { Runs } from "../core/runs/runs.ts";
import type { PublishRequest } from "./permission.ts";

/** Returns the active run of the same signed plan. The core would not find it, because each permit gives a run another id. */
export function runToJoin(
  active: readonly RunRecord[],
  { plan, planHash, key, permit }: PublishRequest,
): RunRecord | undefined {
  const mayJoin = key === null && permit !== null && plan.start.queue !== true;
  return mayJoin ? active.find(({ spec }) => spec.planHash === planHash) : undefined;
}

/**
 * The two commands have different idempotency keys, so two runs are created and the swarm withdraws one. The client of
 * the withdrawn run must follow the survivor. `askMembers` queries all members, so this agent learns of both runs.
 */
export async function survivingRun(
  published: { readonly run: RunRecord; readonly created: boolean },
  runs: Runs,
  askMembers: () => Promise<unknown>,
  nowMs: () => number,
): Promise<{ readonly run: RunRecord; readonly created: boolean }> {
  // The run exists by now, so a failure of `askMembers` must not fail the publication.
  if (published.created) await askMembers().catch(() => {});
  const survivor = runs.preferredTo(published.run.spec.id, nowMs());
  return survivor === null ? published : { run: survivor, created: false };
}
