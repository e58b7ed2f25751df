// Tests the arena, the shared memory in which a worker records its results.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ArenaShape } from "../../../node/engine/recording/arena-layout.ts";
import { allocateArena, Arena } from "../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../node/engine/recording/shape.ts";
import { emptyTotals } from "../../../node/metrics/merge.ts";
import { sketchCount } from "../../../node/metrics/sketch.ts";
import { planOf, rate, scenario, step } from "../support.ts";

const SHAPE: ArenaShape = { scenarios: 2, intervals: 4 };
const EMPTY = emptyTotals(2).scenarios;

/** Returns a writer and a reader on the same memory. */
function setUp() {
  const memory = allocateArena(SHAPE);
  return { writer: new Arena(SHAPE, memory), reader: new Arena(SHAPE, memory) };
}

test("a new arena reads as empty totals", () => {
  assert.deepEqual(setUp().reader.totals().scenarios, EMPTY);
});

test("the reader sees every count of the writer in the right field", () => {
  const { writer, reader } = setUp();
  writer.started(1, 0, 0.5);
  writer.started(1, 1, 1.5);
  writer.completed(1, 20);
  writer.interrupted(1);
  writer.dropped(0, 2, 0);
  writer.dropped(0, 2, 3);
  writer.requestEnded(1, false);
  writer.requestEnded(1, true);
  writer.phases(1, { blockedMs: 1, connectingMs: 2, tlsMs: 3 }, 4, 5);
  writer.phases(1, null, 6, 0);
  writer.phases(1, null, 7, -1);
  const totals = reader.totals();
  const [first, second] = totals.scenarios;
  assert.deepEqual([first!.scheduled, first!.started, first!.dropped], [2, 0, [1, 0, 0, 1, 0, 0, 0, 0]]);
  assert.deepEqual([second!.scheduled, second!.started, second!.dropped], [2, 2, [0, 0, 0, 0, 0, 0, 0, 0]]);
  assert.deepEqual([second!.completed, second!.interrupted], [1, 1]);
  assert.deepEqual([second!.pacing.sum, second!.iterationDuration.sum], [2, 20]);
  assert.deepEqual(
    second!.phases.map(({ sum }) => sum),
    [1, 2, 3, 17, 5],
  );
  assert.deepEqual(second!.phases.map(sketchCount), [3, 3, 3, 3, 2]);
  assert.deepEqual(first!.phases, EMPTY[0]!.phases);
  assert.deepEqual(
    [0, 1, 2].map((index) => reader.interval(index)),
    [
      { started: 1, dropped: 0, requests: 0, failed: 0 },
      { started: 1, dropped: 0, requests: 2, failed: 1 },
      { started: 0, dropped: 2, requests: 0, failed: 0 },
    ],
  );
});

test("events outside the time series count in its first or last interval", () => {
  const { writer, reader } = setUp();
  writer.started(0, -1, 0);
  writer.started(0, 99, 0);
  assert.deepEqual(
    [0, 3].map((index) => reader.interval(index).started),
    [1, 1],
  );
});

test("after a crash, exactly the iterations in flight count as interrupted", () => {
  const { writer, reader } = setUp();
  for (let i = 0; i < 5; i++) writer.started(0, 0, 0);
  writer.completed(0, 1);
  writer.completed(0, 1);
  writer.interrupted(0);
  reader.abandon();
  const { started, completed, interrupted } = reader.totals().scenarios[0]!;
  assert.deepEqual([started, completed, interrupted], [5, 2, 3]);
});

test("after a crash, a claimed arrival counts once as started and interrupted, unless it was already counted", () => {
  for (const [then, expected] of [
    [() => {}, { scheduled: 1, started: 1, interrupted: 1 }],
    [(arena: Arena) => arena.started(1, 0, null), { scheduled: 1, started: 1, interrupted: 1 }],
    [(arena: Arena) => arena.dropped(1, 0, 0), { scheduled: 1, started: 0, interrupted: 0 }],
  ] as const) {
    const { writer, reader } = setUp();
    writer.take(1, 70);
    then(writer);
    reader.abandon();
    reader.abandon();
    const { scheduled, started, interrupted } = reader.totals().scenarios[1]!;
    assert.deepEqual([{ scheduled, started, interrupted }, reader.resumeAtMs(1)], [expected, 70]);
    assert.equal(reader.totals().scenarios[0]!.scheduled, 0);
  }
});

test("an arena fits every interval of the plan, and its size is bounded for long runs", () => {
  const flow = [step("/a")];
  const of = (durationMs: number, gracefulStopMs: number) =>
    shapeOf(planOf("http://x", scenario(rate(1, 1, durationMs), flow, { gracefulStopMs })));
  assert.deepEqual(of(10_000, 3_000), { scenarios: 1, intervals: 14 });
  assert.ok(of(7 * 86_400_000, 86_400_000).intervals <= 721);
});

test("after a crash, waiting arrivals count as dropped unless they were taken", () => {
  const { writer, reader } = setUp();
  for (let i = 0; i < 3; i++) writer.deferred(1);
  writer.takeDeferred(1);
  writer.take(0);
  writer.deferred(0);
  reader.abandon();
  reader.abandon();
  assert.deepEqual(reader.ledger(), { scheduled: 4, started: 1, missed: 3 });
});
