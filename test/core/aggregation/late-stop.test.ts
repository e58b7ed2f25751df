// Tests the summary of a run whose stop was given to a partitioned agent and reached the other agents late.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { withStopAfterEnd } from "../../../node/core/aggregation/late-stop.ts";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import {
  member,
  membersOf,
  NOW,
  plan,
  point,
  runOf,
  scenarioTotals,
  snapshot,
  stepSeries,
  totals,
} from "../support.ts";

const RATE = 10;

/**
 * Summarises a ten-second run that was stopped after one second. Agent `b` ran for `intervals` seconds and sent its
 * last report `reportedMs` after the start.
 */
function summary(intervals: number, reportedMs: number) {
  const run = runOf(plan(RATE, 10), NOW);
  const stopped = { ...run, control: { ...run.control, stopAtMs: NOW + 1000, stopReason: "stopped" as const } };
  const started = RATE * intervals;
  const counts = totals({
    scenarios: [scenarioTotals({ scheduled: started, started })],
    series: stepSeries([{ requests: started }]),
  });
  const points = Array.from({ length: intervals }, (_, index) => point(index, RATE));
  const reports = [
    snapshot("a", 1, { done: true }),
    snapshot("b", 1, { done: true, atMs: NOW + reportedMs, totals: counts, points }),
  ];
  return summarise(stopped, membersOf(member("a"), member("b")), reports, NOW + 60_000);
}

describe("a run whose stop did not reach all agents", () => {
  for (const [name, intervals, reportedMs, seconds] of [
    ["lasts until the other agents stopped", 8, 7500, 7.5],
    ["ends with the last interval in which iterations started, even if some were still in flight", 8, 9000, 8],
    ["ends at the stop if the other agents received it only a moment later", 2, 1500, 1],
  ] as const) {
    it(name, () => {
      const { state, durationSeconds, endedAt, series, requests } = summary(intervals, reportedMs);
      assert.deepEqual([state, durationSeconds, Date.parse(endedAt!)], ["stopped", seconds, NOW + seconds * 1000]);
      assert.deepEqual(
        [series.length, requests.rate],
        [Math.ceil(seconds), Number(((RATE * intervals) / seconds).toFixed(6))],
      );
    });
  }
});

it("counts a run as stopped after its end only if that stop can have interrupted iterations", () => {
  const run = { control: { stopAtMs: null, stopReason: null, interruptedAtMs: 5000 } };
  const reasonOf = (interrupted, reportedAtMs) =>
    withStopAfterEnd(run, { scenarios: [{ totals: { interrupted } }] }, reportedAtMs).control.stopReason;
  assert.deepEqual([reasonOf(3, 6000), reasonOf(0, 6000), reasonOf(3, 4000)], ["stopped", null, null]);
});
