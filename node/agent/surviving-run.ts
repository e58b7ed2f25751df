// Finds the run that survives when two commands publish the same plan at two agents at the same moment.

import type { RunRecord } from "../core/records.ts";
import type { Runs } from "../core/runs/runs.ts";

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
