// Starts an agent inside the command's own process. Only the commands that need an agent load this file.

import type { Agent } from "../../agent/agent.ts";
import type { AgentConfig, ServedAgent } from "../../api/start.ts";
import { hintOfQueries, PlanError } from "../../loader/plan-error.ts";

export interface RunningAgent extends ServedAgent {
  /** The `HOST:PORT` at which other agents reach this agent, or null if it runs alone. */
  readonly listen: string | null;
}

/** @throws LoadswarmError if the configuration is invalid or an address is in use */
export async function startAgent(config: AgentConfig): Promise<RunningAgent> {
  const served = await (await import("../../api/start.ts")).startAgent(config);
  return { ...served, listen: served.agent.addresses.map(hostPort).find((each) => each !== null) ?? null };
}

/** Publishes a plan with its files, and resolves to the run's id. @throws PlanError, which names `file` */
export async function publishOn(
  agent: Agent,
  text: string,
  file: string,
  blobs: ReadonlyMap<string, Uint8Array>,
): Promise<string> {
  for (const bytes of blobs.values()) await agent.addBlob(bytes);
  const published = await agent.commands.publish(text, null);
  if (published.ok) return published.run.spec.id;
  const hint = hintOfQueries(published.faults);
  throw new PlanError(file, published.faults, undefined, hint === null ? undefined : { hint });
}

/** Converts `/ip4/127.0.0.1/tcp/7400/p2p/…` to `127.0.0.1:7400`. Returns null if the multiaddr is not a TCP address. */
export function hostPort(multiaddr: string): string | null {
  const match = /^\/(ip4|ip6|dns[46]?)\/([^/]+)\/tcp\/(\d+)(?:\/|$)/.exec(multiaddr);
  if (match === null) return null;
  return match[1] === "ip6" ? `[${match[2]}]:${match[3]}` : `${match[2]}:${match[3]}`;
}
