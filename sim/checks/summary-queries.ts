// Queries agents for the summary of a run that has ended, as a user would.

import type { Summary } from "../../node/core/summary-type.ts";
import type { Agent } from "../agent/agent.ts";
import { hasLeftBehind } from "../agent/inspect.ts";
import type { World } from "../world/world.ts";

/** In a larger swarm only a sample of the agents is queried, because each query involves all other agents. */
const MAX_QUERIED = 60;
const SAMPLE_SIZE = 5;
/** An agent that has not replied within this time counts as not replying at all. */
const TIMEOUT_MS = 12_000;
const POLL_MS = 50;

/** One agent's reply to a query for the summary of a run. */
export interface SummaryReply {
  /** The summary is null if the agent did not return one. */
  readonly summary: Summary | null;
  readonly exchanges?: Readonly<Record<string, string>> | undefined;
  readonly tookMs: number;
}

/** Queries all given agents at once, or an evenly spaced sample of them if there are many. */
export function querySummaries(world: World, agents: readonly Agent[], run: string): SummaryReply[] {
  const askedAtMs = world.elapsedMs;
  const asked = sampleOf(agents);
  const replies: SummaryReply[] = asked.map(() => ({ summary: null, tookMs: Number.POSITIVE_INFINITY }));
  const open = new Set(asked);
  asked.forEach((agent, index) => {
    world.querySummary(agent.id, run, (reply) => {
      open.delete(agent);
      const tookMs = world.elapsedMs - askedAtMs;
      if (reply.kind === "summary") replies[index] = { summary: reply.summary, exchanges: reply.exchanges, tookMs };
      // A run that never started, in a lineage that the agent has left, has no summary. Saying so is a reply.
      else if (agent.machine && hasLeftBehind(agent.machine, run)) replies[index] = { summary: null, tookMs };
    });
  });
  while (open.size > 0 && world.elapsedMs < askedAtMs + TIMEOUT_MS) world.runFor(POLL_MS);
  return replies;
}

function sampleOf(agents: readonly Agent[]): readonly Agent[] {
  if (agents.length <= MAX_QUERIED) return agents;
  return Array.from(
    { length: SAMPLE_SIZE },
    (_, i) => agents[Math.floor((i * (agents.length - 1)) / (SAMPLE_SIZE - 1))]!,
  );
}
