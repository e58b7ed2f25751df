// Provides scripted targets and a client wrapper for the tests of the protocol drivers.

import assert from "node:assert/strict";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { type GuardPolicy, type Resolve, TargetGuard } from "../../../../node/net/guard.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../../../../node/protocols/contract/driver.ts";
import { Protocols } from "../../../../node/protocols/protocols.ts";

export interface Listening extends AsyncDisposable {
  readonly origin: string;
  readonly port: number;
  /** Returns the number of connections accepted so far. */
  readonly connections: () => number;
  /** Closes all open connections and waits until they are gone. */
  readonly hangUp: () => Promise<void>;
}

/** Listens on a free port. Disposing of the result closes the server and all its connections. */
export async function listen(server: Server, scheme = "http", host = "127.0.0.1"): Promise<Listening> {
  const sockets = new Set<Socket>();
  let connections = 0;
  server.on("connection", (socket: Socket) => {
    connections++;
    sockets.add(socket);
    // Socket errors are expected, because many tests make the client close or reset the connection.
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
  });
  server.on("tlsClientError", () => {});
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  const { port } = server.address() as AddressInfo;
  return {
    port,
    origin: `${scheme}://${host}:${port}`,
    connections: () => connections,
    async hangUp() {
      const all = [...sockets].map((socket) => new Promise((closed) => socket.once("close", closed)));
      for (const socket of sockets) socket.end();
      await Promise.all(all);
    },
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await new Promise((closed) => server.close(closed));
    },
  };
}

/** Creates a server that calls `act` with the socket and the head of each request. It does not parse request bodies. */
export function onRequest(act: (socket: Socket, head: string, nth: number) => void): Server {
  return createServer((socket) => {
    let text = "";
    let nth = 0;
    socket.on("data", (chunk: Buffer) => {
      text += chunk.toString("latin1");
      for (let end = text.indexOf("\r\n\r\n"); end >= 0; end = text.indexOf("\r\n\r\n")) {
        const head = text.slice(0, end);
        text = text.slice(end + 4);
        act(socket, head, ++nth);
      }
    });
  });
}

export const OK = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
export const responding = (bytes: string | Buffer): Server =>
  onRequest((socket) => socket.write(bytes, "latin1" as never));

export function requestTo(origin: string, more: Partial<PreparedRequest> = {}): PreparedRequest {
  return { method: "GET", origin, path: "/", headers: [], body: null, timeoutMs: 5_000, keepBody: true, ...more };
}

/** These sink methods always allow a request to begin. */
export const READY: Omit<Sink, "onSettled"> = { mayBegin: () => true, onDeferred: () => assert.fail("held") };

export interface Client extends Driver, Disposable {
  settle(request: PreparedRequest): Promise<Exchange>;
  /** Sends a request like `settle`, and also returns the call so that the test can abort it. */
  start(request: PreparedRequest): { readonly call: Call; readonly settled: Promise<Exchange> };
}

export function clientOf(policy: GuardPolicy = { loopbackOnly: true }, resolve?: Resolve): Client {
  const protocols = new Protocols(new TargetGuard(policy, resolve));
  const driver = {
    send: (request, sink) =>
      protocols
        .driverOf(request.rpc ? "grpc" : request.message?.mqtt ? "mqtt" : request.message ? "socket" : "http")
        .send(request, sink),
    close: () => protocols.close(),
  };
  const start: Client["start"] = (request) => {
    const { promise, resolve: onSettled } = Promise.withResolvers<Exchange>();
    return { call: driver.send(request, { ...READY, onSettled }), settled: promise };
  };
  return {
    send: (request, sink) => driver.send(request, sink),
    close: () => driver.close(),
    start,
    settle: (request) => start(request).settled,
    [Symbol.dispose]: () => driver.close(),
  };
}
