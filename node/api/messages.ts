// Defines the routes by which a CLI command exchanges messages with its run's child processes, one agent at a time.

import { type IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { pipeline } from "node:stream";
import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { usageError } from "../common/errors.ts";
import { PUSH_PROTOCOL, readMailRequest } from "../engine/mailbox/mail-schema.ts";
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
  const upgraded = routeUpgrades(server);
  server.post<Route>(PATH, { schema, bodyLimit: MAX_CALL_BYTES }, async ({ params, query, body, socket }, reply) => {
    const { messages } = agent();
    if (!upgraded.has(socket))
      return messages.exchange(params.run, query.member, readMailRequest({ ...query, letters: jsonOf(body) }));
    const stream = await messages.open(params.run, query.member, query.follower);
    reply.raw.on("finish", () => pipeline(socket, stream, socket, () => socket.destroy()));
    return reply.code(101).headers({ connection: "upgrade", upgrade: PUSH_PROTOCOL }).send();
  });
}

/** Passes HTTP upgrade requests through Fastify's usual checks and routes. Returns a live set of their sockets. */
function routeUpgrades(server: FastifyInstance): ReadonlySet<Socket> {
  const sockets = new Set<Socket>();
  // Upgrade only to `PUSH_PROTOCOL`. Clients that offer another protocol, such as h2c, get a normal response.
  const shouldUpgradeCallback = ({ method, headers }: IncomingMessage): boolean =>
    method === "POST" && headers.upgrade === PUSH_PROTOCOL && headers["content-length"] === "0";
  Object.assign(server.server, { shouldUpgradeCallback }).on("upgrade", (request: IncomingMessage, socket: Socket) => {
    sockets.add(socket.on("error", () => {}).on("close", () => sockets.delete(socket)));
    const response = new ServerResponse(request);
    response.on("finish", () => response.statusCode === 101 || socket.destroySoon()).assignSocket(socket);
    server.routing(request, response);
  });
  server.addHook("preClose", async () => sockets.forEach((socket) => socket.destroy()));
  return sockets;
}

function jsonOf(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch (cause) {
    throw usageError("the body is not JSON", "Send a list of messages.", cause);
  }
}
