// Tests what becomes of a subscription when its agent loses the lease, by what a small MQTT broker sees.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { test } from "node:test";
import { generate, parser } from "mqtt-packet";
import { parsePlan } from "../../node/plan/parse.ts";
import { started } from "../protocols/support.ts";
import { until } from "../support/until.ts";
import { assignmentOf, startEngine, swarmNow } from "./support.ts";

/** Starts an engine with one VU that subscribes once and then only listens. */
async function setUp(t) {
  const seen: string[] = [];
  const server = createServer((socket) => {
    const packets = parser().on("packet", ({ cmd, messageId }) => {
      seen.push(cmd);
      if (cmd === "connect") socket.write(generate({ cmd: "connack", returnCode: 0 }));
      if (cmd === "subscribe") socket.write(generate({ cmd: "suback", messageId, granted: [1] }));
    });
    socket.on("data", (bytes) => packets.parse(bytes)).on("close", () => seen.push("close"));
  });
  const { port, sockets } = await started(t, server);
  const flow = [{ subscribe: "news", qos: 1 }, { think: "5m" }];
  const scenarios = { listen: { executor: "per-vu-iterations", vus: 1, iterations: 1, flow } };
  const { plan } = parsePlan(JSON.stringify({ name: "listen", target: `mqtt://127.0.0.1:${port}`, scenarios }));
  const { engine } = startEngine();
  t.after(() => engine.close());
  engine.assign(assignmentOf(plan, 0));
  await until("the VU has subscribed", () => seen.includes("subscribe"));
  let messageId = 0;
  /** Resolves to true if the subscriber has acknowledged the message, and to false if it has disconnected instead. */
  async function deliver(): Promise<boolean> {
    sockets[0].write(generate({ cmd: "publish", topic: "news", payload: "x", qos: 1, messageId: ++messageId }));
    const isAcknowledged = () => seen.filter((cmd) => cmd === "puback").length === messageId;
    await until("the subscriber has reacted", () => isAcknowledged() || seen.includes("close"));
    return isAcknowledged();
  }
  assert.ok(await deliver());
  return { engine, seen, deliver };
}

test("a subscription outlasts a short time without a lease, as after a stall", async (t) => {
  const { engine, deliver } = await setUp(t);
  engine.setLease(swarmNow() - 1);
  assert.deepEqual([await deliver(), await deliver()], [true, true]);
  engine.setLease(Number.POSITIVE_INFINITY);
  assert.ok(await deliver());
});

test("a subscriber disconnects when its agent has had no lease for so long that its VU may run elsewhere", async (t) => {
  const { engine, seen, deliver } = await setUp(t);
  engine.setLease(swarmNow() - 4_100);
  await deliver();
  await until("the subscriber has disconnected", () => seen.includes("close"));
});
