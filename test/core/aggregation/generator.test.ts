// Tests that a summary reports the generator's own delays wherever they may have changed its figures.

import assert from "node:assert/strict";
import { it } from "node:test";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { sum } from "../../../node/core/aggregation/sums.ts";
import { compareSeries } from "../../../node/metrics/series/merge.ts";
import {
  ADDED_DELAY,
  ADDED_TO_ANY,
  ADDED_TO_ARRIVAL,
  ADDED_TO_SETUP,
  PAUSE,
  PAUSE_SAMPLE_MS,
  QUEUED,
  READ_DELAY,
  STARVED,
} from "../../../node/metrics/series/series.ts";
import { trendBucketOf, trendSketch } from "../../../node/metrics/series/trend.ts";
import { member, membersOf, NOW, plan, runOf, sketch, snapshot, stepSeries, totals } from "../support.ts";

const times = (count, value) => new Array(count).fill(value);

function trend(metric, values) {
  const buckets = values.map((value) => [trendBucketOf(value), 1]);
  const data = trendSketch(buckets, sum(values), Math.min(...values), Math.max(...values));
  return { metric, tags: [], value: { type: "trend", sketch: data } };
}

/** Judges a run of 200 requests that each took `durationMs`. */
function generatorWith(own, durationMs = 10) {
  const duration = sketch(...times(200, durationMs));
  const series = [...stepSeries([{ requests: 200, duration, waiting: duration }]), ...own].sort(compareSeries);
  const report = snapshot("a", 1, { done: true, totals: totals({ series }) });
  return summarise(runOf(plan(200, 1), NOW), membersOf(member("a")), [report], NOW + 60_000).generator;
}

for (const [requests, addedMs, durationMs, isInflated] of [
  [20, 6, 50, true],
  [20, 4, 10, false],
  [20, 6, 70, false],
  [10, 16, 60, true],
  [10, 14, 10, false],
  [10, 16, 70, false],
  [9, 100, 100, false],
]) {
  it(`${addedMs} ms added to ${requests} requests of ${durationMs} ms is reported ${isInflated ? "with" : "without"} a warning`, () => {
    for (const metric of [ADDED_DELAY, ADDED_TO_ARRIVAL]) {
      const { verdict, addedDelay, readDelay } = generatorWith([trend(metric, times(requests, addedMs))], durationMs);
      assert.deepEqual([addedDelay.requests, Math.round(addedDelay["p(99)"])], [requests, addedMs]);
      assert.deepEqual([verdict, readDelay?.requests], isInflated ? ["strained", requests] : ["ok", undefined]);
      assert.equal(readDelay?.sparesDurations === true, isInflated && metric === ADDED_TO_ARRIVAL);
    }
  });
}

it("small delays do not make up the ten requests that a warning needs", () => {
  const verdictOf = (large) => generatorWith([trend(ADDED_DELAY, [...times(large, 20), ...times(30, 3)])]).verdict;
  assert.deepEqual([9, 10].map(verdictOf), ["ok", "strained"]);
});

it("a single delay shows in the maximum, and a delayed handshake is reported apart", () => {
  const { addedDelay } = generatorWith([trend(ADDED_DELAY, [3]), trend(ADDED_TO_SETUP, [7])]);
  assert.deepEqual([addedDelay["p(99)"], addedDelay.max, addedDelay.connecting.max], [0, 3, 7]);
});

it("counts the requests of which any time was delayed, and warns of durations and first bytes alone", () => {
  const own = [trend(ADDED_DELAY, [3, 3]), trend(ADDED_TO_ARRIVAL, [4]), trend(ADDED_TO_ANY, times(20, 7))];
  const { addedDelay, verdict } = generatorWith(own);
  assert.deepEqual([addedDelay.requests, addedDelay.max, verdict], [20, 7, "ok"]);
});

it("a smaller delay gives a warning if first tokens are measured", () => {
  const added = trend(ADDED_TO_ARRIVAL, times(200, 3));
  assert.equal(generatorWith([added]).verdict, "ok");
  assert.equal(generatorWith([added, trend("llm_time_to_first_token", [100])]).verdict, "strained");
});

it("kernel timing is claimed only if nearly all responses had it", () => {
  const timingOf = (count) => generatorWith([trend(READ_DELAY, times(count, 1))]).timing;
  assert.deepEqual([0, 1, 197, 198].map(timingOf), ["read", "mixed", "mixed", "kernel"]);
});

it("pauses are reported if they are long, frequent and more than one short stall", () => {
  for (const [paused, punctual, waitMs, fraction] of [
    [24, 176, 11, 0.12],
    [24, 176, 9],
    [16, 184, 11],
    [10, 10, 11],
  ]) {
    const { verdict, pauses } = generatorWith([trend(PAUSE, [...times(paused, waitMs), ...times(punctual, 0)])]);
    assert.deepEqual([verdict, pauses?.fraction], [fraction ? "strained" : "ok", fraction]);
  }
});

it("the wait of ready VUs is given with the pauses", () => {
  const queued = { metric: QUEUED, tags: [], value: { type: "counter", sum: 1500 } };
  assert.equal(generatorWith([queued, trend(PAUSE, times(20, 30))]).pauses.queuedSeconds, 1.5);
});

it("the time without a core is given as a part of the time that was watched", () => {
  const starved = { metric: STARVED, tags: [], value: { type: "counter", sum: 6 * PAUSE_SAMPLE_MS } };
  assert.equal(generatorWith([starved, trend(PAUSE, times(10, 0))]).starved, 0.6);
});
