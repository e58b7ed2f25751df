// Tests the work that TLS sockets are spared: describing and matching the same certificate again, allocating for a
// large write, and formatting an error after the last one.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { buffer } from "node:stream/consumers";
import { it } from "node:test";
import { createSecureContext, createServer, TLSSocket } from "node:tls";
import { TargetGuard } from "../../node/net/guard.ts";
import { writeAndDestroy } from "../../node/net/last-write.ts";
import { endpointOf, openSocket, tlsOptionsOf } from "../../node/net/socket.ts";
import { CERTIFICATE, KEY, OTHER_CERTIFICATE } from "../engine/certificate.ts";
import { digestOf, started } from "../protocols/support.ts";
import { until } from "../support/until.ts";

async function target(t) {
  const server = createServer({ key: KEY, cert: CERTIFICATE });
  const { port } = await started(t, server);
  const network = { context: createSecureContext({ ca: [CERTIFICATE, OTHER_CERTIFICATE] }), resumesSessions: false };
  const guard = new TargetGuard({ allow: ["127.0.0.1"] });
  const endpoint = endpointOf(new URL(`https://127.0.0.1:${port}`), guard, () => [], {
    serverName: "localhost",
    network,
  });
  const connected = async () => {
    const socket = openSocket(endpoint, null);
    t.after(() => socket.destroy());
    await once(socket, "secureConnect");
    return socket;
  };
  return { server, endpoint, connected };
}

it("describes a certificate once, and still refuses a later one with another name", async (t) => {
  const { server, connected } = await target(t);
  const described = t.mock.method(TLSSocket.prototype, "getPeerCertificate").mock;
  for (let i = 0; i < 5; i++) await connected();
  assert.equal(described.callCount(), 1);
  server.setSecureContext({ key: KEY, cert: OTHER_CERTIFICATE });
  for (let i = 0; i < 2; i++) await assert.rejects(connected(), { code: "ERR_TLS_CERT_ALTNAME_INVALID" });
  server.setSecureContext({ key: KEY, cert: CERTIFICATE });
  await connected();
});

it("matches a name with a certificate once, and still refuses another name", async (t) => {
  const { endpoint, connected } = await target(t);
  const certificate = (await connected()).getPeerCertificate();
  const { subjectaltname } = certificate;
  const get = t.mock.fn(() => subjectaltname);
  Object.defineProperty(certificate, "subjectaltname", { get });
  await connected();
  assert.equal(get.mock.callCount(), 0);
  const { checkServerIdentity } = tlsOptionsOf(endpoint, "other.test");
  for (let i = 0; i < 2; i++) assert.equal(checkServerIdentity("", certificate).code, "ERR_TLS_CERT_ALTNAME_INVALID");
});

it("sends the last bytes and closes at once, without formatting an error", async (t) => {
  const { server, connected } = await target(t);
  const [socket, [peer]] = await Promise.all([connected(), once(server, "secureConnection")]);
  // Node cancels a write only if no immediate runs between it and the close.
  await new Promise(setImmediate);
  const formatted = t.mock.method(Error, "prepareStackTrace").mock;
  writeAndDestroy(socket, Buffer.from("last"));
  assert.ok(socket.destroyed);
  await once(socket, "close");
  assert.equal(formatted.callCount(), 0);
  assert.equal(String((await once(peer, "data"))[0]), "last");
});

it("survives last bytes that come behind a pending write", async (t) => {
  const { server, connected } = await target(t);
  const [socket, [peer]] = await Promise.all([connected(), once(server, "secureConnection")]);
  socket.write("first");
  writeAndDestroy(socket, Buffer.from("last"));
  assert.equal(String((await once(peer, "data"))[0]), "first");
});

it("joins large writes in one buffer, and each socket still sends its own bytes to a slow reader", async (t) => {
  const { server, connected } = await target(t);
  const pairs = await Array.fromAsync({ length: 2 }, () =>
    Promise.all([connected(), once(server, "secureConnection")]),
  );
  const writes = pairs.map(([socket]) => t.mock.method(socket._handle, "writeBuffer").mock);
  const joinsOfNode = pairs.map(([socket]) => t.mock.method(socket._handle, "writev").mock);
  const sent = pairs.map(async ([socket]) => {
    const all = [];
    // This is more than the kernel takes at once.
    for (let i = 0; i < 20; i++) {
      const [head, file] = [`é ${i}`, randomBytes(500_000)];
      all.push(Buffer.from(head, "latin1"), file, Buffer.from(head));
      socket.cork();
      socket.write(head, "latin1");
      socket.write(file);
      await new Promise((done) => {
        socket.write(head, done);
        socket.uncork();
      });
    }
    socket.end();
    return digestOf(...all);
  });
  await until("the kernel is full", () => pairs.every(([socket]) => socket._handle._parent.writeQueueSize > 0));
  const received = pairs.map(async ([, [peer]]) => digestOf(await buffer(peer)));
  assert.deepEqual(await Promise.all(received), await Promise.all(sent));
  const buffers = new Set(writes.flatMap(({ calls }) => calls.map((call) => call.arguments[1].buffer)));
  assert.deepEqual([buffers.size, ...joinsOfNode.map((joins) => joins.callCount())], [1, 0, 0]);
});
