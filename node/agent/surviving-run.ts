// Finds the run that a publication joins: an active one of its plan, or the survivor of two published at once.

import { isJoinKey } from "../common/join-key.ts";
import type { RunRecord } from "../core/records.ts";
import type { Runs } from "../core/runs/runs.ts";
import { isSameDocument } from "../engine/recording/unsent.ts";
import type { PublishRequest } from "./permission.ts";

/**
 * Returns the active run of the same plan where the core would not find it: each permit gives a run another id, and
 * another shell may give the plan another hash.
 */
export function runToJoin(
  active: readonly RunRecord[],
  { plan, document, planHash, key, permit }: PublishRequest,
): RunRecord | undefined {
  if (plan.start.queue === true || (key !== null && (permit !== null || !isJoinKey(key)))) return undefined;
  const isFoundByCore = permit === null && active.some(({ spec }) => spec.planHash === planHash);
  return isFoundByCore ? undefined : active.find(({ spec }) => isSameDocument(spec.document, document));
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
