// A stop that was given where the others could not hear of it, in the summary.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { summarise } from "../../../node/core/summary/summary.ts";
import {
  member,
  membersOf,
  NOW,
  plan,
  point,
  runOf,
  scenarioTotals,
  snapshot,
  stepTotals,
  totals,
} from "../support.ts";

const RATE = 10;

/** Of a run of ten seconds that was stopped after one, where `b` went on for so many more intervals, as it said at that time. */
function summary(intervals: number, toldMs: number) {
  const run = runOf(plan(RATE, 10), NOW);
  const stopped = { ...run, control: { ...run.control, stopAtMs: NOW + 1000, stopReason: "stopped" as const } };
  const started = RATE * intervals;
  const counts = totals({
    scenarios: [scenarioTotals({ scheduled: started, started })],
    steps: [stepTotals({ requests: started })],
  });
  const points = Array.from({ length: intervals }, (_, index) => point(index, RATE));
  const reports = [
    snapshot("a", 1, { done: true }),
    snapshot("b", 1, { done: true, atMs: NOW + toldMs, totals: counts, points }),
  ];
  return summarise(stopped, membersOf(member("a"), member("b")), reports, NOW + 60_000);
}

describe("a run whose stop not everybody could hear of", () => {
  for (const [name, intervals, toldMs, seconds] of [
    ["lasted until the others did", 8, 7500, 7.5],
    ["lasted no longer than they began anything, though something was in flight", 8, 9000, 8],
    ["ended with the stop if they only heard of it a moment later", 2, 1500, 1],
  ] as const) {
    it(name, () => {
      const { state, durationSeconds, endedAt, series, requests } = summary(intervals, toldMs);
      assert.deepEqual([state, durationSeconds, Date.parse(endedAt!)], ["stopped", seconds, NOW + seconds * 1000]);
      assert.deepEqual(
        [series.length, requests.rate],
        [Math.ceil(seconds), Number(((RATE * intervals) / seconds).toFixed(6))],
      );
    });
  }
});
