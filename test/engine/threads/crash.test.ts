// Tests what is kept from load threads that crash repeatedly, and where each replacement resumes.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import type { Worker } from "node:worker_threads";
import { Arena } from "../../../node/engine/recording/arena.ts";
import type { StartMessage, ToWorker } from "../../../node/engine/threads/messages.ts";
import { assignmentOf, planOf, rate, scenario, startEngine, step } from "../support.ts";

test("successive threads in a slot share one arena, and nothing is lost or counted twice", async () => {
  const starts: StartMessage[] = [];
  const arenaOf = ({ shape, memory }: StartMessage) => new Arena(shape, memory);
  /** Each function is what one thread records in the arena before it crashes. */
  const lives = [
    (arena: Arena, { startAtMs }: StartMessage) => {
      for (let i = 0; i < 3; i++) arena.started(0, 0, 0);
      arena.completed(0, 5);
      // This is the next arrival under the thread's share. Under another share, arrivals may be due earlier.
      arena.take(0, startAtMs + 30_000);
    },
    // The second thread crashes before it has handled the run.
    () => {},
    (arena: Arena) => {
      arena.started(0, 0, 0);
      arena.completed(0, 5);
      arena.started(0, 0, 0);
    },
  ];
  const { promise: over, resolve } = Promise.withResolvers<void>();
  await using harness = startEngine({}, () => {
    const worker = Object.assign(new EventEmitter(), {
      performance: { eventLoopUtilization: () => ({ idle: 1, active: 1, utilization: 0.5 }) },
      terminate: async () => 0,
      postMessage(message: ToWorker) {
        if (message.kind !== "start") return;
        lives[starts.length]!(arenaOf(message), message);
        starts.push(message);
        if (starts.length === lives.length) resolve();
        else setImmediate(() => worker.emit("exit", 1));
      },
    });
    return worker as unknown as Worker;
  });
  harness.engine.assign(assignmentOf(planOf("http://127.0.0.1", scenario(rate(10, 10, 60_000), [step("/")])), 0));
  await over;
  await harness.engine.close();
  const [first, second, third] = starts;
  assert.ok(starts.every(({ memory }) => memory === first!.memory));
  const { scheduled, started, completed, interrupted } = (await harness.done).totals.scenarios[0]!;
  assert.deepEqual([scheduled, started, completed, interrupted], [6, 6, 2, 4]);
  const { series = [] } = (await harness.done).totals;
  const crashes = series.filter((one) => JSON.stringify(one.tags).includes("thread_crash"));
  assert.deepEqual(
    crashes.map(({ value }) => value.count),
    [2],
  );
  assert.deepEqual(third!.fromMs, second!.fromMs);
});
