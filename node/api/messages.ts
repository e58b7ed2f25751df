// Defines the routes by which a command exchanges messages with the processes of its run, one agent at a time.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { LoadswarmError } from "../common/errors.ts";
import { readMailRequest } from "../engine/base/mail-schema.ts";
import { MAX_CALL_BYTES } from "../mesh/network.ts";
import { NOT_FOR_READ_ONLY } from "./access/authentication.ts";
import { RUN_PARAMS } from "./runs.ts";

const PATH = "/api/v1/runs/:run/messages";
const WHOSE = {
  member: { type: "string", maxLength: 200, description: "The id of any member of the swarm" },
  follower: { type: "string", maxLength: 100, description: "A random id. A member serves only the first that it sees" },
} as const;
const READ = {
  ...WHOSE,
  after: { type: "integer", minimum: 0, default: 0, description: "The number of messages read from that member" },
  waits: { type: "boolean", default: false, description: "With true, the response waits up to a second for a message" },
} as const;
const DELIVERY = {
  ...WHOSE,
  first: { type: "integer", minimum: 0, default: 0, description: "The number of messages sent to that member before" },
} as const;

interface Route {
  Params: { run: string };
  Querystring: { member: string; follower: string; after: number; waits: boolean; first: number };
  Body: string;
}

function schemaOf(summary: string, properties: object): object {
  return { summary, params: RUN_PARAMS, querystring: { type: "object", required: Object.keys(WHOSE), properties } };
}

export function messagesRoutes(server: FastifyInstance, agent: () => Agent): void {
  const reads =
    "Get the next messages of one agent's processes; this frees earlier ones, so a read-only token is refused";
  server.get<Route>(PATH, { schema: schemaOf(reads, READ), config: NOT_FOR_READ_ONLY }, async ({ params, query }) =>
    agent().messages.exchange(params.run, query.member, readMailRequest(query)),
  );
  const schema = schemaOf("Send messages to one agent's processes, as the command that has started the run", DELIVERY);
  server.post<Route>(PATH, { schema, bodyLimit: MAX_CALL_BYTES }, async ({ params, query, body }) =>
    agent().messages.exchange(params.run, query.member, readMailRequest({ ...query, letters: jsonOf(body) })),
  );
}

function jsonOf(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch (cause) {
    throw new LoadswarmError("USAGE", "the body is not JSON", "Send a list of messages.", cause);
  }
}
