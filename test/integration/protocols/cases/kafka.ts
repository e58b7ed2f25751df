// Tests Kafka against a real broker, by the offsets of its partitions and by what the library's own consumer reads.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { it } from "node:test";
import { Consumer, stringDeserializers } from "@platformatic/kafka";
import { startTarget } from "../../../engine/support.ts";
import { driversOf } from "../../../protocols/support.ts";
import { LOGIN } from "../../../support/servers/broker-process.ts";
import { Kafka, kafkaMissing } from "../../../support/servers/kafka.ts";
import * as shared from "../brokers.ts";

const { assertErrors, runAlone, times } = shared;

async function read(kafka, topic, count) {
  const bootstrapBrokers = [`127.0.0.1:${kafka.port}`];
  const options = { clientId: "test", groupId: topic, retries: 100, retryDelay: 100, maxWaitTime: 100 };
  const consumer = new Consumer({ ...options, bootstrapBrokers, deserializers: stringDeserializers });
  const records = [];
  for await (const record of await consumer.consume({ topics: [topic], mode: "earliest", autocommit: false }))
    if (records.push(record) === count) break;
  await consumer.close(true);
  return records;
}

/** Passes connections on to a port. `cut` ends those that are open. */
async function startRelay(host, port, toPort) {
  const sockets = [];
  const server = createServer((client) => {
    const broker = connect(toPort, "127.0.0.1");
    for (const socket of [client, broker]) sockets.push(socket.on("error", () => {}));
    client.pipe(broker).pipe(client);
  });
  await once(server.listen(port, host), "listening");
  const cut = () => sockets.forEach((socket) => socket.destroy());
  return {
    port: server.address().port,
    sockets,
    cut,
    [Symbol.dispose]: () => {
      cut();
      server.close();
    },
  };
}

async function countsOnThreeAgents(kafka, swarm) {
  await kafka.create("swarm");
  shared.assertDelivered(
    await shared.runOnSwarm(swarm, "kafka", kafka, { publish: "swarm" }, { subscribe: "swarm" }),
    3 * 120,
  );
  assert.equal(await kafka.count("swarm"), 120);
}

async function acknowledges(kafka) {
  await Promise.all(["levels", "keyed", "secure"].map((topic) => kafka.create(topic)));
  const secure = (name, settings) => times(1, [{ publish: "secure", to: kafka.tlsUrl, name }], { kafka: settings });
  const summary = await runAlone(kafka, {
    target: [kafka.url, kafka.tlsUrl],
    tls: { ca: kafka.certificate },
    scenarios: {
      levels: times(
        2,
        [0, 1, "all"].map((ack) => ({ publish: "levels", message: "x", ack, name: `ack ${ack}` })),
      ),
      keyed: times(2, [{ publish: "keyed", key: "foobar", message: "é", headers: { n: "n{{ iterationInTest }}" } }]),
      refused: times(1, [
        { publish: "keyed", partition: 3, name: "no partition" },
        { publish: "keyed", size: 2_000_000, name: "large" },
        { publish: "absent", name: "no topic" },
        { publish: "keyed", partition: 2, message: "last", name: "partition" },
      ]),
      plain: secure("plain", LOGIN),
      scram: secure("scram", { ...LOGIN, mechanism: "SCRAM-SHA-256" }),
      login: secure("login", shared.WRONG_LOGIN),
    },
  });
  assertErrors(summary, {
    "no partition": /^refused: UNKNOWN_TOPIC_OR_PARTITION: the topic has no such partition$/,
    large: /^refused: MESSAGE_TOO_LARGE/,
    "no topic": /^refused: UNKNOWN_TOPIC_OR_PARTITION/,
    login: /^refused: SASL_AUTHENTICATION_FAILED/,
  });
  assert.deepEqual([await kafka.offsets("levels"), await kafka.count("secure")], [[2, 2, 2], 2]);
  // The Java client's murmur2 of "foobar" is -790332482, which selects the first of three partitions.
  assert.deepEqual(await kafka.offsets("keyed"), [2, 0, 1]);
  const keyed = (await read(kafka, "keyed", 3)).filter(({ partition }) => partition === 0);
  assert.deepEqual(
    keyed.map(({ key, value, headers }) => [key, value, headers.get("n")]),
    [0, 1].map((n) => ["foobar", "é", `n${n}`]),
  );
}

async function checksAdvertisedAddress(kafka) {
  await kafka.create("renamed");
  const { port } = new URL(kafka.renamedUrl);
  using relay = await startRelay("127.0.0.2", 0, Number(port));
  const plan = {
    target: kafka.renamedUrl,
    hosts: { "kafka.test": `127.0.0.2:${relay.port}` },
    scenarios: { only: times(1, [{ publish: "renamed", name: "publish" }]) },
  };
  const file = kafka.write("renamed.json", JSON.stringify({ name: "renamed", ...plan }));
  assertErrors(await runAlone(kafka, [file, "--allow-target", "127.0.0.1"]), {
    publish: /^refused: the address is not allowed by --allow-target \(advertised broker kafka\.test:\d+\)$/,
  });
  assert.deepEqual([relay.sockets.length, await kafka.count("renamed")], [0, 0]);
}

async function resumesAfterLostConnection(kafka) {
  await kafka.create("resumed");
  using relay = await startRelay("127.0.0.1", 0, Number(new URL(kafka.renamedUrl).port));
  await using control = await startTarget((_, response) => {
    relay.cut();
    response.end();
  });
  const publish = (name) => ({ loop: { count: 5 }, flow: [{ publish: "resumed", size: 64, to: kafka.url, name }] });
  const subscribe = (name) => ({ subscribe: "resumed", name });
  // The second five records are written while the VU has no subscription.
  const flow = [
    subscribe("first"),
    publish("before"),
    { get: "/cut" },
    publish("during"),
    { think: "500ms" },
    subscribe("again"),
    { think: "3s" },
  ];
  const summary = await runAlone(kafka, {
    target: [kafka.renamedUrl, kafka.url, control.url],
    hosts: { "kafka.test": `127.0.0.1:${relay.port}` },
    scenarios: { only: times(1, flow) },
  });
  const { steps, metrics } = summary;
  assertErrors(summary, {});
  assert.deepEqual([steps.again.requests, metrics.messages_received.count, await kafka.count("resumed")], [1, 10, 10]);
}

async function holdsBackWithoutLease(kafka, t) {
  await kafka.create("held");
  const { protocols } = driversOf(t);
  const message = { awaitsReply: true, settings: { ack: "all" }, values: { topic: "held" } };
  const request = { origin: kafka.url, body: "x", timeoutMs: 30_000, message };
  const attempt = (mayBegin) =>
    new Promise((resolve) => {
      const sink = { mayBegin, onDeferred: () => resolve("deferred"), onSettled: ({ error }) => resolve(error) };
      protocols.driverOf("kafka").send(request, sink);
    });
  // The lease lapses after the connection has opened, while the client asks for the leaders.
  let checks = 0;
  assert.deepEqual([await attempt(() => checks++ === 0), await kafka.count("held")], ["deferred", 0]);
  assert.deepEqual([await attempt(() => true), await kafka.count("held")], [null, 1]);
}

async function runsOneLiner(kafka) {
  await kafka.create("devices");
  await shared.runOneLiner(kafka, `${kafka.url}/devices`);
  assert.equal(await kafka.count("devices"), 20);
  const sizes = (await read(kafka, "devices", 20)).map(({ value }) => value.length);
  assert.deepEqual(sizes, Array(20).fill(100));
}

export default (swarm) => {
  it("Kafka", { ...shared.skipIf(kafkaMissing), concurrency: true }, async (t) => {
    const kafka = await Kafka.start();
    t.after(() => kafka.stop());
    await t.test("waits for each level of acks, and sends keys and headers", () => acknowledges(kafka));
    await Promise.all([
      t.test("stores and delivers what three agents count", () => countsOnThreeAgents(kafka, swarm)),
      t.test("does not dial an advertised address that is not allowed", () => checksAdvertisedAddress(kafka)),
      t.test("reads on from its offsets after a lost connection", () => resumesAfterLostConnection(kafka)),
      t.test("holds a record back if the lease lapses on its way", (each) => holdsBackWithoutLease(kafka, each)),
      t.test("runs the one-liner with payloads of the exact size", () => runsOneLiner(kafka)),
    ]);
    await t.test("reports a frozen and a killed broker, and connects again", () =>
      shared.assertFaults(kafka, { publish: "levels" }, {}),
    );
  });
};
