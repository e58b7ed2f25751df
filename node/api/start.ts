// Starts an agent together with its API. The API starts first, because its address is advertised to other agents.

import { hostname } from "node:os";
import type { FastifyInstance } from "fastify";
import { Agent } from "../agent/agent.ts";
import { type AgentConfig as OwnConfig, checkConfig } from "../agent/config/config.ts";
import type { PhaseWait } from "../agent/phase-wait.ts";
import type { LocustFormHandler } from "../common/locust-form.ts";

/** If `locustForm` is set, the web console shows a form that starts the locustfile given to `loadswarm locust`. */
export type AgentConfig = OwnConfig & { readonly locustForm?: LocustFormHandler | undefined };

export interface ServedAgent {
  readonly agent: Agent;
  /** The origin (scheme, host and port) at which the HTTP API listens, or null if the API is disabled. */
  readonly apiUrl: string | null;
  /** The origin at which the health server listens, or null if the probes have no separate port. */
  readonly healthUrl: string | null;
  /** Leaves the swarm gracefully. Other agents take over this agent's part of the load before its servers close. */
  leave(phase?: PhaseWait): Promise<void>;
}

/** Starts the HTTP servers and the agent. If any step fails, closes what was started and rethrows the error. */
export async function startAgent(config: AgentConfig): Promise<ServedAgent> {
  const checked = checkConfig(config);
  let running: Agent | null = null;
  const servers: FastifyInstance[] = [];
  const close = () => Promise.all(servers.map((server) => server.close()));
  const urlOf = ({ server, url }: { server: FastifyInstance; url: string }): string => {
    servers.push(server);
    return url;
  };
  try {
    const { api, health } = checked;
    // Import lazily, so that an agent without an HTTP server does not load fastify.
    const http = () => import("./server.ts");
    const apiUrl = api && urlOf(await (await http()).serveApi(api, () => running, checked, config.locustForm));
    const healthUrl = health && urlOf(await (await http()).serveHealth(health, () => running));
    const agent = await Agent.start(checked, advertised(apiUrl));
    running = agent;
    return {
      agent,
      apiUrl,
      healthUrl,
      // Close the servers only after other agents have taken over the load, as clients may still request results.
      leave: async (phase) => {
        await agent.leave(phase);
        await close();
      },
    };
  } catch (cause) {
    await close();
    throw cause;
  }
}

/** Replaces a wildcard address in the API URL with the host name, because other machines cannot connect to 0.0.0.0. */
function advertised(apiUrl: string | null): string {
  return apiUrl?.replace(/\/\/(0\.0\.0\.0|\[::\]):/, () => `//${hostname()}:`) ?? "";
}
