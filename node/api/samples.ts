// Defines the route from which the CLI reads a run's raw metric values for `--out`, one agent at a time.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { NOT_FOR_READ_ONLY } from "./access/authentication.ts";
import { RUN_PARAMS } from "./runs.ts";

const QUERY = {
  type: "object",
  required: ["member"],
  properties: {
    member: { type: "string", maxLength: 200, description: "The id of any member of the swarm" },
    after: { type: "integer", minimum: 0, default: 0, description: "The `next` of that member's previous page" },
    over: { type: "boolean", default: false, description: "True once the run has ended" },
  },
} as const;

export function samplesRoute(server: FastifyInstance, agent: () => Agent): void {
  const summary =
    "Get one agent's next samples of a run with --out; this frees earlier ones, so a read-only token is refused";
  server.get<{ Params: { run: string }; Querystring: { member: string; after: number; over: boolean } }>(
    "/api/v1/runs/:run/samples",
    { schema: { summary, params: RUN_PARAMS, querystring: QUERY }, config: NOT_FOR_READ_ONLY },
    async ({ params, query }) => agent().samples.read(params.run, query.member, query.after, query.over),
  );
}
