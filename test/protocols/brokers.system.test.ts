// Tests how the drivers of NATS, AMQP, Kafka and Redis connect. The cases under test/integration/protocols test the rest.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { redisMissing } from "../support/redis.ts";
import { LOGIN } from "../support/servers/broker-process.ts";
import { Nats, natsMissing } from "../support/servers/nats.ts";
import { Redis } from "../support/servers/redis.ts";
import { driversOf, network, started, startProxy } from "./support.ts";

const MESSAGES = {
  nats: { awaitsReply: true, settings: { ack: "flush" }, values: { topic: "a", ...LOGIN } },
  amqp: { awaitsReply: true, settings: { ack: "confirm" }, values: { topic: "a" } },
  kafka: { awaitsReply: true, settings: { ack: "all" }, values: { topic: "a" } },
  redis: { awaitsReply: true, settings: { command: { name: "ping", argumentKeys: [] }, database: 0 }, values: LOGIN },
};

const skipIf = (missing) => ({ skip: process.env.CI === undefined && missing !== null ? missing : false });

/** Returns a function that sends one message, and resolves to its error or to null. */
function senderOf(t, protocol) {
  const { send } = driversOf(t);
  return async (origin, more = {}) => {
    const exchange = await send(origin, { body: "x", message: MESSAGES[protocol], ...more }, { protocol });
    return exchange.error && `${exchange.error}: ${exchange.reason()}`;
  };
}

for (const protocol of Object.keys(MESSAGES)) {
  describe(protocol, () => {
    it("does not connect to an address that is not allowed, whatever leads to it", async (t) => {
      const { port, sockets } = await started(t, createServer(), "127.0.0.2");
      const send = senderOf(t, protocol);
      const hosts = network({ hosts: { localhost: "127.0.0.2" } });
      assert.match(await send(`${protocol}://127.0.0.2:${port}`), /^blocked/);
      assert.match(await send(`${protocol}://other.test:${port}`), /^blocked/);
      assert.match(await send(`${protocol}://localhost:${port}`, { network: hosts }), /^blocked/);
      assert.equal(sockets.length, 0);
    });

    it("fails against a target that speaks another protocol", async (t) => {
      const server = createServer((socket) => socket.resume().end("HTTP/1.1 400 Bad Request\r\n\r\n"));
      const { port } = await started(t, server);
      assert.match(await senderOf(t, protocol)(`${protocol}://127.0.0.1:${port}`), /^(?:protocol|reset): /);
    });

    it("backs off from a target that closes every connection", async (t) => {
      const { port, sockets } = await started(
        t,
        createServer((socket) => socket.destroy()),
      );
      const send = senderOf(t, protocol);
      for (let i = 0; i < 50; i++) assert.match(await send(`${protocol}://127.0.0.1:${port}`), /^reset: /);
      assert.ok(sockets.length < 25, `${sockets.length} connections`);
    });
  });
}

it("tunnels NATS and Redis through a proxy, and refuses Kafka", skipIf(natsMissing ?? redisMissing), async (t) => {
  const [nats, redis, proxy] = await Promise.all([Nats.start(), Redis.start(), startProxy(t)]);
  t.after(() => Promise.all([nats.stop(), redis.stop()]));
  const more = { network: network({ proxy: proxy.url, tls: { insecure: true } }) };
  for (const url of [nats.url, nats.tlsUrl]) assert.equal(await senderOf(t, "nats")(url, more), null);
  for (const url of [redis.url, redis.tlsUrl]) assert.equal(await senderOf(t, "redis")(url, more), null);
  assert.match(await senderOf(t, "kafka")("kafka://127.0.0.1:9", more), /cannot pass through an HTTP proxy/);
  assert.deepEqual([proxy.seen.length, redis.calls("ping")], [4, 2]);
});

it("stops taking unacknowledged messages when the server stops reading", skipIf(natsMissing), async (t) => {
  const nats = await Nats.start();
  t.after(() => nats.stop());
  const send = senderOf(t, "nats");
  const message = { ...MESSAGES.nats, awaitsReply: false, settings: { ack: "none" }, sizeBytes: 1_000_000 };
  assert.equal(await send(nats.url, { message }), null);
  await nats.freeze();
  let error = null;
  for (let i = 0; i < 100 && error === null; i++) error = await send(nats.url, { message, timeoutMs: 300 });
  assert.equal(error, "timeout: timed out sending the request");
});
