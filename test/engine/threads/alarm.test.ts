// Tests that alarms never fire early or get lost, and that runs with `precision: high` count their arrivals exactly.

import assert from "node:assert/strict";
import { after, suite, test } from "node:test";
import { Worker } from "node:worker_threads";
import { Alarm, allocateAlarms } from "../../../node/engine/threads/alarm.ts";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { planOf, rate, run, scenario, startTarget, step } from "../support.ts";

suite("alarms of a pacer thread", () => {
  const alarms = allocateAlarms(2);
  const pacer = new Worker(new URL("../../../node/engine/threads/thread.mjs", import.meta.url), {
    workerData: { isPacer: true, alarms },
  });
  after(() => pacer.terminate());

  /** Returns a function that sets one thread's alarm and resolves to the time at which the alarm fired. */
  function alarmClock(index: number): (atMs: number) => Promise<number> {
    let resolve: (ms: number) => void = () => {};
    const alarm = new Alarm(alarms, index, () => resolve(monotonicMs()));
    return (atMs) => {
      const { promise, resolve: ring } = Promise.withResolvers<number>();
      resolve = ring;
      alarm.set(atMs);
      return promise;
    };
  }
  const first = alarmClock(0);
  const second = alarmClock(1);

  test("each thread's alarm fires no earlier than its own time", async () => {
    const nowMs = monotonicMs();
    const [one, other] = await Promise.all([first(nowMs + 40), second(nowMs + 20)]);
    assert.ok(one >= nowMs + 40 && other >= nowMs + 20);
  });

  test("an alarm that is set in the past fires", async () => {
    assert.ok((await first(monotonicMs() - 1_000)) > 0);
  });

  test("an alarm that is moved to an earlier time fires while the pacer thread sleeps until the later time", async () => {
    const nowMs = monotonicMs();
    void first(nowMs + 3_600_000);
    await second(nowMs + 10);
    assert.ok((await first(nowMs + 20)) < nowMs + 3_600_000);
  });

  test("none of 300 consecutive alarms is lost", async () => {
    let rung = 0;
    for (let i = 0; i < 300; i++) {
      const atMs = monotonicMs() + (i % 3) / 10;
      assert.ok((await first(atMs)) >= atMs);
      rung++;
    }
    assert.equal(rung, 300);
  });
});

test("a high-precision run starts every arrival once across several workers", async () => {
  await using target = await startTarget();
  const plan = planOf(target.url, scenario(rate(0, 400, 1_500), [step("/k/{{ iterationInTest }}")]));
  const { last, engineErrors } = await run({ ...plan, precision: "high" }, { workers: 2 });
  const { scheduled, started } = last.totals.scenarios[0]!;
  assert.deepEqual([scheduled, started, engineErrors], [300, target.seen.length, []]);
  assert.equal(new Set(target.seen).size, target.seen.length);
});
