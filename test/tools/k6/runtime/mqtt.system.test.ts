// Tests k6/x/mqtt by what a real broker receives.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { createWebSocketStream, WebSocketServer } from "ws";
import { freePort } from "../../../support/free-port.ts";
import { Mosquitto, mosquittoMissing } from "../../../support/mosquitto.ts";
import { until } from "../../../support/until.ts";
import { load } from "./support.ts";

const skip = process.env["CI"] === undefined && (mosquittoMissing ?? false);
const countOf = (script, metric) => script.rows(metric).reduce((sum, row) => sum + row.sum, 0);

test("k6/x/mqtt publishes and subscribes at each QoS, and connects again", { skip }, async () => {
  await using broker = await Mosquitto.start("ada", "secret");
  const received = await broker.listen("ada", "secret");
  const bridge = new WebSocketServer({ host: "127.0.0.1", port: 0 }).on("connection", (socket) => {
    const [outer, inner] = [createWebSocketStream(socket), connect(broker.port, "127.0.0.1")];
    outer
      .on("error", () => {})
      .pipe(inner.on("error", () => {}))
      .pipe(outer);
    socket.on("message", (bytes) => bytes.includes("cut") && socket.close());
  });
  await once(bridge, "listening");
  using _bridge = { [Symbol.dispose]: () => bridge.close() };
  using script = await load(`import { Client } from "k6/x/mqtt";
    const url = "mqtt://127.0.0.1:${broker.port}";
    function levels() {
      const client = new Client({ username: "ada", password: "secret", will: { topic: "will", payload: "unsent" } });
      client.on("connect", () => {
        client.subscribe(["a/0", "a/1", "a/2"], { qos: 2 });
        for (const qos of [0, 1, 2]) client.publish("a/" + qos, "at " + qos, { qos });
        console.log("published");
      });
      client.on("message", (topic, payload) => {
        console.log(topic, String.fromCharCode(...new Uint8Array(payload)));
        if (topic === "a/2") client.end();
      });
      client.on("end", () => console.log("ended", client.connected));
      client.connect(url);
      console.log("connected", client.connected);
    }
    function refused() {
      const client = new Client({ username: "ada", password: "wrong" });
      try { client.connect(url); } catch (error) { console.log(error.name, error.method); }
      client.on("error", (error) => console.log(error.message));
      client.publish("a", "unsent");
    }
    async function again() {
      const client = new Client({ credentials_provider: () => ({ username: "ada", password: "secret" }) });
      client.on("reconnect", () => client.on("connect", async () => {
        await client.publishAsync("b", new Uint8Array([104, 105]).buffer, { qos: 1 });
        await client.endAsync();
      }));
      await client.connectAsync({ servers: ["mqtt://127.0.0.1:${await freePort()}", "ws://127.0.0.1:${bridge.address().port}"] });
      client.publish("b", "cut");
    }
    export default () => [levels, refused, again][__ITER]();`);
  for (let i = 0; i < 3; i++) await script.iterate();
  await until("the last message has arrived", () => received.at(-1)?.text === "hi");
  assert.deepEqual(
    received.map(({ text }) => text),
    ["at 0", "at 1", "at 2", "cut", "hi"],
  );
  assert.deepEqual(
    script.logs.filter((line) => !line.startsWith("MQTT error")),
    [
      "connected true",
      "published",
      "a/0 at 0",
      "a/1 at 1",
      "a/2 at 2",
      "ended false",
      "MQTTError connect",
      "not connected",
    ],
  );
  const names = ["mqtt_messages_sent", "mqtt_messages_received", "mqtt_errors"];
  assert.deepEqual(
    names.map((name) => countOf(script, name)),
    [5, 3, 2],
  );
});
