// Process: its own, because it changes the thread's record of stalls.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { monotonicMs } from "../../node/timing/clock.ts";
import {
  lastSleepEndMs,
  mayHaveWaitedMs,
  noteArrival,
  notedNowMs,
  noteWork,
  stalledBetween,
  useScheduler,
  watchPauses,
} from "../../node/timing/stalls.ts";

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
    const sentMs = notedNowMs();
    await sleepInKernel();
    const fromMs = monotonicMs();
    for (let i = 0; i < pieces; i++) {
      noteWork(i === 0 ? fromMs : monotonicMs());
      compute(40 / pieces);
    }
    const readMs = monotonicMs();
    noteWork(readMs);
    // What was not sleep before the work, which is little on an idle machine, counts too.
    const waitedMs = mayHaveWaitedMs(sentMs, readMs);
    assert.ok(waitedMs >= readMs - fromMs && waitedMs <= readMs - sentMs - 20, `${waitedMs} ms`);
    assert.equal(stalledBetween(fromMs + 10, fromMs + 30).toFixed(3), "20.000");
  }
});

it("a response has waited for a long stall although a short one has followed it", async () => {
  await sleepInKernel();
  const sentMs = notedNowMs();
  compute(30);
  notedNowMs();
  notedNowMs();
  compute(4);
  const readMs = notedNowMs();
  assert.equal(mayHaveWaitedMs(sentMs, readMs), readMs - sentMs);
});

it("a response has not waited for work after which the thread has slept", async () => {
  const sentMs = monotonicMs();
  noteWork(sentMs);
  compute(30);
  const workedMs = notedNowMs();
  await sleepInKernel();
  const readMs = monotonicMs();
  noteWork(readMs);
  assert.ok(mayHaveWaitedMs(sentMs, readMs) <= readMs - workedMs - 20);
});

it("a wait for a core at the end of a sleep is a stall", async (t) => {
  let runQueueMs = 0;
  useScheduler({ runQueueMs: () => runQueueMs });
  t.after(() => useScheduler(null));
  const sentMs = notedNowMs();
  await sleepInKernel();
  runQueueMs = 15;
  assert.ok(mayHaveWaitedMs(sentMs, notedNowMs()) >= 15);
});

it("a packet that came during a sleep and did not end it makes that sleep a stall", async () => {
  const sentMs = notedNowMs();
  await sleepInKernel();
  const readMs = notedNowMs();
  noteArrival(sentMs + 5);
  assert.equal(mayHaveWaitedMs(sentMs, readMs), readMs - sentMs);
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

// This test comes last, because it leaves notes in the future.
it("a sleep that outlasts the timer is a pause, unless a wait for a core must have been part of it", (t) => {
  let [nowMs, idleMs, runQueueMs] = [Math.ceil(monotonicMs()), 0, 0];
  Object.defineProperty(performance.nodeTiming, "idleTime", { get: () => idleMs });
  useScheduler({ runQueueMs: () => runQueueMs });
  t.mock.method(performance, "now", () => nowMs);
  const certainSleepMs = (awakeMs) => {
    nowMs += 1000;
    // Neither these short turns nor their waits for a core belong to the sleep.
    for (let turn = 0; turn < 30; turn++) {
      notedNowMs();
      nowMs += 1.5;
      runQueueMs += 0.5;
    }
    const fromMs = notedNowMs();
    const stop = watchPauses(() => {});
    nowMs += awakeMs + 60;
    idleMs += 60;
    runQueueMs += 25;
    notedNowMs();
    stop();
    return Math.round(lastSleepEndMs() - fromMs);
  };
  assert.deepEqual([certainSleepMs(0), certainSleepMs(25)], [35, 0]);
});
