// Serves the scripts of the oracle on loopback, and records every request that it receives.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createSecureServer } from "node:http2";
import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { acceptWebSockets } from "../../../support/servers/websocket.ts";
import { STAPLES } from "./staples.ts";

const PAGE = readFileSync(new URL("./scripts/data/page.html", import.meta.url));
const SHOP = readFileSync(new URL("./scripts/data/shop.json", import.meta.url));
const JSON_TYPE = { "content-type": "application/json" };
const COMPRESSORS = { gzip: gzipSync, deflate: deflateSync, br: brotliCompressSync, zstd: zstdCompressSync };

/** Each route is named by the first part of the path, and returns the status, headers and body of its response. */
const ROUTES = {
  status: ({ argument }) => [Number(argument), {}, ""],
  delay: ({ argument }) => new Promise((resolve) => setTimeout(resolve, Number(argument), [200, {}, "late"]).unref()),
  json: () => [200, JSON_TYPE, SHOP],
  page: () => [200, { "content-type": "text/html" }, PAGE],
  text: () => [200, { "content-type": "text/plain; charset=utf-8" }, "grüße, 世界"],
  bytes: ({ argument }) => [200, {}, Buffer.from(Array.from({ length: Number(argument) }, (_, at) => 255 - at))],
  echo: ({ request, body }) => [200, { "content-type": request.headers["content-type"] ?? "text/plain" }, body],
  headers: ({ query }) => [200, Object.fromEntries([...query.keys()].map((name) => [name, query.getAll(name)])), ""],
  encoded: ({ argument }) => [200, { "content-encoding": argument }, COMPRESSORS[argument]("squeezed ".repeat(20))],
  corrupt: () => [200, { "content-encoding": "gzip" }, "not gzip at all"],
  hops: ({ argument }) => (argument === "0" ? [200, {}, "arrived"] : [302, { location: `${argument - 1}` }, ""]),
  redirect: ({ argument, query }) => [
    Number(argument),
    { location: query.get("to"), "set-cookie": query.getAll("cookie") },
    "",
  ],
  switch: ({ request }) =>
    new Promise(() =>
      request.socket.write("HTTP/1.1 101 Switching Protocols\r\nupgrade: chat\r\nconnection: upgrade\r\n\r\n"),
    ),
  connection: ({ request }) => [200, {}, request.headers.connection],
  uses: ({ uses }) => [200, {}, String(uses)],
  cut: ({ request, query }) =>
    new Promise(() => {
      const [coding, body] = query.has("gzip") ? ["gzip", gzipSync("the start").subarray(0, -6)] : ["", "the start"];
      request.socket.write(`HTTP/1.1 200 OK\r\ncontent-encoding: ${coding}\r\ncontent-length: 100\r\n\r\n`);
      request.socket.end(body);
    }),
  reset: ({ request }) => new Promise(() => request.socket.resetAndDestroy()),
  cancel: ({ request }) => new Promise(() => request.stream.close(8)),
  digest: ({ request }) =>
    request.headers.authorization?.startsWith("Digest ")
      ? [200, {}, "welcome"]
      : [401, { "www-authenticate": 'Digest realm="shop", nonce="abc123", opaque="xyz", qop="auth"' }, ""],
};

export interface Received {
  readonly method: string;
  readonly url: string;
  readonly headers: Record<string, string[]>;
  readonly body: Buffer;
}

export async function startServer() {
  const received: Received[] = [];
  const usesBySocket = new WeakMap();
  const sockets = new Set();

  async function serve(request, response) {
    const uses = (usesBySocket.get(request.socket) ?? 0) + 1;
    usesBySocket.set(request.socket, uses);
    const body = Buffer.concat(await request.toArray());
    const headers = {};
    for (let at = 0; at < request.rawHeaders.length; at += 2)
      (headers[request.rawHeaders[at].toLowerCase()] ??= []).push(request.rawHeaders[at + 1]);
    received.push({ method: request.method, url: request.url, headers, body });
    const { pathname, searchParams: query } = new URL(`http://server${request.url}`);
    const [, name, argument] = pathname.split("/");
    const route = Object.hasOwn(ROUTES, name) ? ROUTES[name] : () => [200, {}, "ok"];
    const [status, head, content] = await route({ request, argument, query, body, uses });
    response.sendDate = false;
    response.writeHead(status, { ...head, "content-length": Buffer.byteLength(content) }).end(content);
  }

  const handle = (request, response) => serve(request, response).catch(() => response.destroy());
  const shouldUpgradeCallback = ({ headers }) => headers.upgrade === "websocket";
  let latestName = "";
  const SNICallback = (name, done) => {
    latestName = name;
    done(null);
  };
  const servers = [
    createServer({ keepAliveTimeout: 60_000, shouldUpgradeCallback }, handle),
    // Node staples nothing after it has asked for another key share, so the server takes the first one of both tools.
    createSecureServer(
      { key: KEY, cert: CERTIFICATE, allowHTTP1: true, SNICallback, ecdhCurve: "X25519MLKEM768:X25519" },
      handle,
    ),
  ];
  // The key of a handshake is random.
  const record = ({ method, url, headersDistinct }) =>
    received.push({ method, url, headers: { ...headersDistinct, "sec-websocket-key": [] }, body: Buffer.alloc(0) });
  for (const server of servers) acceptWebSockets(server, record);
  for (const server of servers) server.on("connection", (socket) => sockets.add(socket)).listen(0, "127.0.0.1");
  await Promise.all(servers.map((server) => once(server, "listening")));
  // The first label of the server's name says what is stapled.
  servers[1].on("OCSPRequest", (_certificate, _issuer, done) => done(null, STAPLES[latestName.split(".")[0]]));
  const [port, tlsPort] = servers.map((server) => server.address().port);
  return {
    received,
    port,
    tlsPort,
    close() {
      for (const server of servers) server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
