// Tests that bytes arrive unchanged in every protocol, and that a large body is not copied for each request.

import assert from "node:assert/strict";
import { randomFillSync } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { createServer } from "node:net";
import { test } from "node:test";
import { generate, parser } from "mqtt-packet";
import { SLICE_BYTES } from "../../node/protocols/contract/request-body.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { CLIENTS } from "./http/clients.ts";
import { describeRequest, digestOf, driversOf, network, seenIn, started } from "./support.ts";

const FILE = new Uint8Array(new SharedArrayBuffer(3 * SLICE_BYTES + 17));
FILE.set(randomFillSync(new Uint8Array(FILE.length)));
const EVERY_BYTE = Uint8Array.from({ length: 256 }, (_, i) => i);
const EMPTY = new Uint8Array(0);
const SMALL_BODIES = [EVERY_BYTE, FILE.subarray(5, 2_000), [EVERY_BYTE, EMPTY, FILE.subarray(1, 9)]];
const BODIES = [...SMALL_BODIES, FILE, [EVERY_BYTE, FILE, EVERY_BYTE, FILE.subarray(0, SLICE_BYTES)]];
const TRUSTED = network({ tls: { ca: CERTIFICATE } });
const whole = (body) => Buffer.concat([body].flat());

for (const { name, http, plain, secure } of CLIENTS) {
  test(`${name} sends bytes and lists of pieces unchanged, with their length`, async (t) => {
    const { send } = driversOf(t);
    const open = await started(t, plain(describeRequest));
    const closed = await started(t, secure({ key: KEY, cert: CERTIFICATE }, describeRequest));
    for (const origin of [`http://127.0.0.1:${open.port}`, `https://127.0.0.1:${closed.port}`]) {
      for (const body of [...BODIES, EMPTY, []]) {
        const seen = seenIn(await send(origin, { method: "PUT", body, http, network: TRUSTED }));
        assert.deepEqual([seen.digest, seen.length], [digestOf(whole(body)), String(whole(body).length)]);
      }
    }
    assert.deepEqual([open.sockets.length, closed.sockets.length], [1, 1]);
  });

  test(`${name} keeps no copy of a 50 MB body for requests that are in flight`, async (t) => {
    const { send } = driversOf(t);
    const body = new Uint8Array(new SharedArrayBuffer(50_000_000)).fill(1);
    const arrived = Promise.withResolvers<void>();
    let count = 0;
    const neverReads = () => void (++count === 8 && arrived.resolve());
    const { port } = await started(t, secure({ key: KEY, cert: CERTIFICATE }, neverReads));
    const before = process.memoryUsage.rss();
    const request = { method: "POST", body: [EVERY_BYTE, body], http, network: TRUSTED };
    for (let i = 0; i < 8; i++) void send(`https://127.0.0.1:${port}`, request);
    await arrived.promise;
    const grownBytes = process.memoryUsage.rss() - before;
    assert.ok(grownBytes < 2 * body.length, `8 requests took ${grownBytes} bytes`);
  });
}

test("no request is pipelined into the middle of a large body", async (t) => {
  const { send } = driversOf(t);
  const { port } = await started(t, CLIENTS[0].plain(describeRequest));
  const request = { method: "PUT", body: FILE, http: { pipelining: 4 } };
  const all = await Promise.all([1, 2, 3].map(() => send(`http://127.0.0.1:${port}`, request)));
  for (const exchange of all) assert.equal(seenIn(exchange).digest, digestOf(FILE));
});

test("a gRPC call frames a message that is already encoded", async (t) => {
  const { send } = driversOf(t);
  const received = [];
  const server = createHttp2Server(async (request, response) => {
    received.push(Buffer.concat(await request.toArray()));
    response.writeHead(200, { "grpc-status": "5" }).end();
  });
  const { port } = await started(t, server);
  const call = { method: "POST", body: EVERY_BYTE, rpc: {}, http: { version: 2 }, keepBody: false };
  await send(`http://127.0.0.1:${port}`, call, { protocol: "grpc" });
  assert.deepEqual(received, [whole([Uint8Array.of(0, 0, 0, 1, 0), EVERY_BYTE])]);
});

test("TCP carries bytes unchanged", async (t) => {
  const { send, protocols } = driversOf(t);
  const server = createServer();
  const { port } = await started(t, server);
  const received = once(server, "connection").then(([socket]) => socket.toArray());
  for (const body of BODIES) {
    const sent = await send(
      `tcp://127.0.0.1:${port}`,
      { body, message: { awaitsReply: false } },
      { protocol: "socket" },
    );
    assert.equal(sent.bytesSent, whole(body).length);
  }
  protocols.end("run");
  assert.equal(digestOf(...(await received)), digestOf(...BODIES.flat()));
});

test("UDP carries each body as one datagram", async (t) => {
  const { send } = driversOf(t);
  const server = createSocket("udp4").on("message", (bytes, { port, address }) => server.send(bytes, port, address));
  await once(server.bind(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const origin = `udp://127.0.0.1:${server.address().port}`;
  for (const body of SMALL_BODIES) {
    const echo = await send(origin, { body, message: { awaitsReply: true } }, { protocol: "socket" });
    assert.deepEqual(echo.body, whole(body));
  }
});

test("MQTT carries payloads of every size unchanged", async (t) => {
  const { send } = driversOf(t);
  const payloads = [];
  const broker = createServer((socket) => {
    const packets = parser().on("packet", ({ cmd, messageId, payload }) => {
      if (cmd === "connect") socket.write(generate({ cmd: "connack", returnCode: 0 }));
      if (cmd !== "publish") return;
      payloads.push(digestOf(payload));
      socket.write(generate({ cmd: "puback", messageId }));
    });
    socket.on("data", (bytes) => packets.parse(bytes));
  });
  const { port } = await started(t, broker);
  // The remaining length needs another byte from 128 on, of which the topic and the id take 5.
  const bodies = [...BODIES, EMPTY, FILE.subarray(0, 122), FILE.subarray(0, 123)];
  const message = { awaitsReply: true, mqtt: { topic: "a", qos: 1, retain: false } };
  for (const body of bodies) await send(`mqtt://127.0.0.1:${port}`, { body, message }, { protocol: "mqtt" });
  assert.deepEqual(
    payloads,
    bodies.map((body) => digestOf(whole(body))),
  );
});
