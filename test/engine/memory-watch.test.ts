// Tests in virtual time who is told to free memory, and who is ended when it runs out.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Budget } from "../../node/budget/budget.ts";
import { MIB } from "../../node/budget/sizes.ts";
import { MemoryWatch } from "../../node/engine/memory-watch.ts";
import { virtualTime } from "./fakes.ts";

const RESERVE_MIB = 32;

function setUp(t, hasChild, freeMiB = 200) {
  const pass = virtualTime(t);
  const calls = [];
  const flows = { hasRuns: true, freeMemory: () => calls.push("free"), replaceThreads: () => calls.push("replace") };
  const child = {
    hasRuns: hasChild,
    usage: () => ({ residentBytes: 2 ** 40 }),
    followMemory: (_, why) => why !== null && calls.push("end child"),
  };
  const freeBytes = t.mock.fn(() => (RESERVE_MIB + freeMiB) * MIB);
  const users = { flows, processEngines: () => [child], holder: () => null };
  const machine = { memoryBytes: 512 * MIB, freeBytes };
  new MemoryWatch(machine, Budget.allocate(1, RESERVE_MIB * MIB), users).measure();
  /** Sets the memory that is left beside the reserve, and returns what the next measurement causes. */
  const callsAt = async (leftMiB, afterMs = 100) => {
    freeMiB = leftMiB;
    calls.length = 0;
    await pass(afterMs);
    return calls;
  };
  return { machine, flows, calls, callsAt, measurements: freeBytes.mock };
}

test("threads free memory when it is short, and are replaced when it is exhausted", async (t) => {
  const { callsAt } = setUp(t, false);
  assert.deepEqual(await callsAt(100), []);
  assert.deepEqual(await callsAt(0), ["free"]);
  assert.deepEqual(await callsAt(-1), ["replace"]);
});

test("the reserve shrinks with a limit that is lowered later, so that a small agent goes on", async (t) => {
  const { machine, callsAt } = setUp(t, false);
  machine.memoryBytes = 64 * MIB;
  assert.deepEqual(await callsAt(-1), []);
});

test("another process is ended first, and the threads only if that does not help", async (t) => {
  const { callsAt } = setUp(t, true);
  assert.deepEqual(await callsAt(-1), ["free", "end child"]);
  assert.deepEqual(await callsAt(-1, 390), ["end child"]);
  assert.deepEqual(await callsAt(-1, 20), ["end child", "replace"]);
});

test("critical memory ends another process only if it falls fast", async (t) => {
  const { callsAt } = setUp(t, true, 50);
  assert.deepEqual(await callsAt(45), []);
  assert.deepEqual(await callsAt(35, 10), ["end child"]);
});

test("memory that is critical at the first measurement has not fallen", (t) => {
  assert.deepEqual(setUp(t, true, 40).calls, ["free"]);
});

test("the memory of another process counts as the agent's", (t) => {
  assert.ok(setUp(t, true).measurements.calls[0].arguments[0] > 2 ** 40);
});

test("measuring ends with the last run", async (t) => {
  const { flows, callsAt, measurements } = setUp(t, false);
  flows.hasRuns = false;
  for (let i = 0; i < 3; i++) await callsAt(200, 1000);
  assert.equal(measurements.callCount(), 2);
});
