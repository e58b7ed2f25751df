// Messages over TCP and UDP: each virtual user on a connection of its own, and whatever becomes of that.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { createServer as createTlsServer, getCACertificates, setDefaultCACertificates } from "node:tls";
import type { Exchange, PreparedRequest } from "../../../../node/load/base/driver.ts";
import { TargetGuard } from "../../../../node/load/base/guard.ts";
import { OpenCount } from "../../../../node/load/base/open-count.ts";
import { MessageDriver } from "../../../../node/load/protocols/socket/driver.ts";
import { freePort } from "../../../support/nginx.ts";
import { CERTIFICATE, KEY } from "../../certificate.ts";
import { listen, READY } from "../http/h1/servers.ts";

const ASKING = { isAnswered: true };
const TELLING = { isAnswered: false };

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
      message: ASKING,
      ...more,
    };
    return new Promise<Exchange>((onSettled) => driver.send(request, { ...READY, onSettled, vu, scenarioKey }));
  };
  return { driver, count, send };
}

/** Calls back with each line, and the socket that it came on. */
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

test("a message that is to be answered ends with the line that comes, in however many pieces", async (t) => {
  const { send } = setUp(t);
  await using target = await lines((socket, line) => {
    socket.write(`you said `);
    setImmediate(() => socket.write(`${line}\n`));
  });
  for (const word of ["one", "two"]) {
    const answer = await send(target.origin, `${word}\n`);
    assert.deepEqual([answer.error, String(answer.body)], [null, `you said ${word}`]);
    assert.deepEqual([answer.bytesSent, answer.bytesReceived], [4, 13]);
    assert.ok(
      answer.startMs <= answer.writtenMs &&
        answer.writtenMs <= answer.firstByteMs &&
        answer.firstByteMs <= answer.endMs,
    );
  }
  assert.equal(target.connections(), 1);
});

test("one that is not ends when it is sent, and what comes all the same is nobody's answer", async (t) => {
  const { send } = setUp(t);
  const { promise: answered, resolve } = Promise.withResolvers<void>();
  await using target = await lines((socket, line) => void socket.write(`${line}!\n`, () => resolve()));
  assert.deepEqual([(await send(target.origin, "a\n", { message: TELLING })).error, target.connections()], [null, 1]);
  await answered;
  // It is in the socket: the next look at that reads it.
  for (let i = 0; i < 2; i++) await new Promise((turn) => setImmediate(turn));
  assert.equal(String((await send(target.origin, "b\n")).body), "b!");
});

test("each user of each scenario has a connection of its own, until its run ends", async (t) => {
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

test("what was sent arrives, though the connection ends and the target answers all the same", async (t) => {
  const { driver, send } = setUp(t);
  let heard = 0;
  const { promise: isOver, resolve } = Promise.withResolvers<Error | null>();
  const server = createServer((socket) => {
    socket.on("data", (bytes) => {
      heard += bytes.length;
      socket.write("ok\n");
    });
    socket.on("error", resolve).on("end", () => resolve(null));
  });
  await using target = await listen(server, "tcp");
  for (let i = 0; i < 20; i++) await send(target.origin, "x".repeat(10_000), { message: TELLING });
  driver.end("run");
  assert.deepEqual([await isOver, heard], [null, 200_000]);
});

test("over TLS it goes where the certificate is trusted, and says how long that took", async (t) => {
  const { send } = setUp(t);
  const server = createTlsServer({ key: KEY, cert: CERTIFICATE }, (socket) =>
    socket.on("data", () => socket.write("ok\n")),
  );
  await using target = await listen(server, "tls", "localhost");
  assert.equal((await send(target.origin, "x\n")).error, "tls");
  const trusted = getCACertificates("default");
  setDefaultCACertificates([...trusted, CERTIFICATE]);
  t.after(() => setDefaultCACertificates(trusted));
  // Another crowd: what is trusted is decided with the first connection.
  const { error, setup } = await send(target.origin, "x\n", {}, 0, "other/0");
  assert.deepEqual([error, setup!.tlsMs > 0, setup!.connectingMs > 0], [null, true, true]);
});

test("a connection whose user is gone is closed once the others have had many turns", async (t) => {
  const { count, send } = setUp(t);
  await using target = await lines(() => {});
  for (const vu of [0, 1, 2]) await send(target.origin, "x\n", { message: TELLING }, vu);
  // Many messages in a row are one turn.
  for (let i = 0; i < 180; i++) await send(target.origin, "x\n", { message: TELLING }, (i >> 1) % 2);
  assert.equal(count.open, 3);
  for (let i = 0; i < 20; i++) await send(target.origin, "x\n", { message: TELLING }, i % 2);
  assert.equal(count.open, 2);
});

test("after a timeout there is a new connection, so that no answer is taken for the next one's", async (t) => {
  const { send } = setUp(t);
  await using target = await lines((socket, line) =>
    setTimeout(() => socket.write(`${line}\n`), line === "slow" ? 100 : 0),
  );
  assert.equal((await send(target.origin, "slow\n", { timeoutMs: 30 })).error, "timeout");
  assert.equal(String((await send(target.origin, "fast\n")).body), "fast");
  assert.equal(target.connections(), 2);
});

test("a connection that the target has closed is opened anew", async (t) => {
  const { count, send } = setUp(t);
  await using target = await lines((socket, line) => (line === "leave" ? socket.end() : socket.write("ok\n")));
  assert.equal((await send(target.origin, "leave\n")).error, "reset");
  assert.equal((await send(target.origin, "x\n")).error, null);
  await target.hangUp();
  while (count.open > 0) await new Promise((resolve) => setImmediate(resolve));
  assert.equal((await send(target.origin, "x\n")).error, null);
  assert.equal(target.connections(), 3);
});

test("where nobody listens a message is refused; so it is where the guard forbids", async (t) => {
  const { count, send } = setUp(t);
  const port = await freePort();
  assert.equal((await send(`tcp://127.0.0.1:${port}`, "x")).error, "refused");
  assert.equal((await send(`udp://127.0.0.1:${port}`, "x")).error, "refused");
  for (const scheme of ["tcp", "tls", "udp"])
    assert.equal((await send(`${scheme}://169.254.169.254:80`, "x")).error, "blocked", scheme);
  assert.equal(count.open, 0);
});

test("a datagram is answered by a datagram, and late ones are nobody's", async (t) => {
  const { send } = setUp(t);
  const socket = createSocket("udp4");
  t.after(() => socket.close());
  const ports = new Set<number>();
  let late = async (): Promise<void> => {};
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
  assert.equal((await send(origin, "late", { timeoutMs: 30 })).error, "timeout");
  await late();
  assert.equal(String((await send(origin, "next")).body), "next!");
  const told = await send(origin, "x", { message: TELLING });
  assert.deepEqual([told.error, told.bytesSent], [null, 1]);
});
