// The server of the generated programs. It speaks HTTP/1.1 and HTTP/2, and logs each request with how its response has ended.

import { once } from "node:events";
import { createServer } from "node:http";
import { constants, createServer as createHttp2Server } from "node:http2";
import { deflateRawSync, gzipSync } from "node:zlib";

const PIECE = "0123456789";
const PAUSE_MS = 15;
/** A client that has cancelled its streams has closed them within this time, also on a busy machine. */
const MAX_CLOSE_MS = 5000;
const LOGINS = ["authorization", "x-default", "x-intercepted", "x-wrapped", "x-polyfilled"];

const later = (callback) => setTimeout(callback, PAUSE_MS);

function drip(response, pieces, end) {
  if (pieces.length === 0) return end();
  response.write(pieces[0], (error) => error || later(() => drip(response, pieces.slice(1), end)));
}

function forever(response, piece) {
  response.write(piece, (error) => error || later(() => forever(response, piece)));
}

function cut({ socket, stream }) {
  if (stream === undefined) socket.destroy();
  else stream.destroy(Object.assign(new Error("cut"), { code: constants.NGHTTP2_INTERNAL_ERROR }));
}

function compressed(response, coding, bytes) {
  response.writeHead(200, { "content-encoding": coding }).flushHeaders?.();
  later(() => drip(response, [bytes.subarray(0, 12), bytes.subarray(12)], () => response.end()));
}

/** Each kind of response says whether it has failed, and `isEndless` whether only its client can end it. */
export const KINDS = {
  whole: { send: (response) => response.end(PIECE) },
  empty: { send: (response) => response.writeHead(204).end() },
  large: { send: (response) => response.end(PIECE.repeat(50_000)) },
  slow: { send: (response) => drip(response, [PIECE, PIECE, PIECE], () => response.end()) },
  gzip: { send: (response) => compressed(response, "gzip", gzipSync(PIECE.repeat(99))) },
  deflate: { send: (response) => compressed(response, "deflate", deflateRawSync(PIECE.repeat(99))) },
  busy: { hasFailed: true, send: (response) => response.writeHead(503).end(PIECE) },
  cut: { hasFailed: true, send: (response, request) => drip(response, [PIECE, PIECE], () => cut(request)) },
  short: {
    hasFailed: true,
    send: (response, request) => drip(response.writeHead(200, { "content-length": 99 }), [PIECE], () => cut(request)),
  },
  "large-cut": {
    hasFailed: true,
    send: (response, request) => drip(response, [PIECE.repeat(30_000)], () => cut(request)),
  },
  silent: { isEndless: true, send() {} },
  stalled: { isEndless: true, send: (response) => response.write(PIECE) },
  endless: { isEndless: true, send: (response) => forever(response, PIECE) },
  events: {
    isEndless: true,
    send: (response) => forever(response.writeHead(200, { "content-type": "text/event-stream" }), "data: 1\n\n"),
  },
};

/** A request has the path `/KIND?program&user&step`. The kinds `arrived` and `closed` let a program wait for the server. */
export async function startTarget() {
  const log = [];
  const answer = async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, "http://target");
    const entry = { kind: pathname.slice(1), ...Object.fromEntries(searchParams), isOpen: true };
    const others = () => log.filter((each) => each !== entry && each.user === entry.user);
    for (const other of others()) other.overlaps ||= other.isOpen && other.program !== entry.program;
    entry.logins = LOGINS.map((name) => request.headers[name] ?? "");
    response.on("close", () => (entry.isOpen = false)).on("error", () => {});
    entry.sent = `${request.method} ${Buffer.concat(await request.toArray().catch(() => []))}`;
    log.push(entry);
    if (entry.kind in KINDS) return KINDS[entry.kind].send(response, request);
    const own = () => others().filter(({ program }) => program === entry.program);
    const isDone = {
      arrived: () => own().some(({ step }) => step === entry.step),
      closed: () => !own().some(({ kind, isOpen }) => isOpen && KINDS[kind]?.isEndless),
    }[entry.kind];
    const untilMs = performance.now() + MAX_CLOSE_MS;
    while (!isDone() && performance.now() < untilMs) await new Promise(later);
    response.end(String(isDone()));
  };
  const sockets = new Set();
  const servers = [createServer({ keepAliveTimeout: 0 }, answer), createHttp2Server(answer)];
  for (const server of servers) server.on("connection", (socket) => sockets.add(socket)).listen(0, "127.0.0.1");
  await Promise.all(servers.map((server) => once(server, "listening")));
  return {
    log,
    origins: servers.map((server) => `http://127.0.0.1:${server.address().port}`),
    [Symbol.dispose]() {
      for (const server of servers) server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
