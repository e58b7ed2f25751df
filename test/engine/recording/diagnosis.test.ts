// Tests that each load thread is diagnosed from its own measurements of the latest second only.

import assert from "node:assert/strict";
import type { EventLoopUtilization } from "node:perf_hooks";
import { test } from "node:test";
import { allocateArena, Arena } from "../../../node/engine/recording/arena.ts";
import { type MonitoredThread, RunDiagnosis } from "../../../node/engine/recording/diagnosis.ts";
import { RunReport } from "../../../node/engine/recording/report.ts";
import { shapeOf } from "../../../node/engine/recording/shape.ts";
import { DROP_REASONS, type DropReason } from "../../../node/metrics/results.ts";
import { planOf, rate, scenario, step } from "../support.ts";

const plan = planOf("http://127.0.0.1", scenario(rate(1, 1, 20_000), [step("/")]), scenario(rate(1, 1, 20_000), []));
const SHAPE = shapeOf(plan);
const newArena = () => new Arena(SHAPE, allocateArena(SHAPE));

/** Returns a fake thread that is busy for the given fraction of every sample. */
function busy(part: number): MonitoredThread & { part: number } {
  let active = 0;
  let idle = 0;
  const thread = {
    part,
    performance: {
      eventLoopUtilization(now?: EventLoopUtilization, before?: EventLoopUtilization): EventLoopUtilization {
        if (now !== undefined && before !== undefined) {
          const since = now.active - before.active;
          return { active: since, idle: now.idle - before.idle, utilization: since / (since + now.idle - before.idle) };
        }
        active += thread.part;
        idle += 1 - thread.part;
        return { active, idle, utilization: active / (active + idle) };
      },
    },
  };
  return thread;
}

function starts(arena: Arena, count: number, pacingMs: number): void {
  for (let i = 0; i < count; i++) arena.started(i % 2, 0, pacingMs);
}

const drop = (arena: Arena, reason: DropReason, times = 1) => arena.dropped(1, 0, DROP_REASONS.indexOf(reason), times);

test("each thread is diagnosed separately, from what happened since the last sample", () => {
  const diagnosis = new RunDiagnosis();
  const threads = [busy(0.5), busy(0.9), busy(0.99)].map((thread) => ({ thread, arena: newArena() }));
  const verdicts = () => diagnosis.sample(threads).map(({ verdict }) => verdict);
  assert.deepEqual(verdicts(), ["ok", "ok", "ok"], "utilization from before the run is ignored");
  assert.deepEqual(verdicts(), ["ok", "strained", "bottleneck"]);
  starts(threads[0]!.arena, 100, 60);
  assert.deepEqual(verdicts(), ["strained", "strained", "bottleneck"]);
  starts(threads[0]!.arena, 100, 0.5);
  threads[1]!.thread.part = 0.1;
  assert.deepEqual(verdicts(), ["ok", "ok", "bottleneck"]);
});

test("only drops caused by the generator's own limits make a thread the bottleneck", () => {
  for (const [reason, verdict] of [
    ["late", "bottleneck"],
    ["no_connection", "bottleneck"],
    ["max_vus", "ok"],
    ["max_duration", "ok"],
    ["stopped", "ok"],
  ] as const) {
    const diagnosis = new RunDiagnosis();
    const arena = newArena();
    const sample = () => diagnosis.sample([{ thread: busy(0), arena }])[0]!;
    starts(arena, 100, 0.5);
    assert.equal(sample().verdict, "ok");
    drop(arena, reason, 100);
    const found = sample();
    assert.deepEqual([found.verdict, found.scheduled, found.started], [verdict, 100, 0], reason);
    assert.equal(sample().verdict, "ok");
  }
});

test("a thread that is being replaced is the bottleneck, and its successor is diagnosed afresh", () => {
  const diagnosis = new RunDiagnosis();
  const arena = newArena();
  starts(arena, 500, 90);
  const sample = (thread: MonitoredThread | null) => diagnosis.sample([{ thread, arena }])[0]!.verdict;
  assert.equal(sample(busy(0.2)), "strained");
  assert.equal(sample(null), "bottleneck");
  starts(arena, 100, 1);
  const successor = busy(0.2);
  assert.equal(sample(successor), "ok");
  assert.equal(sample(successor), "ok");
});

test("a report counts the diagnosed seconds of each interval by the verdict of the worst thread", () => {
  const report = new RunReport("run", "agent", plan, 1_000_000);
  const threads = [report.addArena(), report.addArena()].map(({ arena }) => ({ arena, thread: busy(0.1) }));
  const marks = () =>
    report.snapshot(1_003_999, true).points.map(({ judged, strained, bottleneck }) => [judged, strained, bottleneck]);
  report.diagnose(threads, 1_000_999);
  starts(threads[1]!.arena, 50, 60);
  report.diagnose(threads, 1_001_999);
  drop(threads[0]!.arena, "late");
  report.diagnose(threads, 1_002_999);
  assert.deepEqual(marks(), [
    [1, 0, 0],
    [1, 1, 0],
    [1, 0, 1],
    [0, 0, 0],
  ]);
  report.diagnose(threads, 1_002_999);
  assert.deepEqual(marks()[2], [2, 0, 1], "a good second does not cancel a bad one");
  assert.equal(report.measure({} as never).threads.length, 2);
});
