// Tests shared, overlapping, refused and kept subscriptions against a real Mosquitto and a second client.
// Needs: mosquitto

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { connect } from "node:net";
import { userInfo } from "node:os";
import { it } from "node:test";
import { generate, parser } from "mqtt-packet";
import { writeStamp } from "../../../../node/protocols/socket/stamp.ts";
import { freePort } from "../../../support/free-port.ts";
import { BrokerProcess } from "../../../support/servers/broker-process.ts";
import { assertErrors, skipIf } from "../brokers.ts";
import { complete, LINGER, meet, oneFlow, repeat, runWith, startPlainRelay, startRelay } from "./support.ts";

const BINARY = "/usr/sbin/mosquitto";

/** Only this plugin makes Mosquitto refuse a subscription. With an ACL file it grants it and delivers nothing. */
async function startMosquitto() {
  const [broker, port] = [new BrokerProcess(), await freePort()];
  const rules = {
    defaultACLAccess: { publishClientSend: true, publishClientReceive: true, subscribe: true },
    clients: [],
    roles: [{ rolename: "guest", acls: [{ acltype: "subscribeLiteral", topic: "private", allow: false }] }],
    groups: [{ groupname: "guests", roles: [{ rolename: "guest" }] }],
    anonymousGroup: "guests",
  };
  const lines = [
    `user ${userInfo().username}`,
    `listener ${port} 127.0.0.1`,
    "allow_anonymous true",
    "set_tcp_nodelay true",
    "plugin mosquitto_dynamic_security.so",
    `plugin_opt_config_file ${broker.write("rules.json", JSON.stringify(rules))}`,
  ];
  await broker.start(BINARY, ["-c", broker.write("conf", lines.join("\n"))], /version \S+ running/);
  return Object.assign(broker, { port, url: `mqtt://127.0.0.1:${port}` });
}

/** Connects a client of MQTT 3.1.1 that counts the messages of each topic. */
async function startPeer({ port }, clientId, filters, { clean = true, qos = 0 } = {}) {
  const [socket, packets, counts] = [connect(port, "127.0.0.1").on("error", () => {}), parser(), {}];
  socket.on("data", (bytes) => packets.parse(bytes));
  packets.on("packet", ({ cmd, topic }) => {
    if (cmd === "publish") counts[topic] = (counts[topic] ?? 0) + 1;
    else packets.emit(cmd);
  });
  const ask = (packet, reply) => {
    socket.write(generate(packet));
    return once(packets, reply);
  };
  await ask({ cmd: "connect", clientId, clean, keepalive: 0 }, "connack");
  await ask({ cmd: "subscribe", messageId: 1, subscriptions: filters.map((topic) => ({ topic, qos })) }, "suback");
  return {
    publish: (topic, payload) => ask({ cmd: "publish", topic, payload, qos: 1, messageId: 1 }, "puback"),
    count: (topic) => ask({ cmd: "pingreq" }, "pingresp").then(() => counts[topic] ?? 0),
    close: () => once(socket.end(generate({ cmd: "disconnect" })), "close"),
  };
}

/** Returns a relay that ends a connection in place of passing on a packet for which `isLost` returns true. */
function startLossyRelay({ port }, isLost) {
  return startRelay(port, (client, broker) => {
    let clientId;
    for (const [from, to, sender] of [
      [client, broker, "client"],
      [broker, client, "broker"],
    ]) {
      const packets = parser().on("packet", (packet) => {
        clientId ??= packet.clientId.replace(/\d+$/, "");
        if (client.destroyed) return;
        if (isLost(`${clientId} ${sender} ${packet.cmd}`)) client.destroy();
        else to.write(generate(packet));
      });
      from.on("data", (bytes) => packets.parse(bytes));
    }
  });
}

const kept = (name) => ({ mqtt: { clientId: `${name}{{ vu }}`, cleanSession: false } });
const subscribe = (filter, name, qos = 1) => ({ subscribe: filter, name, qos });
const publish = (topic, qos = 1) => ({ publish: topic, name: `to ${topic}`, size: 64, qos });

async function countsSharedAndOverlapping(broker, peer) {
  const [ready, done] = [meet("ready", 5), meet("done", 5)];
  const reader = (version, ...steps) => oneFlow([...steps, ready, done, LINGER], { mqtt: { version } });
  const summary = await runWith(
    broker,
    {},
    {
      target: broker.url,
      scenarios: {
        a: reader(5, subscribe("$share/pool/room/heat", "a")),
        b: reader(5, subscribe("$share/pool/room/heat", "b")),
        five: reader(5, subscribe("room/#", "wide 5"), subscribe("+/heat", "narrow 5")),
        three: reader("3.1.1", subscribe("room/#", "wide 3"), subscribe("+/heat", "narrow 3")),
        writer: oneFlow([ready, repeat(30, publish("room/heat")), repeat(10, publish("room/light")), done]),
      },
    },
  );
  assertErrors(summary, {});
  assert.deepEqual([await peer.count("room/heat"), await peer.count("room/light")], [30, 10]);
  const [half, narrow, wide] = [15, 30, 40].map(complete);
  assert.deepEqual(summary.delivery, {
    a: half,
    b: half,
    "wide 5": wide,
    "narrow 5": narrow,
    "wide 3": wide,
    "narrow 3": narrow,
  });
}

async function survivesRefusal(broker, peer) {
  using relay = await startPlainRelay(broker.port);
  const flow = [subscribe("public", "granted"), repeat(20, subscribe("private", "refused"), publish("public")), LINGER];
  const summary = await runWith(
    broker,
    {},
    {
      target: `mqtt://${relay.address}`,
      scenarios: { only: oneFlow(flow, { mqtt: { version: 5 } }) },
    },
  );
  assertErrors(summary, { refused: /^refused: SUBACK 135: not authorized$/ });
  assert.deepEqual([summary.delivery.granted, await peer.count("public"), relay.clients.length], [complete(20), 20, 1]);
}

async function leavesOutWhatWasKept(broker, peer) {
  await (await startPeer(broker, "heir0", ["current", "former"], { clean: false, qos: 1 })).close();
  for (let sequence = 0; sequence < 7; sequence++) {
    const payload = Buffer.alloc(64);
    // No run has the highest tag.
    writeStamp(payload, 0, { run: 36 ** 4 - 1, stream: 1, sequence, atMs: sequence });
    await peer.publish("current", payload);
  }
  const flow = [subscribe("current", "current"), repeat(20, publish("current"), publish("former")), LINGER];
  const summary = await runWith(
    broker,
    {},
    {
      target: broker.url,
      scenarios: { only: oneFlow(flow, kept("heir")) },
    },
  );
  assertErrors(summary, {});
  assert.deepEqual([await peer.count("current"), await peer.count("former")], [27, 20]);
  assert.deepEqual(summary.delivery.current, { ...complete(20), foreign: 7 });
}

/** Each of the four packets of QoS 2 is lost once on the way to the broker, and once on the way from it. */
async function deliversOnceAcrossReconnects(broker, peer) {
  const losses = new Map([
    ["writer client publish", 2],
    ["writer broker pubrec", 4],
    ["writer client pubrel", 6],
    ["writer broker pubcomp", 9],
    ["reader broker publish", 2],
    ["reader client pubrec", 8],
    ["reader broker pubrel", 14],
    ["reader client pubcomp", 20],
  ]);
  using relay = await startLossyRelay(broker, (key) => {
    if (losses.has(key)) losses.set(key, losses.get(key) - 1);
    return losses.get(key) === 0 && losses.delete(key);
  });
  const [ready, done, pause] = [meet("ready", 2), meet("done", 2), { think: "150ms" }];
  const both = [subscribe("left", "left", 2), subscribe("right", "right", 2)];
  const summary = await runWith(
    broker,
    {},
    {
      target: `mqtt://${relay.address}`,
      scenarios: {
        // The reader stays away after the first loss, so the broker has a backlog for both filters when it returns.
        reader: oneFlow(
          [...both, ready, done, repeat(25, ...both.map((one) => ({ ...one, name: `${one.name} again` })), pause)],
          kept("reader"),
        ),
        writer: oneFlow(
          [ready, repeat(12, publish("left", 2), pause), repeat(12, publish("right", 2)), done],
          kept("writer"),
        ),
      },
    },
  );
  assert.deepEqual([...losses.keys()], []);
  // Of the four messages that failed, only the one whose PUBLISH was lost has not reached the broker.
  assert.deepEqual([summary.steps["to left"].failed, await peer.count("left"), await peer.count("right")], [4, 11, 12]);
  assert.deepEqual([summary.delivery.left, summary.delivery.right], [complete(11), complete(12)]);
}

export default () =>
  it("MQTT", { ...skipIf(existsSync(BINARY) ? null : "Mosquitto is not installed"), concurrency: true }, async (t) => {
    const broker = await startMosquitto();
    t.after(() => broker.stop());
    const peer = await startPeer(broker, "peer", ["#"]);
    await Promise.all([
      t.test("counts shared and overlapping subscriptions", () => countsSharedAndOverlapping(broker, peer)),
      t.test("keeps the connection after a refused subscription", () => survivesRefusal(broker, peer)),
      t.test("leaves out the messages and filters of an earlier run", () => leavesOutWhatWasKept(broker, peer)),
      t.test("delivers QoS 2 once, whichever packet is lost", () => deliversOnceAcrossReconnects(broker, peer)),
    ]);
  });
