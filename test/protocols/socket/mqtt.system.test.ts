// Tests MQTT publishing against a real broker and against misbehaving fakes.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { test, type TestContext } from "node:test";
import { generate, parser } from "mqtt-packet";
import { OpenCount } from "../../../node/budget/open-count.ts";
import { TargetGuard } from "../../../node/net/guard.ts";
import type { MqttSettings } from "../../../node/plan/types.ts";
import type { Exchange } from "../../../node/protocols/contract/driver.ts";
import { MQTT_TRANSPORTS } from "../../../node/protocols/mqtt/transport.ts";
import { MessageDriver } from "../../../node/protocols/socket/driver.ts";
import { Mosquitto, mosquittoMissing } from "../../support/mosquitto.ts";
import { until } from "../../support/until.ts";
import { listen, READY } from "../http/h1/servers.ts";

const skip = process.env["CI"] === undefined && mosquittoMissing !== null ? mosquittoMissing : false;
const LOGIN = { username: "ä user", password: "a secret" };

function setUp(t: TestContext) {
  const driver = new MessageDriver(new TargetGuard({ loopbackOnly: true }), new OpenCount(), MQTT_TRANSPORTS);
  t.after(() => driver.close());
  return (origin: string, body: string, settings: Partial<MqttSettings>, vu = 0, timeoutMs = 60_000) => {
    const message = {
      awaitsReply: (settings.qos ?? 0) > 0,
      mqtt: { topic: "a/b", qos: 0 as const, retain: false, ...settings },
    };
    const request = { method: "PUBLISH", origin, path: "", headers: [], body, timeoutMs, keepBody: false, message };
    return new Promise<Exchange>((onSettled) =>
      driver.send(request, { ...READY, onSettled, vu, scenarioKey: "run/0" }),
    );
  };
}

test("a message with a topic that MQTT forbids is not sent", async (t) => {
  const publish = setUp(t);
  for (const topic of ["", "a/#", "+", "a\0", "ä".repeat(40_000)])
    assert.equal((await publish("mqtt://127.0.0.1:9", "x", { topic })).error, "other");
  const wildcard = await publish("mqtt://127.0.0.1:9", "x", { topic: "a/#" });
  assert.equal(wildcard.reason(), "not sent: the MQTT topic has a wildcard or a null character");
});

test("a real broker receives every message at each QoS level", { skip }, async (t) => {
  const publish = setUp(t);
  await using broker = await Mosquitto.start(LOGIN.username, LOGIN.password);
  const seen = await broker.listen(LOGIN.username, LOGIN.password);
  const origin = `mqtt://127.0.0.1:${broker.port}`;
  for (const qos of [2, 1, 0] as const) {
    for (const vu of [0, 1]) {
      const reply = await publish(origin, `${qos} ü ${vu}`, { ...LOGIN, qos, topic: `devices/${vu}` }, vu);
      assert.deepEqual([reply.error, reply.bytesSent > 10], [null, true]);
    }
  }
  await until("the broker has delivered all messages", () => seen.length >= 6);
  const texts = seen.map(({ topic, text }) => `${topic} ${text}`).sort();
  assert.deepEqual(
    texts,
    [0, 1].flatMap((vu) => [0, 1, 2].map((qos) => `devices/${vu} ${qos} ü ${vu}`)),
  );
  const refused = await publish(origin, "x", { ...LOGIN, password: "wrong" }, 2);
  assert.deepEqual([refused.error, refused.reason()], ["refused", "CONNACK 5: not authorized"]);
});

const CONNACK = generate({ cmd: "connack", returnCode: 0, sessionPresent: false });

for (const [name, reply, error] of [
  ["sends nothing", Buffer.alloc(0), "timeout"],
  ["speaks another protocol", Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n"), "protocol"],
  ["never acknowledges the message", CONNACK, "timeout"],
  ["acknowledges another packet id", Buffer.concat([CONNACK, generate({ cmd: "puback", messageId: 9 })]), "timeout"],
  ["sends CONNACK twice", Buffer.concat([CONNACK, CONNACK]), "protocol"],
  [
    "starts an oversized packet",
    Buffer.concat([Buffer.of(0x30, 0xff, 0xff, 0xff, 0x7f), Buffer.alloc(100_000)]),
    "too_large",
  ],
] as const) {
  test(`a broker that ${name} causes an error of kind ${error}`, async (t) => {
    const publish = setUp(t);
    await using target = await listen(
      createServer((socket) => void socket.write(reply)),
      "mqtt",
    );
    assert.equal((await publish(target.origin, "x", { qos: 1 }, 0, error === "timeout" ? 200 : 60_000)).error, error);
  });
}

for (const [qos, replies, error] of [
  [1, { publish: "puback" }, null],
  [2, { publish: "pubrec", pubrel: "pubcomp" }, null],
  [2, { publish: "puback" }, "protocol"],
  [2, { publish: "pubcomp" }, "protocol"],
  [1, { publish: "pubcomp" }, "protocol"],
  [1, { publish: "pubrec", pubrel: "pubcomp" }, "protocol"],
] as const) {
  test(`at QoS ${qos}, ${Object.values(replies).join(" and ")} gives ${error ?? "success"}`, async (t) => {
    const publish = setUp(t);
    const server = createServer((socket) => {
      const packets = parser().on("packet", ({ cmd, messageId }) => {
        if (cmd === "connect") socket.write(CONNACK);
        else if (cmd in replies) socket.write(generate({ cmd: replies[cmd], messageId }));
      });
      socket.on("data", (bytes) => packets.parse(bytes));
    });
    await using target = await listen(server, "mqtt");
    assert.equal((await publish(target.origin, "x", { qos })).error, error);
  });
}
