// Defines the API routes that list current and stored runs, and that return the plan of a run.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { MAX_HISTORY_RUNS } from "../agent/config/config.ts";
import { NOT_FOR_READ_ONLY } from "./access/authentication.ts";
import { RUN_PARAMS } from "./runs.ts";

const LIST_QUERY = {
  type: "object",
  properties: {
    limit: {
      type: "integer",
      minimum: 1,
      maximum: MAX_HISTORY_RUNS,
      default: 100,
      description: "Stored runs are added until the list has this length",
    },
    stored: { type: "boolean", default: true, description: "With false, the list has no stored runs and no verdicts" },
  },
} as const;

export function historyRoutes(server: FastifyInstance, agent: () => Agent): void {
  const list = "List the runs that the swarm remembers, newest first, and then its stored runs";
  server.get<{ Querystring: { limit: number; stored: boolean } }>(
    "/api/v1/runs",
    { schema: { summary: list, querystring: LIST_QUERY } },
    async ({ query }) => ({ runs: query.stored ? await agent().runsWithHistory(query.limit) : agent().runs() }),
  );
  const plan = "Get a run's plan with its credentials masked; one may be overlooked, so a read-only token is refused";
  server.get<{ Params: { run: string } }>(
    "/api/v1/runs/:run/plan",
    { schema: { summary: plan, params: RUN_PARAMS }, config: NOT_FOR_READ_ONLY },
    async ({ params }) => ({ plan: await agent().plan(params.run) }),
  );
}
