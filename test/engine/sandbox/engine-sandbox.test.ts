// Tests both ends of the link to a sandbox, with a fake process and fake threads.

import assert from "node:assert/strict";
import processes from "node:child_process";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import threads from "node:worker_threads";
import { Budget } from "../../../node/budget/budget.ts";
import { EngineSandbox } from "../../../node/engine/sandbox/engine-sandbox.ts";
import { EngineTenant } from "../../../node/engine/sandbox/engine-tenant.ts";
import { LEASE_RENEWAL_MS } from "../../../node/plan/schedule/lease.ts";
import { SharedClock } from "../../../node/timing/clock.ts";
import { FakeThread, replaceBuiltin, virtualTime } from "../fakes.ts";
import { assignmentOf, CLOCK_BASE_MS, planOf, rate, scenario } from "../support.ts";

for (const [what, act] of [
  ["answers", (child) => child.emit("message", { kind: "done", id: child.last.id })],
  ["ends", (child) => ["exit", "close"].forEach((event) => child.emit(event, 1))],
])
  test(`a sandbox may act on the longest lease that it was sent until it ${what}`, async (t) => {
    const child = Object.assign(new EventEmitter(), { connected: true, send: (message) => (child.last = message) });
    replaceBuiltin(t, processes, "fork", () => child);
    const pass = virtualTime(t);
    const lease = { untilMs: Infinity };
    const sandbox = new EngineSandbox({}, { nowMs: () => 0, lease: () => lease, memory: new ArrayBuffer(8) }, 0);
    lease.untilMs = 1;
    sandbox.sendClock();
    assert.equal(sandbox.leasedUntilMs, Infinity);
    let hasCaughtUp = false;
    void sandbox.catchUp(Infinity).then(() => (hasCaughtUp = true));
    await pass(5000);
    assert.equal(hasCaughtUp, false);
    act(child);
    await pass();
    assert.deepEqual([hasCaughtUp, sandbox.leasedUntilMs], [true, LEASE_RENEWAL_MS]);
  });

test("a sandbox's threads follow the agent's clock and lease, and never restart a finished run", (t) => {
  const thread = new FakeThread();
  replaceBuiltin(t, threads, "Worker", function (_, { workerData }) {
    return Object.assign(thread, { settings: workerData });
  });
  virtualTime(t);
  const tenant = new EngineTenant(
    { member: "a", workers: 1, clockBaseMs: CLOCK_BASE_MS },
    { budget: Budget.allocate(1), files: {}, send() {} },
  );
  const assignment = assignmentOf(planOf("http://127.0.0.1", scenario(rate(1, 1, 1000), [])), 0);
  tenant.receive({ kind: "assign", assignment, isResumed: true });
  const clock = new SharedClock(CLOCK_BASE_MS);
  clock.setOffset(5);
  clock.setLease(clock.localMs() + 700);
  tenant.receive({ kind: "clock", words: new BigInt64Array(clock.memory) });
  assert.deepEqual(new SharedClock(CLOCK_BASE_MS, thread.settings.clock).lease(), clock.lease());
  thread.say("finished");
  tenant.receive({ kind: "assign", assignment, isResumed: true });
  assert.deepEqual([thread.messages.map(({ kind }) => kind), thread.last("start").isFirst], [["start", "wake"], false]);
});
