// Runs a WebSocket server that echoes each message. It counts them, because the tools' own counts are not used.

import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { WebSocketServer } from "ws";

/** All connections of the benchmark of idle connections may wait to be accepted. */
const BACKLOG = 10_000;

export interface EchoServer extends Disposable {
  readonly url: string;
  readonly counts: { messages: number; open: number; mostOpen: number };
}

export async function startEchoServer(): Promise<EchoServer> {
  const counts = { messages: 0, open: 0, mostOpen: 0 };
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0, backlog: BACKLOG });
  server.on("connection", (socket) => {
    counts.mostOpen = Math.max(counts.mostOpen, ++counts.open);
    socket.on("close", () => counts.open--).on("error", () => {});
    socket.on("message", (data, binary) => {
      counts.messages++;
      socket.send(data, { binary });
    });
  });
  await once(server, "listening");
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, counts, [Symbol.dispose]: () => server.close() };
}
