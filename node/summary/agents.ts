// Counts the agents of a run and formats the count, so that all outputs use the same wording.

import type { Summary } from "../core/summary-type.ts";
import { MAX_REFUSALS } from "../metrics/results.ts";
import { counted } from "./format.ts";

/**
 * Returns the number of agents at the start of each interval of the series, and then at its end. `agents.planned` is
 * larger after scaling or a restart, because it counts every agent that ever took part.
 */
export function swarmSizes({ agents, series }: Pick<Summary, "agents" | "series">): number[] {
  const sizes = [series.reduce((rest, { joined = 0 }) => rest - joined, agents.planned)];
  for (const { joined = 0, left = 0, lost = 0 } of series) sizes.push(sizes.at(-1)! + joined - left - lost);
  return sizes;
}

export function peakAgents(summary: Pick<Summary, "agents" | "series">): number {
  return swarmSizes(summary).reduce((peak, size) => Math.max(peak, size));
}

/** Returns `3 agents`, or `up to 8 agents at once, 14 in all` if agents were replaced. */
export function agentCountText(summary: Summary): string {
  const { planned } = summary.agents;
  const peak = peakAgents(summary);
  return peak === planned ? counted(planned, "agent") : `up to ${counted(peak, "agent")} at once, ${planned} in all`;
}

/** Returns a suffix such as " (up to 8 at once)" for the total of agents. It is empty unless agents were replaced. */
export function peakNote(summary: Summary): string {
  const peak = peakAgents(summary);
  return peak === summary.agents.planned ? "" : ` (up to ${peak} at once)`;
}

/** Counts the distinct agents in `some`, a subset of `list`. Adds "at least" if `list` may have been truncated. */
export function listedAgentsText(list: readonly { agent: string }[], some = list): string {
  const text = counted(new Set(some.map(({ agent }) => agent)).size, "agent");
  return list.length < MAX_REFUSALS ? text : `at least ${text}`;
}
