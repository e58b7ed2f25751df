import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { monotonicMs } from "../../../node/engine/base/clock.ts";
import { mayHaveWaitedMs, noteWork, stalledBetween, watchPauses } from "../../../node/engine/base/stalls.ts";

/** Computes as a script does, for this much CPU time. */
function compute(ms) {
  const start = process.threadCpuUsage();
  for (let used = { user: 0, system: 0 }; used.user + used.system < ms * 1000;) used = process.threadCpuUsage(start);
}

/** A stall of the machine can use up a timer's delay before the thread sleeps. */
async function sleepInKernel() {
  const before = performance.nodeTiming.idleTime;
  while (performance.nodeTiming.idleTime - before < 20) await sleep(20);
}

it("a response may have waited for the work just before its read, in one piece or in many", async () => {
  for (const pieces of [1, 10]) {
    const sentMs = monotonicMs();
    await sleepInKernel();
    const fromMs = monotonicMs();
    for (let i = 0; i < pieces; i++) {
      noteWork(i === 0 ? fromMs : monotonicMs());
      compute(40 / pieces);
    }
    const readMs = monotonicMs();
    noteWork(readMs);
    assert.equal(mayHaveWaitedMs(sentMs, readMs), readMs - fromMs);
    assert.equal(stalledBetween(fromMs + 10, fromMs + 30).toFixed(3), "20.000");
  }
});

it("a response has not waited for work after which the thread has slept", async () => {
  const sentMs = monotonicMs();
  noteWork(sentMs);
  compute(30);
  noteWork(monotonicMs());
  await sleepInKernel();
  const readMs = monotonicMs();
  noteWork(readMs);
  assert.equal(mayHaveWaitedMs(sentMs, readMs), 0);
});

it("time without the CPU is a pause, and computing is none", async () => {
  let pausedMs = 0;
  const stop = watchPauses((_, ms) => (pausedMs += ms));
  const fromMs = monotonicMs();
  compute(200);
  await sleep(1);
  assert.ok(pausedMs <= monotonicMs() - fromMs - 195, `${pausedMs} ms`);
  pausedMs = 0;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  await sleep(1);
  stop();
  assert.ok(pausedMs >= 140, `${pausedMs} ms`);
});
