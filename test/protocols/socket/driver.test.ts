// Tests messages over TCP, TLS and UDP, and the life cycle of each VU's connection.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { createServer as createTlsServer, getCACertificates, setDefaultCACertificates } from "node:tls";
import { OpenCount } from "../../../node/budget/open-count.ts";
import { TargetGuard } from "../../../node/net/guard.ts";
import type { Exchange, PreparedRequest } from "../../../node/protocols/contract/driver.ts";
import { MessageDriver } from "../../../node/protocols/socket/driver.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { freePort } from "../../support/free-port.ts";
import { timeOutWhen } from "../../support/held-clock.ts";
import { listen, READY } from "../http/h1/servers.ts";

const AWAITS_REPLY = { awaitsReply: true };
const NO_REPLY = { awaitsReply: false };

function setUp(t: TestContext) {
  const count = new OpenCount();
  const driver = new MessageDriver(new TargetGuard({ loopbackOnly: true }), count);
  t.after(() => driver.close());
  const send = (origin: string, body: string, more: Partial<PreparedRequest> = {}, vu = 0, scenarioKey = "run/0") => {
    const request = {
      method: "SEND",
      origin,
      path: "",
      headers: [],
      body,
      timeoutMs: 5_000,
      keepBody: true,
      message: AWAITS_REPLY,
      ...more,
    };
    return new Promise<Exchange>((onSettled) => driver.send(request, { ...READY, onSettled, vu, scenarioKey }));
  };
  return { driver, count, send };
}

/** Starts a TCP target that calls `act` with the socket and the text of each line received. */
async function lines(act: (socket: Socket, line: string) => void) {
  const server = createServer((socket) => {
    let text = "";
    socket.on("data", (bytes) => {
      text += String(bytes);
      for (let end = text.indexOf("\n"); end >= 0; end = text.indexOf("\n")) {
        const line = text.slice(0, end);
        text = text.slice(end + 1);
        act(socket, line);
      }
    });
  });
  return listen(server, "tcp");
}

test("a message that awaits a reply ends with the next line, even if the line arrives in pieces", async (t) => {
  const { send } = setUp(t);
  await using target = await lines((socket, line) => {
    socket.write(`you said `);
    setImmediate(() => socket.write(`${line}\n`));
  });
  for (const word of ["one", "two"]) {
    const reply = await send(target.origin, `${word}\n`);
    assert.deepEqual([reply.error, String(reply.body)], [null, `you said ${word}`]);
    assert.deepEqual([reply.bytesSent, reply.bytesReceived], [4, 13]);
    assert.ok(
      reply.startMs <= reply.writtenMs && reply.writtenMs <= reply.firstByteMs && reply.firstByteMs <= reply.endMs,
    );
  }
  assert.equal(target.connections(), 1);
});

test("a message that awaits no reply ends when it is sent, and a reply that arrives between messages is discarded", async (t) => {
  const { send } = setUp(t);
  const { promise: replied, resolve } = Promise.withResolvers<void>();
  await using target = await lines((socket, line) => void socket.write(`${line}!\n`, () => resolve()));
  assert.deepEqual([(await send(target.origin, "a\n", { message: NO_REPLY })).error, target.connections()], [null, 1]);
  await replied;
  // The unwanted reply is now in the socket, and two turns of the event loop make sure that it is read.
  for (let i = 0; i < 2; i++) await new Promise((turn) => setImmediate(turn));
  assert.equal(String((await send(target.origin, "b\n")).body), "b!");
});

test("each VU of each scenario has its own connection until its run ends", async (t) => {
  const { driver, count, send } = setUp(t);
  await using target = await lines((socket, line) => socket.write(`${line}\n`));
  const all = [0, 1, 2, 0, 1, 2].map((vu, i) => () => send(target.origin, "x\n", {}, vu, i < 3 ? "run/0" : "run/1"));
  for (const one of [...all, ...all]) assert.equal((await one()).error, null);
  await send(target.origin, "x\n", {}, 0, "other/0");
  assert.deepEqual([target.connections(), count.open], [7, 7]);
  driver.forget("run/0", [1, 7]);
  assert.equal(count.open, 6);
  driver.end("run");
  assert.equal(count.open, 1);
});

test("all sent data arrives when the run ends, even if the target keeps replying", async (t) => {
  const { driver, send } = setUp(t);
  let seen = 0;
  const { promise: isOver, resolve } = Promise.withResolvers<Error | null>();
  const server = createServer((socket) => {
    socket.on("data", (bytes) => {
      seen += bytes.length;
      socket.write("ok\n");
    });
    socket.on("error", resolve).on("end", () => resolve(null));
  });
  await using target = await listen(server, "tcp");
  for (let i = 0; i < 20; i++) await send(target.origin, "x".repeat(10_000), { message: NO_REPLY });
  driver.end("run");
  assert.deepEqual([await isOver, seen], [null, 200_000]);
});

test("a message over TLS requires a trusted certificate and reports the handshake time", async (t) => {
  const { send } = setUp(t);
  const server = createTlsServer({ key: KEY, cert: CERTIFICATE }, (socket) =>
    socket.on("data", () => socket.write("ok\n")),
  );
  await using target = await listen(server, "tls", "localhost");
  assert.equal((await send(target.origin, "x\n")).error, "tls");
  const trusted = getCACertificates("default");
  setDefaultCACertificates([...trusted, CERTIFICATE]);
  t.after(() => setDefaultCACertificates(trusted));
  // Another scenario key is needed, because a pool fixes its trusted certificates with its first connection.
  const { error, setup } = await send(target.origin, "x\n", {}, 0, "other/0");
  assert.deepEqual([error, setup!.tlsMs > 0, setup!.connectingMs > 0], [null, true, true]);
});

test("the connection of a VU that is gone is closed after the other VUs have had many turns", async (t) => {
  const { count, send } = setUp(t);
  await using target = await lines(() => {});
  for (const vu of [0, 1, 2]) await send(target.origin, "x\n", { message: NO_REPLY }, vu);
  // Consecutive messages from the same VU count as one turn.
  for (let i = 0; i < 180; i++) await send(target.origin, "x\n", { message: NO_REPLY }, (i >> 1) % 2);
  assert.equal(count.open, 3);
  for (let i = 0; i < 20; i++) await send(target.origin, "x\n", { message: NO_REPLY }, i % 2);
  assert.equal(count.open, 2);
});

test("a timeout closes the connection, so that a late reply is not mistaken for the next message's", async (t) => {
  const { send } = setUp(t);
  let replyLate;
  await using target = await lines((socket, line) =>
    line === "slow" ? (replyLate = () => socket.write("slow\n")) : socket.write(`${line}\n`),
  );
  const slow = await timeOutWhen(
    () => replyLate,
    30,
    (timeoutMs) => send(target.origin, "slow\n", { timeoutMs }),
  );
  assert.equal(slow.error, "timeout");
  replyLate();
  assert.equal(String((await send(target.origin, "fast\n")).body), "fast");
  assert.equal(target.connections(), 2);
});

test("a connection that the target has closed is reopened for the next message", async (t) => {
  const { count, send } = setUp(t);
  await using target = await lines((socket, line) => (line === "leave" ? socket.end() : socket.write("ok\n")));
  assert.equal((await send(target.origin, "leave\n")).error, "reset");
  assert.equal((await send(target.origin, "x\n")).error, null);
  await target.hangUp();
  while (count.open > 0) await new Promise((resolve) => setImmediate(resolve));
  assert.equal((await send(target.origin, "x\n")).error, null);
  assert.equal(target.connections(), 3);
});

test("a message fails as refused on a closed port, and as blocked if the guard forbids the address", async (t) => {
  const { count, send } = setUp(t);
  const port = await freePort();
  assert.equal((await send(`tcp://127.0.0.1:${port}`, "x")).error, "refused");
  assert.equal((await send(`udp://127.0.0.1:${port}`, "x")).error, "refused");
  for (const scheme of ["tcp", "tls", "udp"])
    assert.equal((await send(`${scheme}://169.254.169.254:80`, "x")).error, "blocked", scheme);
  assert.equal(count.open, 0);
});

test("the reply to a datagram is one datagram, and late replies are discarded", async (t) => {
  const { send } = setUp(t);
  const socket = createSocket("udp4");
  t.after(() => socket.close());
  const ports = new Set<number>();
  let late: () => Promise<void>;
  socket.on("message", (bytes, { port, address }) => {
    ports.add(port);
    if (String(bytes) === "late") late = () => new Promise((sent) => socket.send("late!", port, address, () => sent()));
    else socket.send(`${bytes}!`, port, address);
  });
  socket.bind(0, "127.0.0.1");
  await once(socket, "listening");
  const origin = `udp://localhost:${(socket.address() as AddressInfo).port}`;
  for (const vu of [0, 1, 0]) assert.equal(String((await send(origin, "ä", {}, vu)).body), "ä!");
  assert.equal(ports.size, 2);
  assert.equal(
    (
      await timeOutWhen(
        () => late,
        30,
        (timeoutMs) => send(origin, "late", { timeoutMs }),
      )
    ).error,
    "timeout",
  );
  await late();
  assert.equal(String((await send(origin, "next")).body), "next!");
  const events = await send(origin, "x", { message: NO_REPLY });
  assert.deepEqual([events.error, events.bytesSent], [null, 1]);
});
