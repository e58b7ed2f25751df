// Tests that a scenario with `connections` opens exactly that many at the target and uses them in round-robin order.

import assert from "node:assert/strict";
import { createServer, type Socket } from "node:net";
import { test } from "node:test";
import { cut, ownedBelow } from "../../../node/plan/schedule/stripe.ts";
import { listen } from "../protocols/http/h1/servers.ts";
import { ALL, assignmentOf, planOf, rate, run, scenario, startEngine, step } from "../support.ts";

const CONNECTIONS = 60;
const PER_SECOND = 600;
const MESSAGE = step("", {
  protocol: "socket",
  method: "SEND",
  body: "{{ iterationInTest }}\n",
  message: { awaitsReply: false },
});

/**
 * Starts a TCP target that records the message numbers on each connection. `onMessage` also receives the number of open
 * connections.
 */
async function startSink(onMessage: (k: number, open: number) => void = () => {}) {
  const messages = new Map<Socket, number[]>();
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket);
    socket.on("close", () => open.delete(socket));
    socket.on("data", (bytes) => {
      for (const line of String(bytes).trim().split("\n")) {
        messages.set(socket, [...(messages.get(socket) ?? []), Number(line)]);
        onMessage(Number(line), open.size);
      }
    });
  });
  return { messages, target: await listen(server, "tcp") };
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
  const { last } = await run(planFor(target.origin, 1_000), { workers: 2 });
  const turns = [...messages.values()].map((ks) => new Set(ks.map((k) => k % CONNECTIONS)));
  assert.ok(turns.every(({ size }) => size === 1));
  assert.equal(new Set(turns.flatMap((turn) => [...turn])).size, CONNECTIONS);
  assert.equal([...messages.values()].flat().length, last.totals.scenarios[0]!.started);
});

test("a VU that moves to another agent closes its old connection", async () => {
  const open = new Set<number>();
  // Open connections are sampled from 500 ms after the share change until 500 ms before the end.
  const { messages, target } = await startSink(
    (k, count) => k >= 1.5 * PER_SECOND && k < 2 * PER_SECOND && open.add(count),
  );
  await using _ = target;
  await using left = startEngine({ member: "left" });
  await using right = startEngine({ member: "right" });
  await Promise.all([left.warmUp(), right.warmUp()]);
  const base = assignmentOf(planFor(target.origin, 2_500), 200);
  const fromMs = base.startAtMs + 1_000;
  const [half, other] = cut([1, 1]);
  left.engine.assign({
    ...base,
    segments: [
      { fromMs: base.startAtMs, stripe: ALL },
      { fromMs, stripe: half! },
    ],
  });
  right.engine.assign({ ...base, segments: [{ fromMs, stripe: other! }] });
  await Promise.all([left.done, right.done]);
  assert.deepEqual([...open], [CONNECTIONS]);
  assert.equal(messages.size, CONNECTIONS + ownedBelow(other!, CONNECTIONS));
});
