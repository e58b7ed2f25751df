// Tests what a load thread may hold when memory or file descriptors run short.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Budget } from "../../node/budget/budget.ts";
import { MAX_KEPT_BODIES_BYTES, MIN_HELD, MIN_KEPT_BODIES_BYTES } from "../../node/budget/limits.ts";
import { MIB } from "../../node/budget/sizes.ts";
import { ThreadBudget } from "../../node/budget/thread-budget.ts";

const SHORT_BYTES = 2 * MIB;
const CRITICAL_BYTES = MIB;

function setUp(maxConnections) {
  const budget = Budget.allocate(2, MIB, maxConnections);
  return { budget, thread: new ThreadBudget(budget, 0), other: new ThreadBudget(new Budget(budget.memory), 1) };
}

const open = (thread, count) => Array.from({ length: count }, () => thread.hold({}));

/** Returns how many of 100 iterations the thread admits. */
function admitted(thread) {
  let inFlight = 0;
  while (inFlight < 100 && thread.admitsIteration(inFlight)) inFlight++;
  return inFlight;
}

test("while memory is short, a thread holds only as many iterations as earlier in the run", () => {
  const { budget, thread } = setUp();
  thread.admitsIteration(59);
  budget.setFree(SHORT_BYTES);
  assert.deepEqual([admitted(thread), budget.takeReached()], [60, ["memory"]]);
  thread.reset();
  assert.equal(admitted(thread), MIN_HELD);
  budget.setFree(100 * MIB);
  assert.equal(admitted(thread), 100);
});

test("a handshake during which memory has become critical is refused, and nothing takes its place", () => {
  const { budget, thread } = setUp();
  thread.admitsIteration(59);
  const closers = open(thread, 60);
  const refusal = thread.refusalAfterHandshake();
  budget.setFree(SHORT_BYTES);
  assert.equal(refusal(), null);
  budget.setFree(CRITICAL_BYTES);
  assert.equal(refusal()?.errorCode, "ENOMEM");
  closers.pop()();
  assert.deepEqual([admitted(thread), thread.refusalOfConnection()?.errorCode], [59, "ENOMEM"]);
  // A process keeps freed memory, so it may stay critical while the connections that it is allowed come and go.
  assert.equal(thread.refusalAfterHandshake()(), null);
  for (const close of closers.slice(MIN_HELD)) close();
  assert.equal(refusal(), null);
});

test("the threads share the descriptors, and shed iterations before connections fail", () => {
  const { budget, thread, other } = setUp(100);
  const [close] = open(other, 95);
  assert.deepEqual([admitted(thread), thread.refusalOfConnection(), budget.takeReached()], [MIN_HELD, null, ["files"]]);
  open(thread, 5);
  assert.equal(thread.refusalOfConnection().errorCode, "EMFILE");
  close();
  assert.equal(thread.refusalOfConnection(), null);
});

test("iterations that have their connections may use every descriptor", () => {
  const { thread } = setUp(200);
  let inFlight = 0;
  for (; thread.admitsIteration(inFlight); inFlight++) open(thread, 1);
  assert.equal(inFlight, 200);
});

test("an admitted iteration gets a connection until memory is critical, and then only in place of a closed one", () => {
  const { budget, thread } = setUp();
  admitted(thread);
  const [close] = open(thread, 50);
  budget.setFree(SHORT_BYTES);
  assert.equal(thread.refusalOfConnection(), null);
  budget.setFree(CRITICAL_BYTES);
  assert.equal(thread.refusalOfConnection().errorCode, "ENOMEM");
  close();
  assert.equal(thread.refusalOfConnection(), null);
});

test("replacing an idle connection does not raise the number that is safe", () => {
  const { budget, thread } = setUp();
  const [close] = open(thread, 50);
  budget.setFree(SHORT_BYTES);
  thread.idleClosers.add({
    closeOne() {
      close();
      return true;
    },
  });
  assert.equal(thread.refusalOfConnection(), null);
  open(thread, 1);
  thread.idleClosers.clear();
  assert.equal(thread.refusalOfConnection()?.errorCode, "ENOMEM");
});

test("halving closes the largest connections, and they are not replaced", () => {
  const { budget, thread } = setUp();
  const closed = [];
  for (let sizeBytes = 99; sizeBytes >= 0; sizeBytes--) {
    const close = thread.hold({
      [sizeBytes % 2 === 0 ? "bytesRead" : "writableLength"]: sizeBytes,
      destroy() {
        closed.push(sizeBytes);
        close();
      },
    });
  }
  thread.halve(admitted(thread));
  budget.setFree(CRITICAL_BYTES);
  assert.deepEqual([Math.min(...closed), budget.connections, admitted(thread)], [50, 50, 50]);
  assert.equal(thread.refusalOfConnection().errorCode, "ENOMEM");
});

test("between two measurements, bodies grow by half of the thread's spare memory, within fixed bounds", () => {
  const { budget, thread } = setUp();
  for (const [freeMiB, maxBytes] of [
    [203, 60 * MIB],
    [9000, MAX_KEPT_BODIES_BYTES],
    [0, MIN_KEPT_BODIES_BYTES],
  ]) {
    budget.setFree(freeMiB * MIB);
    assert.equal(thread.admitsBodies(10 * MIB, maxBytes - 10 * MIB), true);
    assert.equal(thread.admitsBodies(maxBytes, 1), false);
  }
});
