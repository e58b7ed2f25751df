// Tests what becomes of a subscription when its agent loses the lease, by what a small MQTT broker sees.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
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
  return { engine, deliver };
}

test("a subscription outlasts a stall, after which the lease is long over and is soon renewed", async (t) => {
  const { engine, deliver } = await setUp(t);
  engine.setLease(swarmNow() - 60_000);
  assert.deepEqual([await deliver(), await deliver()], [true, true]);
  engine.setLease(Number.POSITIVE_INFINITY);
  assert.ok(await deliver());
});

test("a subscriber disconnects after four seconds of messages without a lease, and not before", async (t) => {
  const { engine, deliver } = await setUp(t);
  engine.setLease(swarmNow() - 1);
  await deliver();
  await sleep(1_000);
  engine.setLease(Number.POSITIVE_INFINITY);
  // The earlier time without a lease must not count.
  const lapsedMs = swarmNow();
  engine.setLease(lapsedMs);
  await until("the subscriber has disconnected", async () => !(await deliver()));
  assert.ok(swarmNow() - lapsedMs >= 4_000);
});
