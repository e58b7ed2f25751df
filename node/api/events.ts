// Streams the swarm events that this agent sees to clients, as server-sent events.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { LoadswarmError } from "../common/errors.ts";
import { printableLines } from "../common/printable.ts";

/** The number of open event streams is limited, so that forgotten browser tabs cannot exhaust the agent. */
const MAX_STREAMS = 64;
const KEEPALIVE_MS = 15_000;
/**
 * Each client may have this many bytes buffered. A lower limit would disconnect healthy clients when a swarm of
 * thousands of members emits many events at once. A higher limit would let stalled clients use more memory.
 */
const MAX_WAITING_BYTES = 1024 * 1024;

export function eventRoutes(server: FastifyInstance, agent: () => Agent): void {
  let streams = 0;
  const schema = { summary: "Stream membership changes, share changes and run states as server-sent events" };
  // HEAD is disabled, because its response would be a stream that never ends.
  server.get("/api/v1/events", { schema, exposeHeadRoute: false }, (_request, reply) => {
    const running = agent();
    if (streams >= MAX_STREAMS)
      throw new LoadswarmError("UNREACHABLE", "too many event streams are open", "close one of them and try again");
    streams++;
    reply.hijack();
    const stream = reply.raw;
    // `x-accel-buffering` stops an nginx in front of the agent from buffering the events.
    stream.writeHead(200, {
      "content-type": "text/event-stream",
      "cache-control": "no-store",
      "x-accel-buffering": "no",
    });
    stream.write(": connected\n\n");
    // A client that stops reading is disconnected, so that its buffer cannot grow without bound.
    const write = (text: string) => {
      stream.write(text);
      if (stream.writableLength > MAX_WAITING_BYTES) stream.destroy();
    };
    const unlisten = running.listen((event) =>
      write(`event: ${event.type}\ndata: ${printableLines(JSON.stringify(event))}\n\n`),
    );
    const keepalive = setInterval(() => write(": alive\n\n"), KEEPALIVE_MS);
    stream.on("close", () => {
      streams--;
      clearInterval(keepalive);
      unlisten();
    });
  });
}
