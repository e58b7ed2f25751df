// Tests that a client that reads the event stream gets every event, and that a stalled client is disconnected.

import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, it } from "node:test";
import fastify from "fastify";
import type { Agent } from "../../node/agent/agent.ts";
import { eventRoutes } from "../../node/api/events.ts";
import type { SwarmEvent } from "../../node/core/events.ts";

const listeners = new Set<(event: SwarmEvent) => void>();
const server = fastify({ forceCloseConnections: true });
let url: string;

before(async () => {
  const listen = (listener: (event: SwarmEvent) => void) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  };
  eventRoutes(server, () => ({ listen }) as unknown as Agent);
  await server.listen({ host: "127.0.0.1", port: 0 });
  url = `http://127.0.0.1:${(server.server.address() as AddressInfo).port}/api/v1/events`;
});

after(() => server.close());

const MEMBERS = 3000;

/** Emits the join events of the largest supported swarm in one turn of the event loop. */
function joinAll(): void {
  for (let i = 1; i <= MEMBERS; i++) {
    for (const listener of listeners)
      listener({ type: "joined", member: `member-${i}`, name: `loadswarm-${i}`, atMs: Date.now() });
  }
}

async function connect(): Promise<IncomingMessage> {
  const [response] = (await once(get(url), "response")) as [IncomingMessage];
  return response;
}

it("a reading client gets all events when thousands of members join at once", async () => {
  const response = await connect();
  joinAll();
  let text = "";
  for await (const chunk of response) {
    text += String(chunk);
    if (text.includes(`"loadswarm-${MEMBERS}"`)) break;
  }
  assert.equal(text.match(/^event: joined$/gm)?.length, MEMBERS);
});

it("a client that does not read is disconnected", async () => {
  const response = await connect();
  response.on("error", () => undefined);
  // The loop writes up to 40 MB, which is more than a socket's buffers hold.
  for (let i = 0; i < 100 && listeners.size > 0; i++) {
    joinAll();
    await new Promise(setImmediate);
  }
  assert.equal(listeners.size, 0);
});

it("HEAD gets 404 instead of an endless stream", { timeout: 10_000 }, async () => {
  assert.equal((await fetch(url, { method: "HEAD" })).status, 404);
});
