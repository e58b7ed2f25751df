// Tests how the gate queues and releases waiters, and when it schedules a turn.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gateOf } from "../support.ts";

const named = (name: string, went: string[], act = () => {}) => ({
  resume: () => {
    went.push(name);
    act();
  },
});

test("each waiter schedules a turn, and waiters are released in arrival order up to the limit", () => {
  const went: string[] = [];
  const gate = gateOf();
  for (const name of ["a", "b", "c"]) gate.wait(named(name, went));
  assert.deepEqual([gate.wakes, gate.waiting], [3, 3]);
  assert.equal(gate.release(2), true);
  assert.deepEqual(went, ["a", "b"]);
  assert.equal(gate.release(2), false);
  assert.deepEqual(went, ["a", "b", "c"]);
  assert.equal(gate.release(2), false);
});

test("a waiter that has left is not resumed", () => {
  const went: string[] = [];
  const gate = gateOf();
  const a = named("a", went);
  gate.wait(a);
  gate.leave(a);
  assert.equal(gate.release(9), false);
  assert.deepEqual(went, []);
});

test("a waiter that waits again during a release is held until the next release", () => {
  const went: string[] = [];
  const gate = gateOf();
  const a = named("a", went, () => gate.wait(a));
  gate.wait(a);
  assert.equal(gate.release(9), true);
  assert.deepEqual(went, ["a"]);
});

test("a release stops as soon as the gate closes", () => {
  const went: string[] = [];
  let open = true;
  const gate = gateOf(() => open);
  gate.wait(named("a", went, () => (open = false)));
  gate.wait(named("b", went));
  assert.equal(gate.release(9), true);
  assert.deepEqual(went, ["a"]);
});
