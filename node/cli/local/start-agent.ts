// Starts an agent inside the command's own process. Only the commands that need an agent load this file.

import type { Logger } from "../../agent/log.ts";
import type { PlanAtStart } from "../../agent/publish-at-start.ts";
import type { AgentConfig } from "../../api/start.ts";
import type { Summary } from "../../core/summary-type.ts";
import { PlanError } from "../../loader/plan-error.ts";
import type { SampleSource } from "../../metrics/samples/page.ts";
import type { MessageSource } from "../follow/messages.ts";
import type { LogPage } from "../follow/script-log.ts";

export interface RunningAgent {
  readonly member: string;
  /** The origin that the agent's HTTP API is bound to, or null if the API is disabled. */
  readonly apiUrl: string | null;
  /** The `HOST:PORT` at which other agents reach this agent, or null if it runs alone. */
  readonly listen: string | null;
  readonly log: Logger;
  /** Publishes a plan and resolves to the run's id. @throws PlanError, which names `file` */
  publish(text: string, file: string, blobs?: ReadonlyMap<string, Uint8Array>): Promise<string>;
  /** Publishes the plan once enough agents have joined. Aborting `signal` cancels the wait and rejects the promise. */
  publishAtStart(plan: PlanAtStart, signal: AbortSignal): Promise<unknown>;
  summary(run: string, tablesAtSeconds?: number): Promise<Summary>;
  logs(run: string, after: number): LogPage | Promise<LogPage>;
  setupData(run: string): Promise<string | null>;
  samples(run: string): SampleSource;
  messages(run: string): MessageSource;
  stop(run: string): Promise<unknown>;
  /** Resolves when this agent has finished its work for the run. */
  untilOver(run: string): Promise<void>;
  /** Leaves the swarm gracefully, after other agents have taken over this agent's load. */
  leave(): Promise<void>;
}

/** Starts the agent. @throws LoadswarmError if the configuration is invalid or an address is in use */
export async function startAgent(config: AgentConfig): Promise<RunningAgent> {
  const api = await import("../../api/start.ts");
  const { agent, apiUrl, leave } = await api.startAgent(config);
  return {
    member: agent.member,
    log: agent.log,
    apiUrl,
    listen: agent.addresses.map(hostPort).find((each) => each !== null) ?? null,
    async publish(text, file, blobs = new Map()) {
      for (const bytes of blobs.values()) await agent.addBlob(bytes);
      const published = await agent.publish(text, null);
      if (!published.ok) throw new PlanError(file, published.faults);
      return published.run.spec.id;
    },
    publishAtStart: async (plan, signal) => {
      const { publishAtStart } = await import("../../agent/publish-at-start.ts");
      return publishAtStart(agent, plan, signal);
    },
    summary: (run, tablesAtSeconds) => agent.summary(run, tablesAtSeconds),
    logs: (run, after) => agent.logs(run, after),
    setupData: (run) => agent.setupData(run),
    samples: (run) => ({ members: async () => agent.members(), read: (...which) => agent.samples.read(run, ...which) }),
    messages: (run) => ({
      members: async () => agent.members(),
      exchange: (...which) => agent.messages.exchange(run, ...which),
      open: (...which) => agent.messages.open(run, ...which),
    }),
    stop: (run) => agent.stop(run),
    untilOver: (run) => agent.untilOver(run),
    leave,
  };
}

/** Converts `/ip4/127.0.0.1/tcp/7400/p2p/…` to `127.0.0.1:7400`. Returns null if the multiaddr is not a TCP address. */
export function hostPort(multiaddr: string): string | null {
  const match = /^\/(ip4|ip6|dns[46]?)\/([^/]+)\/tcp\/(\d+)(?:\/|$)/.exec(multiaddr);
  if (match === null) return null;
  return match[1] === "ip6" ? `[${match[2]}]:${match[3]}` : `${match[2]}:${match[3]}`;
}
