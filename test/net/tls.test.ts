// Tests the work that TLS sockets are spared: describing the same certificate again, and allocating for a large write.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { buffer } from "node:stream/consumers";
import { it } from "node:test";
import { createSecureContext, createServer, TLSSocket } from "node:tls";
import { TargetGuard } from "../../node/net/guard.ts";
import { endpointOf, openSocket } from "../../node/net/socket.ts";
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
  return { server, connected };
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
