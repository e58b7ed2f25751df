// Tests the HTTP/2 client against hostile targets. Each must cause the right kind of error, keep memory bounded and
// leave the next request unaffected.

import assert from "node:assert/strict";
import { createServer, type Server, type Socket } from "node:net";
import { test } from "node:test";
import { createServer as createTls } from "node:tls";
import { DNS_REFRESH_MS } from "../../../../node/net/dns-cache.ts";
import type { Resolve } from "../../../../node/net/guard.ts";
import type { PreparedRequest } from "../../../../node/protocols/contract/driver.ts";
import { STREAM_WINDOW_BYTES } from "../../../../node/protocols/http/h2/limits.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { responding as respondingHttp1, clientOf, listen, onRequest } from "../h1/servers.ts";
import {
  responding,
  block,
  CONTINUATION,
  data,
  DATA,
  END_HEADERS,
  END_STREAM,
  frame,
  goaway,
  head,
  HEADERS,
  ok,
  PING,
  PRIORITY,
  PUSH_PROMISE,
  request2,
  reset,
  RST_STREAM,
  SETTINGS,
  settings,
  scriptedServer,
  u32,
  WINDOW_UPDATE,
} from "./servers.ts";

/** One request may grow memory by this much, which covers the socket buffers on both sides and uncollected garbage. */
const MEMORY_BYTES = 96 * 1024 * 1024;
/**
 * This timeout is for cases that expect a timeout. All other cases get WAIT_MS, so that a busy machine cannot fail
 * them.
 */
const TIMEOUT_MS = 400;
const WAIT_MS = 10_000;
const MEGABYTE = 1024 * 1024;

/** Sends a piece over and over, as fast as the client reads it. */
function endless(socket: Socket, start: Buffer, piece: Buffer): void {
  socket.write(start);
  const pump = (): void => {
    while (!socket.destroyed && socket.write(piece));
  };
  socket.on("drain", pump);
  pump();
}

/** Creates a target that responds to a request by repeating the same frame forever. */
const flooding = (
  piece: (stream: number) => Buffer,
  start: (stream: number) => Buffer = () => Buffer.alloc(0),
): Server =>
  scriptedServer({
    onRequest: ({ socket }, stream) => {
      const one = piece(stream);
      endless(socket, start(stream), Buffer.concat(new Array<Buffer>(Math.ceil(MEGABYTE / 4 / one.length)).fill(one)));
    },
  });

/** Creates a target that sends an endless body as fast as flow control allows. */
function endlessBodyServer(): Server {
  return scriptedServer({
    onRequest: ({ socket }, stream) => {
      socket.write(head(stream));
      pour(socket, stream, STREAM_WINDOW_BYTES);
    },
    onFrame: ({ socket }, { type, payload, stream }) => {
      if (type === WINDOW_UPDATE && stream > 0) pour(socket, stream, payload.readUInt32BE(0));
    },
  });
  function pour(socket: Socket, stream: number, bytes: number): void {
    for (let sent = 0; sent < bytes && !socket.destroyed; sent += 16_384) {
      socket.write(data(stream, Buffer.alloc(Math.min(16_384, bytes - sent)), 0));
    }
  }
}

const fields = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => [`x-${i}`, "y".repeat(10)]).flat();
/** Builds a header block with `count` fields, split over HEADERS and CONTINUATION frames. */
function longHeaders(stream: number, count: number): Buffer {
  const bytes = block(":status", "200", ...fields(count));
  const frames: Buffer[] = [];
  for (let from = 0; from < bytes.length; from += 16_384) {
    const isLast = from + 16_384 >= bytes.length;
    const flags = (isLast ? END_HEADERS : 0) | (from === 0 ? END_STREAM : 0);
    frames.push(frame(from === 0 ? HEADERS : CONTINUATION, flags, stream, bytes.subarray(from, from + 16_384)));
  }
  return Buffer.concat(frames);
}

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
const responds = (
  what: string,
  kind: string | null,
  respond: (stream: number) => Buffer,
  more: Partial<Row> = {},
): Row => row(what, kind, () => responding(respond), more);
const greets = (what: string, kind: string | null, greeting: Buffer, more: Partial<Row> = {}): Row =>
  row(what, kind, () => responding((stream) => ok(stream), greeting), more);
const counted = { more: { keepBody: false } };
const posting = { more: { method: "POST", body: "x".repeat(200_000) } };
const headersFrame = (stream: number, flags: number, ...all: readonly string[]): Buffer =>
  frame(HEADERS, flags, stream, block(...all));
const WHOLE = END_HEADERS | END_STREAM;

const CONNECTIONS: readonly Row[] = [
  row("resets on accept", "reset", () => createServer((socket) => socket.resetAndDestroy())),
  row("closes on accept", "reset", () => createServer((socket) => socket.end())),
  row("never sends SETTINGS", "timeout", () => createServer()),
  row("never responds", "timeout", () => scriptedServer({})),
  row("resets when the request arrives", "reset", () =>
    scriptedServer({ onRequest: ({ socket }) => socket.resetAndDestroy() }),
  ),
  row("closes when the request arrives", "reset", () => scriptedServer({ onRequest: ({ socket }) => socket.end() })),
  row("closes in the middle of a frame", "reset", () =>
    scriptedServer({ onRequest: ({ socket }, stream) => socket.end(ok(stream).subarray(0, 12)) }),
  ),
  row("closes in the middle of a body", "reset", () =>
    scriptedServer({
      onRequest: ({ socket }, stream) => socket.end(Buffer.concat([head(stream), data(stream, "abc", 0)])),
    }),
  ),
  responds("stalls in the middle of a frame", "timeout", (stream) => ok(stream).subarray(0, 12)),
  responds("stalls in the middle of a body", "timeout", (stream) =>
    Buffer.concat([head(stream), data(stream, "abc", 0)]),
  ),
  greets(
    "sends garbage as its preface",
    "protocol",
    Buffer.from(Array.from({ length: 4_096 }, (_, i) => (i * 89 + 7) % 256)),
  ),
  greets("sends the greeting of another protocol", "protocol", Buffer.from("SSH-2.0-OpenSSH_9.6\r\n")),
  greets("does not begin with SETTINGS", "protocol", frame(PING, 0, 0, "12345678")),
  greets("acknowledges SETTINGS before sending its own", "protocol", frame(SETTINGS, 1, 0)),
  row("responds in HTTP/1.1", "version", () =>
    respondingHttp1("HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n"),
  ),
  row("sends an HTTP/1.1 response on accept", "version", () =>
    createServer((socket) => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n")),
  ),
  row("responds with a TLS alert", "protocol", () =>
    onRequest((socket) => socket.write(Buffer.of(0x15, 3, 3, 0, 2, 2, 0x28))),
  ),
  responds("responds with garbage", "protocol", () =>
    Buffer.from(Array.from({ length: 4_096 }, (_, i) => (i * 89 + 7) % 256)),
  ),
  row(
    "speaks plain text on an https URL",
    "tls",
    () => createServer((socket) => socket.end("HTTP/1.1 200 OK\r\n\r\n")),
    { scheme: "https" },
  ),
  row("never finishes the handshake", "timeout", () => createServer(), { scheme: "https" }),
  row("has an untrusted certificate", "tls", () => createTls({ key: KEY, cert: CERTIFICATE, ALPNProtocols: ["h2"] }), {
    scheme: "https",
  }),
];

const RESPONSES: readonly Row[] = [
  responds("has no status", "protocol", (stream) => headersFrame(stream, WHOLE, "x", "y")),
  responds("has an invalid status", "protocol", (stream) => headersFrame(stream, WHOLE, ":status", "20x")),
  responds("has two statuses", "protocol", (stream) => headersFrame(stream, WHOLE, ":status", "200", ":status", "200")),
  responds("has its status after a regular header", "protocol", (stream) =>
    headersFrame(stream, WHOLE, "x", "y", ":status", "200"),
  ),
  responds("has a request pseudo-header", "protocol", (stream) =>
    headersFrame(stream, WHOLE, ":status", "200", ":path", "/"),
  ),
  responds("has an upper-case header name", "protocol", (stream) => head(stream, WHOLE, "X", "y")),
  responds("has a header name with a space", "protocol", (stream) => head(stream, WHOLE, "x y", "z")),
  responds("has a line break in a value", "protocol", (stream) => head(stream, WHOLE, "x", "a\r\nb: c")),
  responds("has a connection-specific header", "protocol", (stream) =>
    head(stream, WHOLE, "transfer-encoding", "chunked"),
  ),
  responds("switches protocols", "protocol", (stream) => headersFrame(stream, END_HEADERS, ":status", "101")),
  responds("ends with an interim status", "protocol", (stream) => headersFrame(stream, WHOLE, ":status", "103")),
  responds("has two different lengths", "protocol", (stream) =>
    head(stream, WHOLE, "content-length", "0", "content-length", "1"),
  ),
  responds("has an invalid length", "protocol", (stream) => head(stream, WHOLE, "content-length", "-1")),
  responds("is longer than its content-length", "protocol", (stream) =>
    Buffer.concat([head(stream, END_HEADERS, "content-length", "1"), data(stream, "ok")]),
  ),
  responds("is longer than its content-length and never ends", "protocol", (stream) =>
    Buffer.concat([head(stream, END_HEADERS, "content-length", "1"), data(stream, "ok", 0)]),
  ),
  responds("is shorter than its content-length", "protocol", (stream) =>
    Buffer.concat([head(stream, END_HEADERS, "content-length", "3"), data(stream, "ok")]),
  ),
  responds("has DATA before its headers", "protocol", (stream) => data(stream, "ok")),
  responds("has a body with status 204", "protocol", (stream) =>
    Buffer.concat([headersFrame(stream, END_HEADERS, ":status", "204"), data(stream, "ok")]),
  ),
  responds("has a body although the request was HEAD", "protocol", (stream) => ok(stream), {
    more: { method: "HEAD" },
  }),
  responds("has a trailer with a status", "protocol", (stream) =>
    Buffer.concat([head(stream), headersFrame(stream, WHOLE, ":status", "200")]),
  ),
  responds("has a second set of response headers", "protocol", (stream) => Buffer.concat([head(stream), head(stream)])),
  responds("has 1,000 fields", null, (stream) => longHeaders(stream, 1_000)),
  responds("has 10,000 fields", "protocol", (stream) => longHeaders(stream, 10_000)),
  responds("refers to an empty dynamic table", "protocol", (stream) => frame(HEADERS, WHOLE, stream, [0x88, 0xbe])),
  responds("announces 1 GB for a body that is kept", "generator", (stream) =>
    head(stream, END_HEADERS, "content-length", "1073741824"),
  ),
  responds(
    "announces 1 GB and one byte but sends nothing",
    "timeout",
    (stream) => head(stream, END_HEADERS, "content-length", "1073741825"),
    counted,
  ),
  row("sends 1 GB for a body that is kept", "generator", () => endlessBodyServer()),
  row("sends 1 GB for a body that is only counted", "timeout", () => endlessBodyServer(), counted),
  responds("is reset with REFUSED_STREAM", "refused", (stream) => reset(stream, 7)),
  responds("is reset with CANCEL", "reset", (stream) => Buffer.concat([head(stream), reset(stream, 8)])),
  responds("is reset with INTERNAL_ERROR", "reset", (stream) => reset(stream, 2)),
  responds("is reset with PROTOCOL_ERROR", "protocol", (stream) => reset(stream, 1)),
  responds("is reset with INADEQUATE_SECURITY", "tls", (stream) => reset(stream, 0xc)),
  responds("is reset with HTTP_1_1_REQUIRED", "protocol", (stream) => reset(stream, 0xd)),
  responds("is reset with NO_ERROR before it is complete", "reset", (stream) =>
    Buffer.concat([head(stream), reset(stream, 0)]),
  ),
];

const FRAMES: readonly Row[] = [
  responds("PUSH_PROMISE", "protocol", (stream) =>
    frame(PUSH_PROMISE, END_HEADERS, stream, Buffer.concat([u32(2), block(":path", "/")])),
  ),
  responds("an oversized frame", "protocol", (stream) => frame(DATA, 0, stream, Buffer.alloc(16_385))),
  responds("DATA on stream 0", "protocol", () => data(0, "ok")),
  responds("DATA on a stream that was not opened", "protocol", () => data(99, "ok")),
  responds("DATA on an even-numbered stream", "protocol", () => data(2, "ok")),
  responds("HEADERS on a stream that was not opened", "protocol", () => head(99)),
  responds("RST_STREAM on a stream that was not opened", "protocol", () => reset(99, 8)),
  responds("RST_STREAM on stream 0", "protocol", () => reset(0, 8)),
  responds("RST_STREAM of the wrong length", "protocol", (stream) => frame(RST_STREAM, 0, stream, "123")),
  responds("PING of the wrong length", "protocol", () => frame(PING, 0, 0, "1234567")),
  responds("PRIORITY of the wrong length", "protocol", (stream) => frame(PRIORITY, 0, stream, "1234")),
  responds("SETTINGS of the wrong length", "protocol", () => frame(SETTINGS, 0, 0, "12345")),
  responds("SETTINGS on a stream", "protocol", (stream) => frame(SETTINGS, 0, stream)),
  responds("a SETTINGS acknowledgement with a payload", "protocol", () => frame(SETTINGS, 1, 0, "123456")),
  responds("SETTINGS that enable push", "protocol", () => settings(2, 1)),
  responds("SETTINGS with an initial window above the maximum", "protocol", () => settings(4, 0x8000_0000)),
  responds("SETTINGS with a frame size below the minimum", "protocol", () => settings(5, 100)),
  responds("an unknown setting", null, (stream) => Buffer.concat([settings(0xabcd, 7), ok(stream)])),
  responds("an unknown frame type", null, (stream) => Buffer.concat([frame(0xcd, 7, stream, "x"), ok(stream)])),
  responds("a WINDOW_UPDATE of zero", "protocol", () => frame(WINDOW_UPDATE, 0, 0, u32(0))),
  responds("a WINDOW_UPDATE that overflows the connection's window", "protocol", () =>
    frame(WINDOW_UPDATE, 0, 0, u32(0x7fff_ffff)),
  ),
  responds("a WINDOW_UPDATE that overflows a stream's window", "protocol", (stream) =>
    frame(WINDOW_UPDATE, 0, stream, u32(0x7fff_ffff)),
  ),
  responds("GOAWAY of the wrong length", "protocol", () => frame(7, 0, 0, "1234567")),
  responds("another frame inside a header block", "protocol", (stream) =>
    Buffer.concat([frame(HEADERS, 0, stream, [0x88]), frame(PING, 0, 0, "12345678")]),
  ),
  responds("CONTINUATION without HEADERS", "protocol", (stream) => frame(CONTINUATION, END_HEADERS, stream, [0x88])),
  responds("HEADERS with more padding than payload", "protocol", (stream) =>
    frame(HEADERS, WHOLE | 8, stream, [9, 0x88]),
  ),
  responds("GOAWAY with an error and then stalls", "timeout", (stream) => goaway(stream, 1)),
  row("GOAWAY with an error and then closes", "protocol", () =>
    scriptedServer({ onRequest: ({ socket }, stream) => socket.end(goaway(stream, 1)) }),
  ),
  row("endless DATA regardless of flow control", "generator", () =>
    flooding(
      (stream) => data(stream, Buffer.alloc(16_384), 0),
      (stream) => head(stream),
    ),
  ),
  row("endless SETTINGS", "protocol", () => flooding(() => settings(4, 70_000))),
  row("endless PINGs", "protocol", () => flooding(() => frame(PING, 0, 0, "12345678"))),
  row("endless RST_STREAMs", "reset", () => flooding((stream) => reset(stream, 8))),
  row("endless empty DATA frames", "protocol", () =>
    flooding(
      (stream) => data(stream, "", 0),
      (stream) => head(stream),
    ),
  ),
  row("endless PRIORITY frames", "protocol", () => flooding((stream) => frame(PRIORITY, 0, stream, [0, 0, 0, 0, 0]))),
  row("endless WINDOW_UPDATEs", "protocol", () => flooding(() => frame(WINDOW_UPDATE, 0, 0, u32(1)))),
  row("endless interim responses", "protocol", () =>
    flooding((stream) => headersFrame(stream, END_HEADERS, ":status", "103")),
  ),
  row("endless CONTINUATION frames", "protocol", () =>
    flooding(
      (stream) => frame(CONTINUATION, 0, stream, Buffer.alloc(1_000)),
      (stream) => frame(HEADERS, 0, stream),
    ),
  ),
  row("endless empty CONTINUATION frames", "protocol", () =>
    flooding(
      (stream) => frame(CONTINUATION, 0, stream),
      (stream) => frame(HEADERS, 0, stream),
    ),
  ),
  greets("a stream limit of zero", "timeout", settings(3, 0)),
  greets("a stream limit of one", null, settings(3, 1)),
  row(
    "an initial window of zero and never increases it",
    "timeout",
    () => scriptedServer({ greeting: settings(4, 0) }),
    posting,
  ),
  row(
    "nothing and stops reading the request",
    "timeout",
    () => scriptedServer({ onRequest: ({ socket }) => socket.pause() }),
    posting,
  ),
];

const memory = (): number => {
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
};

async function evaluate(server: Server, { kind, scheme, more }: Row): Promise<void> {
  await using target = await listen(server, scheme);
  await using good = await listen(responding((stream) => ok(stream)));
  using client = clientOf();
  const before = memory();
  const exchange = await client.settle(
    request2(target.origin, { timeoutMs: kind === "timeout" ? TIMEOUT_MS : WAIT_MS, ...more }),
  );
  const grown = memory() - before;
  assert.equal(exchange.error, kind);
  assert.ok(exchange.endMs >= exchange.startMs + (kind === "timeout" ? TIMEOUT_MS : 0));
  assert.ok(grown < MEMORY_BYTES, `${grown} bytes`);
  assert.equal((await client.settle(request2(good.origin))).body.toString(), "ok");
}

const name = (what: string, kind: string | null): string =>
  `${what} causes ${kind ?? "no error"}; memory is bounded and the next request succeeds`;

for (const each of CONNECTIONS)
  test(name(`a target that ${each.what}`, each.kind), () => evaluate(each.server(), each));
for (const each of RESPONSES)
  test(name(`a response that ${each.what}`, each.kind), () => evaluate(each.server(), each));
for (const each of FRAMES)
  test(name(`a target that sends ${each.what}`, each.kind), () => evaluate(each.server(), each));

test("a target that refuses the connection causes refused, and the next request succeeds", async () => {
  const gone = await listen(createServer());
  await gone[Symbol.asyncDispose]();
  await using good = await listen(responding((stream) => ok(stream)));
  using client = clientOf();
  const exchange = await client.settle(request2(gone.origin));
  assert.deepEqual([exchange.error, exchange.writtenMs, exchange.bytesSent], ["refused", 0, 0]);
  assert.equal((await client.settle(request2(good.origin))).error, null);
});

const at =
  (...addresses: string[]): Resolve =>
  (_, done) =>
    done(
      null,
      addresses.map((address) => ({ address, family: 4 })),
    );
const NAMES: readonly (readonly [string, Resolve, string])[] = [
  ["does not exist", (_, done) => done(Object.assign(new Error("ENOTFOUND"), { code: "ENOTFOUND" }), []), "dns"],
  ["has no address", at(), "dns"],
  ["resolves to the cloud metadata address", at("169.254.169.254"), "blocked"],
  ["resolves to an allowed and a forbidden address", at("127.0.0.1", "192.0.2.1"), "blocked"],
  ["never resolves", () => {}, "timeout"],
];

for (const [what, resolve, kind] of NAMES) {
  test(`a name that ${what} causes ${kind}; nothing is sent and the next request succeeds`, async () => {
    await using good = await listen(responding((stream) => ok(stream)));
    using client = clientOf({ loopbackOnly: true }, resolve);
    const exchange = await client.settle(
      request2(`http://shop.test:${good.port}`, { timeoutMs: kind === "timeout" ? 100 : 60_000 }),
    );
    assert.deepEqual([exchange.error, exchange.writtenMs, exchange.bytesSent], [kind, 0, 0]);
    assert.equal((await client.settle(request2(good.origin))).error, null);
    assert.equal(good.connections(), 1);
  });
}

test("a forbidden header is named, or accepted for a script", async () => {
  await using target = await listen(responding((stream) => head(stream, WHOLE, "upgrade", "h2")));
  using client = clientOf();
  assert.match((await client.settle(request2(target.origin))).reason(), /forbids the header upgrade/);
  const tolerant = request2(target.origin, { http: { version: 2, toleratesHeaders: true } });
  assert.equal((await client.settle(tolerant)).header("upgrade"), "h2");
});

test("every new answer for a name is checked", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  await using target = await listen(responding((stream) => ok(stream)));
  let address = "127.0.0.1";
  using client = clientOf({ loopbackOnly: true }, (host, done) => at(address)(host, done));
  const request = request2(`http://shop.test:${target.port}`, { http: { version: 2, close: "close" } });
  const kinds: (string | null)[] = [];
  for (address of ["127.0.0.1", "192.0.2.1", "127.0.0.1"]) {
    t.mock.timers.tick(DNS_REFRESH_MS);
    kinds.push((await client.settle(request)).error);
  }
  assert.deepEqual([kinds, target.connections()], [[null, "blocked", null], 2]);
});
