// Serves the health probes and the /metrics endpoint.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { createExposition } from "./exposition.ts";
import { singleFlight } from "./single-flight.ts";

/** Registers the read-only routes, which are safe to expose to other machines. `now` returns milliseconds. */
export function healthRoutes(server: FastifyInstance, agent: () => Agent, now = () => performance.now()): void {
  // The agent is live while its event loop responds. It is ready as soon as it accepts commands, even without peers.
  server.get("/livez", { schema: { summary: "Liveness probe: the process responds" } }, async () => ({ ok: true }));
  for (const path of ["/readyz", "/healthz"]) {
    server.get(path, { schema: { summary: "Readiness probe: the agent accepts commands" } }, async () => ({
      ok: true,
      member: agent().member,
    }));
  }
  const exposition = createExposition();
  // Scrapes share one result, because rendering 1,000 series blocks the agent's main thread for 100 ms.
  const metrics = singleFlight(async () => exposition(agent().readings()), now);
  server.get(
    "/metrics",
    { schema: { summary: "Get this agent's metrics, for a Prometheus scraper" } },
    async (_request, reply) => {
      const { type, text } = await metrics();
      reply.type(type);
      return text;
    },
  );
}
