// Gives access to a run in a swarm through any agent that responds.

import { LoadswarmError } from "../../common/errors.ts";
import { type Call, fetchRuns, fetchSummary, runPath } from "./client.ts";
import { FailoverClient } from "./failover.ts";
import type { RunSource } from "./follow.ts";

/** Creates a client that notifies the user when it fails over to another agent. */
export function watchingClient(origins: readonly string[], note: (text: string) => void): FailoverClient {
  return new FailoverClient(origins, {
    onMoved: (from, to, why) => note(`agent at ${from} is gone: ${why}; continuing with ${to}`),
  });
}

export function swarmSource(client: FailoverClient, run: string): RunSource {
  const caller = (request: Call) => client.call(request);
  return {
    run,
    summary: () => fetchSummary(caller, run),
    stop: async () => void (await client.call({ method: "POST", path: `${runPath(run)}/stop` })),
  };
}

/** Returns the id of the most recently published run. @throws LoadswarmError RUN_UNKNOWN if there are no runs */
export async function latestRun(client: FailoverClient): Promise<string> {
  const [latest] = await fetchRuns((request) => client.call(request));
  if (latest !== undefined) return latest.run;
  throw new LoadswarmError("RUN_UNKNOWN", "the swarm has no runs yet", "Publish one: loadswarm publish PLAN --to URL");
}
