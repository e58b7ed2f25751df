// Tests who takes the last readings of a run's queries in a swarm, and that the next run in the queue waits for them.

import assert from "node:assert/strict";
import { it } from "node:test";
import { plan, threshold } from "../support.ts";
import { Swarm } from "../swarm.ts";

const QUERIED = {
  observe: { prometheus: { url: "http://127.0.0.1:1", queries: { a: "up" } }, intervalMs: 1000 },
  thresholds: [threshold("max<1", "target_a", { isQueried: true })],
};

function publish(swarm, name, more) {
  const of = plan(1, 2, { name, start: { minAgents: 1, delayMs: 0, queue: true }, ...more });
  const input = { kind: "publish", token: 1, plan: of, document: "", planHash: name, keyHash: null };
  return swarm.input("a", input).find(({ kind }) => kind === "reply").reply.run.spec.id;
}

it("another agent takes over the last readings, and the queue waits for them", () => {
  const swarm = Swarm.of("abc");
  const [run, next] = [publish(swarm, "first", QUERIED), publish(swarm, "next")];
  const living = () => [...swarm.agents].filter(([, { isUp }]) => isUp);
  const observers = () => living().flatMap(([id, { machine }]) => (machine.isObserver(run) ? [id] : []));
  const hasTurn = () => living()[0][1].machine.runs.get(next).control.turnAtMs !== undefined;
  swarm.pass(1000);
  for (const id of "abc") swarm.input(id, { kind: "prepared", run, refusal: null });
  swarm.pass(45_000);
  assert.deepEqual([observers().length, hasTurn()], [1, false]);
  swarm.crash(observers()[0]);
  swarm.pass(20_000);
  assert.deepEqual([observers().length, hasTurn()], [1, false]);
  swarm.input(observers()[0], {
    kind: "observed",
    run,
    atMs: 0,
    isQueried: true,
    role: "last",
    values: {},
    error: null,
  });
  swarm.pass(5000);
  assert.deepEqual([observers().length, hasTurn()], [0, true]);
});
