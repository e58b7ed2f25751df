// Tests that a scenario with `connections` opens exactly that many at the target and uses them in round-robin order.

import assert from "node:assert/strict";
import { createServer, type Socket } from "node:net";
import { test } from "node:test";
import { cut, ownedBelow } from "../../../node/plan/schedule/stripe.ts";
import { listen } from "../../protocols/http/h1/servers.ts";
import { until } from "../../support/until.ts";
import {
  ALL,
  assignmentOf,
  ENDLESS_MS,
  planOf,
  rate,
  runUntil,
  scenario,
  startEngine,
  step,
  swarmNow,
} from "../support.ts";

const CONNECTIONS = 60;
const PER_SECOND = 600;
const MESSAGE = step("", {
  protocol: "socket",
  method: "SEND",
  body: "{{ iterationInTest }}\n",
  message: { awaitsReply: false },
});

/** Starts a TCP target that records the message numbers on each connection, and which connections are open. */
async function startSink() {
  const messages = new Map<Socket, number[]>();
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket);
    socket.on("close", () => open.delete(socket));
    socket.on("data", (bytes) => {
      for (const line of String(bytes).trim().split("\n")) {
        messages.set(socket, [...(messages.get(socket) ?? []), Number(line)]);
      }
    });
  });
  return { messages, open, target: await listen(server, "tcp") };
}

const planFor = (origin: string, durationMs: number) =>
  planOf(
    origin,
    scenario({ ...rate(PER_SECOND, PER_SECOND, durationMs), connections: CONNECTIONS } as ReturnType<typeof rate>, [
      { ...MESSAGE, url: origin },
    ]),
  );

test("each connection carries the arrivals of exactly one VU, across several load threads", async () => {
  const { messages, target } = await startSink();
  await using _ = target;
  const isEnough = () => messages.size >= CONNECTIONS && [...messages.values()].every((ks) => ks.length >= 5);
  const { last } = await runUntil("all connections are used", isEnough, planFor(target.origin, ENDLESS_MS), {
    workers: 2,
  });
  const received = () => [...messages.values()].flat().length;
  await until("the target has read everything", () => received() >= last.totals.scenarios[0]!.started);
  const turns = [...messages.values()].map((ks) => new Set(ks.map((k) => k % CONNECTIONS)));
  assert.ok(turns.every(({ size }) => size === 1));
  assert.equal(new Set(turns.flatMap((turn) => [...turn])).size, CONNECTIONS);
  assert.equal(received(), last.totals.scenarios[0]!.started);
});

test("a VU that moves to another agent closes its old connection", async () => {
  const { messages, open, target } = await startSink();
  await using _ = target;
  await using left = startEngine({ member: "left" });
  await using right = startEngine({ member: "right" });
  const plan = planFor(target.origin, ENDLESS_MS);
  await Promise.all([left.startThreads(plan), right.startThreads(plan)]);
  const base = assignmentOf(plan, 200);
  left.engine.assign(base);
  await until("the first agent has all connections", () => open.size === CONNECTIONS);
  const fromMs = swarmNow() + 500;
  const [half, other] = cut([1, 1]);
  left.engine.assign({
    ...base,
    segments: [
      { fromMs: base.startAtMs, stripe: ALL },
      { fromMs, stripe: half! },
    ],
  });
  right.engine.assign({ ...base, segments: [{ fromMs, stripe: other! }] });
  const opened = CONNECTIONS + ownedBelow(other!, CONNECTIONS);
  await until("the old connections are replaced", () => messages.size >= opened && open.size <= CONNECTIONS);
  const received = () => [...messages.values()].flat().length;
  const before = received();
  await until("more messages arrive", () => received() >= before + 5 * CONNECTIONS);
  assert.deepEqual([open.size, messages.size], [CONNECTIONS, opened]);
});
