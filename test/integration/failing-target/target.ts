// `node target.ts FAULT PROTOCOL` is a TLS server on loopback that misbehaves. It prints its port. When its stdin ends,
// it prints how many connections or requests have met the fault, and exits. With `--paused` it sends without end only
// once a line has come on its stdin.

import { createHash } from "node:crypto";
import { once } from "node:events";
import { readSync, writeSync } from "node:fs";
import { createSecureServer } from "node:http2";
import { createServer as createHttpsServer } from "node:https";
import { createServer as createTcpServer } from "node:net";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";

const [fault, protocol, flag] = process.argv.slice(2);
const TLS = { key: KEY, cert: CERTIFICATE };
const TEXT = Buffer.alloc(2 ** 15, "x");
/** This makes `TEXT` a whole message: a gRPC prefix with the start of field 1, or the header of a text frame. */
const PREFIXES = { gRPC: [0, 0, 0, 0x80, 4, 0x0a, 0x80, 0x80, 2], WebSocket: [0x81, 126, 0x80, 0] };
const MESSAGE = Buffer.concat([Buffer.from(PREFIXES[protocol] ?? []), TEXT]);
const ignore = () => {};
const resumed = flag === "--paused" ? once(process.stdin, "data") : Promise.resolve();
let met = 0;

function misbehave(input, output, beginResponse = ignore) {
  met++;
  for (const stream of [input, output]) stream.on("error", ignore);
  if (fault === "never reads") return void input.pause();
  input.resume();
  if (fault === "never answers" || output.destroyed) return;
  beginResponse();
  const drip = (at) => output.write(MESSAGE.subarray(at, at + 1), (error) => error || setTimeout(drip, 1000, at + 1));
  // Node accepts one connection in each turn of its event loop, so a turn must not serve every open stream.
  const pour = () => output.write(MESSAGE, (error) => error || inTurn(pour));
  if (fault === "drips") drip(0);
  else void resumed.then(pour);
}

const turns = [];

function inTurn(task) {
  if (turns.push(task) === 1) setImmediate(nextTurn);
}

function nextTurn() {
  for (const task of turns.splice(0, 4)) task();
  if (turns.length > 0) setImmediate(nextTurn);
}

function upgrade({ headers }, socket) {
  const key = `${headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  const accept = `Sec-WebSocket-Accept: ${createHash("sha1").update(key).digest("base64")}`;
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n${accept}\r\n\r\n`);
  misbehave(socket, socket);
}

function createServer() {
  if (fault === "never accepts" || fault === "hangs in the handshake")
    return createTcpServer({ pauseOnConnect: true }, () => met++);
  if (protocol === "HTTP/1.1") return createHttpsServer(TLS, (request, response) => misbehave(request, response));
  if (protocol === "WebSocket") return createHttpsServer(TLS).on("upgrade", upgrade);
  const headers = { "content-type": protocol === "gRPC" ? "application/grpc" : "text/plain" };
  return createSecureServer({ ...TLS, maxSessionMemory: 1000 }).on("stream", (stream) =>
    misbehave(stream, stream, () => stream.closed || stream.respond(headers)),
  );
}

function report() {
  writeSync(1, `${met}\n`);
  process.exit();
}

const server = createServer().listen(
  { host: "127.0.0.1", port: 0, backlog: fault === "never accepts" ? 8 : 4096 },
  () => {
    writeSync(1, `${server.address().port}\n`);
    if (fault !== "never accepts") return void process.stdin.on("end", report).resume();
    // Nothing is accepted while this read blocks. What is in the listen queue afterwards shows that agents came.
    readSync(0, Buffer.alloc(1));
    setTimeout(() => setImmediate(report), 100);
  },
);
