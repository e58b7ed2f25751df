// Lists and stops the active runs of a swarm that `loadswarm up` created.

import { setTimeout as sleep } from "node:timers/promises";
import type { RunView } from "../../agent/run-view.ts";
import { fetchRuns, fetchSummary, sendStop } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { whyNotReady } from "../../client/kubernetes/pods.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { hasEnded } from "../../summary/state.ts";
import type { KubeObject } from "./objects.ts";

/** A stopped run has this long to finish its iterations and teardown. A higher value would delay `down --force`. */
const END_WITHIN_MS = 100_000;
const POLL_MS = 500;
/** Commands such as `watch` get this long to fetch a run's final summary. They poll every one to five seconds. */
const FOLLOWER_MS = 5000;

/** `own` holds the Kubernetes objects that `up` created. @throws LoadswarmError if no agent responds */
export async function activeRuns(client: FailoverClient, own: readonly KubeObject[]): Promise<RunView[]> {
  if (!own.some((object) => object.kind === "Pod" && whyNotReady(object) === null)) return [];
  const runs = await fetchRuns(client).catch((error: unknown) => {
    if (!(error instanceof LoadswarmError)) throw error;
    const hint = "Nothing was changed. Give --force to go on anyway.";
    throw new LoadswarmError(error.code, `cannot find out whether a run is active: ${error.message}`, hint, error);
  });
  return runs.filter((run) => !hasEnded(run));
}

/** Stops the runs, then gives commands such as `watch` time to fetch the final summaries. @throws LoadswarmError */
export async function stopRuns(client: FailoverClient, runs: readonly RunView[], signal: AbortSignal): Promise<void> {
  await sendStop(client);
  const sinceMs = performance.now();
  for (const { run } of runs) {
    while (!hasEnded(await fetchSummary(client, run))) {
      if (performance.now() - sinceMs > END_WITHIN_MS)
        throw new LoadswarmError("UNREACHABLE", `run ${run} has not ended within ${END_WITHIN_MS / 1000} s`, "");
      await sleep(POLL_MS, undefined, { signal });
    }
  }
  await sleep(FOLLOWER_MS, undefined, { signal });
}

export function runText({ run, state, owner }: RunView): string {
  return `run ${run} is ${state}${owner === undefined ? "" : ` for ${owner}`}`;
}
