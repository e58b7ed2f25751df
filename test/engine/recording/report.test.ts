// Tests what an agent's reports contain, and when an interval is sent again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RunReport } from "../../../node/engine/recording/report.ts";
import type { Snapshot } from "../../../node/metrics/results.ts";
import { sketchCount } from "../../../node/metrics/sketch.ts";
import { planOf, rate, scenario, step } from "../support.ts";

const START = 1_000_000;
const plan = planOf("http://127.0.0.1", scenario(rate(1, 1, 20_000), [step("/")]));

const setUp = () => new RunReport("run", "agent", plan, START);
const indices = ({ points }: Snapshot) => points.map(({ index }) => index);
const durations = ({ points }: Snapshot) => points.map(({ duration }) => sketchCount(duration));

test("a report holds the last two intervals, and the final report holds all of them", () => {
  const report = setUp();
  report.addArena();
  assert.deepEqual(indices(report.snapshot(START + 999, false)), [0]);
  assert.deepEqual(indices(report.snapshot(START + 1_999, false)), [0, 1]);
  assert.deepEqual(indices(report.snapshot(START + 2_999, false)), [1, 2]);
  assert.deepEqual(indices(report.snapshot(START + 3_999, true)), [0, 1, 2, 3]);
});

test("an earlier interval that has changed is sent again", () => {
  const report = setUp();
  const { arena } = report.addArena();
  report.snapshot(START + 4_999, false);
  arena.dropped(0, 1, 0);
  const { points } = report.snapshot(START + 5_999, false);
  assert.deepEqual(
    points.map(({ index, dropped }) => [index, dropped]),
    [
      [1, 1],
      [4, 0],
      [5, 0],
    ],
  );
});

test("durations are attributed to the interval in which requests ended since the previous report", () => {
  const report = setUp();
  const { arena } = report.addArena();
  const slot = arena.series.intern({ metric: "http_reqs", tags: [] }, "requests");
  arena.requestEnded(0, false);
  arena.series.timings(slot, 5, 5, 5);
  assert.deepEqual(durations(report.snapshot(START + 999, false)), [1]);
  arena.requestEnded(1, false);
  arena.series.timings(slot, 6, 6, 6);
  // This snapshot is late: the second interval has ended, and no request has ended in the third.
  assert.deepEqual(durations(report.snapshot(START + 2_003, true)), [1, 1, 0]);
});

test("the counts of all workers are added up, including those of a crashed worker", () => {
  const report = setUp();
  const first = report.addArena().arena;
  first.started(0, 0, 1);
  first.abandon();
  const second = report.addArena().arena;
  second.started(0, 0, 1);
  second.completed(0, 9);
  const { totals, points, sequence } = report.snapshot(START + 999, true);
  const { scheduled, started, completed, interrupted } = totals.scenarios[0]!;
  assert.deepEqual([scheduled, started, completed, interrupted], [2, 2, 1, 1]);
  assert.equal(points[0]!.started, 2);
  assert.equal(sequence, 1);
  assert.equal(report.snapshot(START + 1_999, true).sequence, 2);
});

test("an earlier interval is sent again when its starts, its requests or its VU time alone have changed", () => {
  const report = setUp();
  const { arena } = report.addArena();
  report.snapshot(START + 8_999, false);
  arena.started(0, 0, null);
  arena.requestEnded(1, false);
  arena.vuTime(2, 5, 0);
  arena.vuTime(3, 0, 5);
  assert.deepEqual(indices(report.snapshot(START + 9_999, false)), [0, 1, 2, 3, 8, 9]);
});

test("a refused iteration is reported as dropped, while the exported count of starts never falls", () => {
  const report = setUp();
  const { arena } = report.addArena();
  arena.started(0, 0, 0);
  report.measure({});
  arena.refused(0, 0, 0);
  const { started, interrupted } = report.measure({}).totals.scenarios[0];
  assert.deepEqual([started, interrupted], [1, 1]);
  const { totals, points } = report.snapshot(START, true);
  assert.deepEqual([totals.scenarios[0].started, points[0].started, points[0].dropped], [0, 0, 1]);
});
