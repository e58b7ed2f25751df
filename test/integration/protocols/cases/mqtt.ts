// Tests MQTT against a real Mosquitto, by what its log says that it received.

import assert from "node:assert/strict";
import { it } from "node:test";
import { mosquittoMissing } from "../../../support/mosquitto.ts";
import { LOGIN } from "../../../support/servers/broker-process.ts";
import { MosquittoServer } from "../../../support/servers/mosquitto.ts";
import { failuresOf, type Swarm, until } from "../swarm.ts";

const skip = process.env["CI"] === undefined && (mosquittoMissing ?? false);

const times = (vus, iterations, flow, mqtt = {}) => ({
  executor: "per-vu-iterations",
  vus,
  iterations,
  mqtt: { ...LOGIN, ...mqtt },
  flow,
});
const listeners = (vus, step, mqtt = {}) => ({
  executor: "constant-vus",
  vus,
  duration: "7s",
  mqtt: { ...LOGIN, ...mqtt },
  flow: [step],
});

export default (swarm: Swarm, rateSwarm: Swarm) => {
  it("counts what the broker counts, over TCP, TLS and WebSocket and in both versions", { skip }, async () => {
    await using broker = await MosquittoServer.start();
    const target = [broker.url, broker.tlsUrl, broker.wsUrl];
    const scenarios = Object.fromEntries(
      target.flatMap((to, qos) =>
        ["3.1.1", 5].map((version, i) => [
          `s${qos}${i}`,
          times(3, 5, [{ publish: "open/{{ vu }}", to, qos, size: 100 + qos }], {
            version,
            clientId: "device-{{ vu }}",
          }),
        ]),
      ),
    );
    const summary = await swarm.run({ name: "mqtt-count", target, tls: { insecure: true }, scenarios });
    assert.deepEqual([summary.requests.total, failuresOf(summary), summary.agents.reported], [90, [], 3]);
    await until(() => broker.received.length >= 90, "the broker has logged all messages");
    const { received, log } = broker;
    assert.equal(received.length, 90);
    assert.ok(received.every(({ qos, sizeBytes }) => sizeBytes === 100 + qos));
    assert.ok(received.every(({ client, topic }) => client.replace("device-", "open/") === topic));
    assert.equal(new Set(received.map(({ client }) => client)).size, 18);
    assert.deepEqual([log.match(/\(p2, c1, k60/g).length, log.match(/\(p5, c1, k60/g).length], [9, 9]);
  });

  it("keeps the row that a connection logged in with", { skip }, async () => {
    await using broker = await MosquittoServer.start();
    const data = { devices: { fields: ["device"], rows: [["a"], ["b"], ["c"], ["d"], ["e"]] } };
    const scenarios = { s: times(3, 4, [{ publish: "open/{{ device }}", qos: 1 }], { clientId: "{{ device }}" }) };
    await swarm.run({ name: "mqtt-rows", target: broker.url, data, scenarios });
    const seen = broker.received.map(({ client, topic }) => `${client} ${topic}`).sort();
    assert.deepEqual(
      seen,
      ["a open/a", "b open/b", "c open/c"].flatMap((line) => Array(4).fill(line)),
    );
  });

  it("times and counts what subscribers get, and what the broker withholds from them", { skip }, async () => {
    await using broker = await MosquittoServer.start();
    const flow = [
      { publish: "open/{{ vu }}", message: '{"ü":"$STAMP"}', qos: 2 },
      { publish: "lost/{{ vu }}", size: 64, qos: 1 },
    ];
    const scenarios = {
      all: listeners(3, { subscribe: "+/+", qos: 2, name: "all" }),
      shared: listeners(2, { subscribe: "$share/g/open/#", qos: 1, name: "shared" }, { version: 5 }),
      devices: { ...times(6, 5, flow), startTime: "3s" },
    };
    const thresholds = { message_e2e_latency: ["p(95)<60000"], "messages_duplicated{name:all}": ["count==0"] };
    const summary = await swarm.run({ name: "mqtt-ledger", target: broker.url, scenarios, thresholds });
    const { all, shared } = summary.delivery;
    const published = broker.received.map(({ topic }) => topic);
    const [open, lost] = ["open/", "lost/"].map((start) => published.filter((topic) => topic.startsWith(start)).length);
    // On a busy machine a subscriber may join too late or leave too soon, and what it then lacks is unobserved.
    assert.deepEqual(
      [all.received + all.missing + all.unobserved, shared.received + shared.unobserved],
      [3 * (open + lost), open],
    );
    assert.deepEqual([all.duplicated, shared.duplicated, shared.missing], [0, 0, 0]);
    assert.ok(all.received > 0 && all.received <= 3 * open && all.missing <= 3 * lost, JSON.stringify(all));
    const { messages_received, message_e2e_latency, message_e2e_error } = summary.metrics;
    // A subscriber that had to join again may have left messages in flight.
    const sent = broker.log.match(/Sending PUBLISH/g).length;
    if (broker.log.match(/Received SUBSCRIBE/g).length === 5) assert.equal(messages_received.count, sent);
    else assert.ok(messages_received.count <= sent);
    assert.deepEqual([message_e2e_latency.count, summary.verdict], [messages_received.count, "pass"]);
    assert.ok(message_e2e_error.value > 0);
    assert.equal(
      summary.steps.all.requests + summary.steps.shared.requests,
      broker.log.match(/Received SUBSCRIBE/g).length,
    );
  });

  it("sends keep-alive pings on an idle connection", { skip }, async () => {
    await using broker = await MosquittoServer.start();
    const idle = { ...listeners(1, { subscribe: "open/a" }, { keepAlive: "2s" }), duration: "2m" };
    const run = await swarm.publish({ name: "mqtt-idle", target: broker.url, scenarios: { idle } });
    await until(() => broker.log.includes("Received PINGREQ"), "the broker has got a ping");
    await swarm.stop(run);
    assert.match(broker.log, /New client connected .*, k2,/);
  });

  it("reports a refused login and a refused message with their codes", { skip }, async () => {
    await using broker = await MosquittoServer.start();
    const scenarios = {
      old: times(1, 2, [{ publish: "open/a" }], { password: "wrong" }),
      new: times(1, 2, [{ publish: "open/a" }], { password: "wrong", version: 5 }),
      closed: times(1, 2, [{ publish: "closed", qos: 1 }], { version: 5 }),
    };
    const summary = await swarm.run({ name: "mqtt-refused", target: broker.url, scenarios });
    assert.equal(summary.requests.failed, 6);
    assert.deepEqual(failuresOf(summary), [
      "refused: CONNACK 135: not authorized",
      "refused: CONNACK 5: not authorized",
      "refused: PUBACK 135: not authorized",
    ]);
  });

  it("gives the broker its will, and disconnects so that the will is not published", { skip }, async () => {
    await using broker = await MosquittoServer.start();
    const will = { topic: "open/gone/{{ vu }}", message: "bye", qos: 1 };
    await swarm.run({
      name: "mqtt-will",
      target: broker.url,
      scenarios: { s: times(1, 1, [{ publish: "open/a" }], { will }) },
    });
    await until(() => broker.log.includes("Received DISCONNECT"), "the client has disconnected");
    assert.match(broker.log, /Will message specified \(3 bytes\) \(r0, q1\)\.\n.*open\/gone\/0/);
  });

  it("counts errors while the broker is dead, and returns with the same client ids", { skip }, async () => {
    await using broker = await MosquittoServer.start();
    const load = { executor: "constant-arrival-rate", rate: 30, connections: 3, duration: "forever" };
    const scenarios = { s: { ...load, mqtt: LOGIN, flow: [{ publish: "open/a", qos: 1 }] } };
    const run = await rateSwarm.publish({ name: "mqtt-killed", target: broker.url, scenarios });
    const clients = (from = 0) => [...new Set(broker.received.slice(from).map(({ client }) => client))].sort();
    await until(() => clients().length === 3, "all clients have published");
    await broker.kill();
    const [before, count] = [clients(), broker.received.length];
    await until(
      async () => failuresOf(await rateSwarm.summary(run)).some((line) => /ECONNREFUSED/.test(line)),
      "errors are counted",
    );
    await broker.restart();
    await until(() => clients(count).length === 3, "all clients are back");
    const summary = await rateSwarm.stop(run);
    assert.deepEqual(clients(count), before);
    assert.deepEqual([summary.state, summary.plannedSeconds], ["finished", undefined]);
    // A message whose PUBACK died with the broker has failed although the broker logged it.
    const unconfirmed = broker.received.length - (summary.requests.total - summary.requests.failed);
    assert.ok(unconfirmed >= 0 && unconfirmed <= 3, `${unconfirmed} messages are not accounted for`);
  });

  it("times out on a broker that never replies", { skip }, async () => {
    await using broker = await MosquittoServer.start();
    await broker.freeze();
    const scenarios = { s: times(2, 2, [{ publish: "open/a", timeout: "1s" }]) };
    const summary = await swarm.run({ name: "mqtt-silent", target: broker.url, scenarios });
    assert.deepEqual(
      [summary.requests.failed, failuresOf(summary)],
      [4, ["timeout: timed out waiting for the broker's CONNACK"]],
    );
  });
};
