// Helpers for tests of what all drivers share: a way to send one request, recording servers, and an HTTP proxy.

import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, request as forward } from "node:http";
import { connect } from "node:net";
import { TargetGuard } from "../../node/net/guard.ts";
import { networkOf } from "../../node/net/network.ts";
import type { Exchange } from "../../node/protocols/contract/driver.ts";
import { Protocols } from "../../node/protocols/protocols.ts";

/** Only these names resolve, so no test asks a DNS server. */
const ADDRESSES = { "127.0.0.1": "127.0.0.1", localhost: "127.0.0.1", "other.test": "127.0.0.2" };

function resolve(name, done): void {
  if (name in ADDRESSES) done(null, [{ address: ADDRESSES[name], family: 4 }]);
  else done(Object.assign(new Error("not found"), { code: "ENOTFOUND" }), []);
}

/** Returns the drivers of one load thread, which may connect to 127.0.0.1 and to what `allow` lists. */
export function driversOf(t, ...allow: string[]) {
  const protocols = new Protocols(new TargetGuard({ allow: ["127.0.0.1", ...allow] }, resolve));
  t.after(() => protocols.close());
  const send = (origin: string, more = {}, { protocol = "http", vu = 0 } = {}) => {
    const request = { method: "GET", origin, path: "/", headers: [], body: null, timeoutMs: 20_000, keepBody: true };
    const sink = { vu, scenarioKey: "run/0", mayBegin: () => true, onDeferred() {} };
    return new Promise<Exchange>((onSettled) =>
      protocols.driverOf(protocol).send({ ...request, ...more }, { ...sink, onSettled }),
    );
  };
  return { protocols, send };
}

export function network(settings, secrets = {}, files = {}) {
  return networkOf(settings, { secrets, files });
}

/** Starts a server on a free port, and stops it after the test. `sockets` lists the connections that it accepted. */
export async function started(t, server, host = "127.0.0.1") {
  const sockets = [];
  server.on("connection", (socket) => sockets.push(socket.on("error", () => {})));
  await once(server.listen(0, host), "listening");
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { port: server.address().port, sockets };
}

export function digestOf(...pieces: Uint8Array[]): string {
  return pieces.reduce((hash, piece) => hash.update(piece), createHash("sha256")).digest("hex");
}

/** Responds with what it received, as JSON. */
export async function describeRequest(request, response): Promise<void> {
  const { socket, headers, url } = request;
  const facts = {
    url,
    host: headers.host ?? headers[":authority"],
    length: headers["content-length"],
    proxyAuthorization: headers["proxy-authorization"],
    port: socket.remotePort,
    serverName: socket.servername,
    isResumed: socket.isSessionReused?.(),
    client: socket.getPeerCertificate?.().subject?.CN,
  };
  const hash = createHash("sha256");
  for await (const bytes of request) hash.update(bytes);
  response.end(JSON.stringify({ ...facts, digest: hash.digest("hex") }));
}

/** Returns what `describeRequest` saw, or the reason of a failure. */
export function seenIn(exchange: Exchange) {
  return exchange.error === null ? JSON.parse(String(exchange.body)) : { failure: exchange.reason() };
}

/** Starts a proxy that leads every host to 127.0.0.1, and that demands these credentials if there are any. */
export async function startProxy(t, credentials?: string) {
  const seen: string[] = [];
  const admits = ({ method, url, headers }) => {
    seen.push(`${method} ${url}`);
    return credentials === undefined || headers["proxy-authorization"] === `Basic ${btoa(credentials)}`;
  };
  const server = createServer((request, response) => {
    if (!admits(request)) return void response.writeHead(407).end();
    const { port, pathname, search } = new URL(request.url);
    const { "proxy-authorization": _, ...headers } = request.headers;
    const options = { host: "127.0.0.1", port, path: pathname + search, method: request.method, headers, agent: false };
    request.pipe(forward(options, (answer) => answer.pipe(response.writeHead(answer.statusCode))));
  });
  server.on("connect", (request, socket) => {
    if (!admits(request)) return void socket.end("HTTP/1.1 407 Who\r\ncontent-length: 0\r\n\r\n");
    const target = connect(Number(request.url.split(":").at(-1)), "127.0.0.1", () => {
      socket.write("HTTP/1.1 200 Connection established\r\n\r\n");
      socket.pipe(target).pipe(socket);
    });
    target.on("error", () => socket.destroy());
    socket.on("close", () => target.destroy());
  });
  const { port, sockets } = await started(t, server);
  return { url: `http://127.0.0.1:${port}`, port, seen, sockets };
}
