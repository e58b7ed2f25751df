// Tests the HTTP/1.1 client against hostile targets. Each must cause the right kind of error, keep memory bounded and
// leave the next request unaffected.

import assert from "node:assert/strict";
import { createServer as createHttp2 } from "node:http2";
import { createServer, type Server, type Socket } from "node:net";
import { test } from "node:test";
import { createServer as createTls } from "node:tls";
import { DNS_REFRESH_MS } from "../../../../node/net/dns-cache.ts";
import type { Resolve } from "../../../../node/net/guard.ts";
import type { PreparedRequest } from "../../../../node/protocols/contract/driver.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { responding, clientOf, listen, OK, onRequest, requestTo } from "./servers.ts";

const HEAD = "HTTP/1.1 200 OK\r\n";
/** One request may grow memory by this much, which covers the socket buffers on both sides and uncollected garbage. */
const MEMORY_BYTES = 96 * 1024 * 1024;
const TIMEOUT_MS = 400;

/** Sends a piece over and over, as fast as the client reads it. */
function endless(socket: Socket, head: string, piece: string | Buffer): void {
  socket.write(head);
  const pump = (): void => {
    while (!socket.destroyed && socket.write(piece));
  };
  socket.on("drain", pump);
  pump();
}

/** Sends one piece every 20 ms, which is too slow to finish before the timeout. */
function drip(socket: Socket, head: string, byte: string): void {
  socket.write(head);
  const timer = setInterval(() => socket.write(byte), 20);
  socket.on("close", () => clearInterval(timer));
}

const MEGABYTE = "x".repeat(1024 * 1024);
const chunk = (data: string): string => `${data.length.toString(16)}\r\n${data}\r\n`;
const fields = (count: number, length: number): string =>
  Array.from({ length: count }, (_, i) => `x-${i}: ${"y".repeat(length)}\r\n`).join("");

interface Row {
  readonly what: string;
  readonly server: () => Server;
  readonly kind: string | null;
  readonly scheme?: "https";
  readonly more?: Partial<PreparedRequest>;
}

const row = (what: string, kind: string | null, server: () => Server, more: Partial<Row> = {}): Row => ({
  what,
  kind,
  server,
  ...more,
});
const counted = { more: { keepBody: false } };

const ROWS: readonly Row[] = [
  row("resets before it responds", "reset", () => onRequest((socket) => socket.resetAndDestroy())),
  row("resets on accept", "reset", () => createServer((socket) => socket.resetAndDestroy())),
  row("closes on accept", "reset", () => createServer((socket) => socket.end())),
  row("closes before it responds", "reset", () => onRequest((socket) => socket.end())),
  row("resets in the middle of the headers", "reset", () =>
    onRequest((socket) => socket.write(HEAD, () => socket.resetAndDestroy())),
  ),
  row("closes in the middle of the headers", "reset", () => onRequest((socket) => socket.end(HEAD))),
  row("closes in the middle of a body", "reset", () =>
    onRequest((socket) => socket.end(`${HEAD}content-length: 9\r\n\r\nabc`)),
  ),
  row("closes in the middle of a chunk", "reset", () =>
    onRequest((socket) => socket.end(`${HEAD}transfer-encoding: chunked\r\n\r\n9\r\nabc`)),
  ),
  row("closes before the last chunk", "reset", () =>
    onRequest((socket) => socket.end(`${HEAD}transfer-encoding: chunked\r\n\r\n3\r\nabc\r\n`)),
  ),
  row("never responds", "timeout", () => createServer()),
  row("stalls in the middle of the headers", "timeout", () => responding(`${HEAD}x: y`)),
  row("stalls in the middle of a body", "timeout", () => responding(`${HEAD}content-length: 9\r\n\r\nabc`)),
  row("trickles a header name", "timeout", () => onRequest((socket) => drip(socket, HEAD, "x"))),
  row("trickles a header value", "timeout", () => onRequest((socket) => drip(socket, `${HEAD}x: `, "y"))),
  row("trickles a body", "timeout", () =>
    onRequest((socket) => drip(socket, `${HEAD}content-length: 1000000\r\n\r\n`, "x")),
  ),
  row("trickles chunks", "timeout", () =>
    onRequest((socket) => drip(socket, `${HEAD}transfer-encoding: chunked\r\n\r\n`, chunk("x"))),
  ),
  row("announces 1 GB for a body that is kept", "generator", () =>
    responding(`${HEAD}content-length: 1073741824\r\n\r\n`),
  ),
  row(
    "announces 1 GB and one byte but sends nothing",
    "timeout",
    () => responding(`${HEAD}content-length: 1073741825\r\n\r\n`),
    counted,
  ),
  row("sends endless chunks for a body that is kept", "generator", () =>
    onRequest((socket) => endless(socket, `${HEAD}transfer-encoding: chunked\r\n\r\n`, chunk(MEGABYTE))),
  ),
  row(
    "sends endless tiny chunks for a body that is kept",
    "timeout",
    () => onRequest((socket) => endless(socket, `${HEAD}transfer-encoding: chunked\r\n\r\n`, chunk("x").repeat(1_000))),
    { more: { timeoutMs: 200 } },
  ),
  // The timeout is short enough to fire before a gigabyte has arrived, even on the fastest machine.
  row("sends an endless body", "timeout", () => onRequest((socket) => endless(socket, `${HEAD}\r\n`, MEGABYTE)), {
    more: { keepBody: false, timeoutMs: 50 },
  }),
  row("sends an endless header value", "protocol", () =>
    onRequest((socket) => endless(socket, `${HEAD}x: `, MEGABYTE)),
  ),
  row("sends endless headers", "protocol", () =>
    onRequest((socket) => endless(socket, HEAD, "x: y\r\n".repeat(1_000))),
  ),
  row("sends endless trailers", "protocol", () =>
    onRequest((socket) => endless(socket, `${HEAD}transfer-encoding: chunked\r\n\r\n0\r\n`, "x: y\r\n".repeat(1_000))),
  ),
  row("sends endless interim responses", "protocol", () =>
    onRequest((socket) => endless(socket, "", "HTTP/1.1 102 Processing\r\n\r\n".repeat(1_000))),
  ),
  row("sends an endless chunk extension", "protocol", () =>
    onRequest((socket) => endless(socket, `${HEAD}transfer-encoding: chunked\r\n\r\n5;`, "x".repeat(1_000))),
  ),
  row("sends 10,000 fields", "protocol", () => responding(`${HEAD}${fields(10_000, 10)}content-length: 2\r\n\r\nok`)),
  row("sends 1,000 fields", null, () => responding(`${HEAD}${fields(1_000, 10)}content-length: 2\r\n\r\nok`)),
  row("responds with garbage", "protocol", () =>
    responding(Buffer.from(Array.from({ length: 4_096 }, (_, i) => (i * 89 + 7) % 256))),
  ),
  row("sends the greeting of another protocol", "protocol", () =>
    createServer((socket) => socket.write("SSH-2.0-OpenSSH_9.6\r\n")),
  ),
  row("responds in HTTP/2", "protocol", () => createHttp2() as unknown as Server),
  row("switches to WebSocket", "protocol", () =>
    responding("HTTP/1.1 101 Switching Protocols\r\nupgrade: websocket\r\nconnection: upgrade\r\n\r\n"),
  ),
  row("responds with a TLS alert", "protocol", () =>
    onRequest((socket) => socket.write(Buffer.of(0x15, 3, 3, 0, 2, 2, 0x28))),
  ),
  row("speaks plain text on an https URL", "tls", () => createServer((socket) => socket.end(OK)), {
    scheme: "https",
  }),
  row("never finishes the handshake", "timeout", () => createServer(), { scheme: "https" }),
  row(
    "resets in the handshake",
    "reset",
    () => createServer((socket) => socket.once("data", () => socket.resetAndDestroy())),
    { scheme: "https" },
  ),
  row("speaks HTTP/2 only", "tls", () => createTls({ key: KEY, cert: CERTIFICATE, ALPNProtocols: ["h2"] }), {
    scheme: "https",
  }),
  row("has an untrusted certificate", "tls", () => createTls({ key: KEY, cert: CERTIFICATE }), {
    scheme: "https",
  }),
];

const memory = (): number => {
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
};

for (const { what, server, kind, scheme, more } of ROWS) {
  test(`a target that ${what} causes ${kind ?? "no error"}; memory is bounded and the next request succeeds`, async () => {
    await using target = await listen(server(), scheme);
    await using good = await listen(responding(OK));
    using client = clientOf();
    const before = memory();
    const exchange = await client.settle(
      requestTo(target.origin, { timeoutMs: kind === "timeout" ? TIMEOUT_MS : 60_000, ...more }),
    );
    const grown = memory() - before;
    assert.equal(exchange.error, kind);
    assert.ok(exchange.endMs >= exchange.startMs + (kind === "timeout" ? (more?.timeoutMs ?? TIMEOUT_MS) : 0));
    assert.ok(grown < MEMORY_BYTES, `${grown} bytes`);
    assert.equal((await client.settle(requestTo(good.origin))).body.toString(), "ok");
  });
}

test("a target that refuses the connection causes refused, and the next request succeeds", async () => {
  const gone = await listen(createServer());
  await gone[Symbol.asyncDispose]();
  await using good = await listen(responding(OK));
  using client = clientOf();
  const exchange = await client.settle(requestTo(gone.origin));
  assert.deepEqual([exchange.error, exchange.writtenMs, exchange.bytesSent], ["refused", 0, 0]);
  assert.equal((await client.settle(requestTo(good.origin))).error, null);
});

const failure = (code: string): Error => Object.assign(new Error(code), { code });
const at =
  (...addresses: string[]): Resolve =>
  (_, done) =>
    done(
      null,
      addresses.map((address) => ({ address, family: 4 })),
    );

const NAMES: readonly (readonly [string, Resolve, string])[] = [
  ["does not exist", (_, done) => done(failure("ENOTFOUND"), []), "dns"],
  ["fails to resolve temporarily", (_, done) => done(failure("EAI_AGAIN"), []), "dns"],
  ["has no address", at(), "dns"],
  ["resolves to the cloud metadata address", at("169.254.169.254"), "blocked"],
  ["resolves to an allowed and a forbidden address", at("127.0.0.1", "192.0.2.1"), "blocked"],
  ["never resolves", () => {}, "timeout"],
];

for (const [what, resolve, kind] of NAMES) {
  test(`a name that ${what} causes ${kind}; nothing is sent and the next request succeeds`, async () => {
    await using good = await listen(responding(OK));
    using client = clientOf({ loopbackOnly: true }, resolve);
    const exchange = await client.settle(
      requestTo(`http://shop.test:${good.port}`, { timeoutMs: kind === "timeout" ? 100 : 60_000 }),
    );
    assert.deepEqual([exchange.error, exchange.writtenMs, exchange.bytesSent], [kind, 0, 0]);
    assert.equal((await client.settle(requestTo(good.origin))).error, null);
    assert.equal(good.connections(), 1);
  });
}

test("every new answer for a name is checked", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  await using target = await listen(onRequest((socket, _, nth) => socket.end(nth === 1 ? OK : "")));
  let address = "127.0.0.1";
  using client = clientOf({ loopbackOnly: true }, (host, done) => at(address)(host, done));
  const request = requestTo(`http://shop.test:${target.port}`, { headers: ["connection", "close"] });
  assert.equal((await client.settle(request)).error, null);
  address = "192.0.2.1";
  t.mock.timers.tick(DNS_REFRESH_MS);
  assert.equal((await client.settle(request)).error, "blocked");
  address = "127.0.0.1";
  assert.equal((await client.settle(request)).error, null);
  assert.equal(target.connections(), 2);
});

test("a thousand concurrent requests to a target that resets them fail once each, and the next request succeeds", async () => {
  await using target = await listen(
    onRequest((socket, head) => (head.includes("/good") ? socket.write(OK) : socket.resetAndDestroy())),
  );
  using client = clientOf();
  const all = await Promise.all(Array.from({ length: 1_000 }, () => client.settle(requestTo(target.origin))));
  assert.deepEqual(new Set(all.map(({ error }) => error)), new Set(["reset"]));
  assert.equal((await client.settle(requestTo(target.origin, { path: "/good" }))).error, null);
});
