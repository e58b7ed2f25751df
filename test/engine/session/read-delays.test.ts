import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { monotonicMs } from "../../../node/engine/base/clock.ts";
import { noteWork, ReadDelays } from "../../../node/engine/session/read-delays.ts";

const delays = new ReadDelays(null);

/** Computes as a script does, for this much CPU time. */
function compute(ms) {
  noteWork(monotonicMs());
  const start = process.threadCpuUsage();
  for (let used = { user: 0, system: 0 }; used.user + used.system < ms * 1000;) used = process.threadCpuUsage(start);
}

/** A stall of the machine can use up a timer's delay before the thread sleeps. */
async function sleepInKernel() {
  const before = performance.nodeTiming.idleTime;
  while (performance.nodeTiming.idleTime - before < 20) await sleep(20);
}

it("a response is delayed by the computing just before it is read, in one piece or in many", async () => {
  for (const pieces of [1, 20]) {
    const sentMs = monotonicMs();
    await sleepInKernel();
    const fromMs = monotonicMs();
    for (let i = 0; i < pieces; i++) compute(40 / pieces);
    const readMs = monotonicMs();
    const delayMs = delays.delayMs(sentMs, readMs);
    assert.ok(delayMs >= 30 && delayMs <= readMs - fromMs + 5, `${delayMs} of ${readMs - fromMs} ms`);
  }
});

it("a response is not delayed by computing after which the thread has slept", async () => {
  const sentMs = monotonicMs();
  await sleepInKernel();
  compute(30);
  await sleepInKernel();
  assert.equal(delays.delayMs(sentMs, monotonicMs()), 0);
});
