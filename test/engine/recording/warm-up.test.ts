// Tests which results a warm-up leaves out, from an arena to the thresholds and the exported metrics, on a held clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { merge } from "../../../node/core/aggregation/merge-reports.ts";
import { RunReport } from "../../../node/engine/recording/report.ts";
import { WarmUp } from "../../../node/engine/recording/warm-up.ts";
import { readingsOfRun } from "../../../node/metrics/catalogue/run-readings.ts";
import { DROP_REASONS } from "../../../node/metrics/results.ts";
import { quantile } from "../../../node/metrics/sketch.ts";
import { planOf, rate, scenario, step } from "../support.ts";

const PLAIN = planOf("http://127.0.0.1", scenario(rate(1, 1, 20_000), [step("/")]));
const PLAN = { ...PLAIN, warmUpMs: 1000 };

/** Records three requests, each with its iteration and a drop. The second begins in the warm-up and ends after it. */
function recorded(hasWarmUp) {
  const report = new RunReport("run", "agent", PLAN, 0);
  const { arena } = report.addArena();
  const { series } = arena;
  let nowMs = 0;
  if (hasWarmUp)
    series.warmUp = new WarmUp(
      (atMs) => atMs < 1000,
      () => nowMs,
    );
  const slot = series.intern({ metric: "http_reqs", tags: [] }, "requests");
  const crash = { metric: "failures", tags: [{ name: "kind", value: "test_fail", isReserved: true }] };
  series.failure(series.intern(crash, "failures"));
  for (const [endMs, tookMs] of [
    [900, 800],
    [1500, 600],
    [1600, 20],
  ]) {
    nowMs = endMs;
    arena.started(0, 0, null);
    arena.dropped(0, 0, DROP_REASONS.indexOf("max_vus"));
    series.warmUp?.requestTook(tookMs);
    series.request(slot, 1, 1);
    series.timings(slot, tookMs, tookMs, tookMs);
    arena.phases(0, null, tookMs / 2, 0);
    series.warmUp?.requestTook(0);
    series.observe(series.intern({ metric: "group_duration", tags: [] }, "trend"), tookMs);
    arena.completed(0, tookMs);
  }
  return report;
}

test("thresholds see only what began after the warm-up, and the ledger and a tool's report see everything", () => {
  const { readings, wholeReadings, scenarios } = merge(PLAN, [recorded(true).snapshot(2000, true)]);
  const maxOf = (all) => (metric) => all.read(metric).sketch.max;
  const trends = ["http_req_duration", "iteration_duration", "group_duration", "http_req_sending"];
  assert.deepEqual(trends.map(maxOf(readings)), [20, 20, 20, 10]);
  assert.deepEqual(trends.map(maxOf(wholeReadings())), [800, 800, 800, 400]);
  const counts = ["http_reqs", "iterations", "dropped_iterations"].map((metric) => readings.read(metric).sum);
  assert.deepEqual(counts, [1, 1, 2]);
  assert.deepEqual([scenarios[0].totals.completed, scenarios[0].totals.scheduled], [3, 6]);
  assert.equal(readings.failures.select({ kind: "test_fail" }).length, 1);
  const [own, ofRequests] = ["iteration_duration", "http_req_duration"].map((metric) => readings.read(metric).sketch);
  assert.deepEqual([[...own.index], quantile(own, 0.5)], [[...ofRequests.index], 20]);
});

test("the exported metrics are those of a run without a warm-up", () => {
  const [withIt, without] = [true, false].map((hasWarmUp) => {
    const { totals, series } = recorded(hasWarmUp).measure({});
    const readings = readingsOfRun({ run: "run", plan: "p", scenarios: ["s"] }, totals.scenarios, series, 0);
    return readings
      .map(({ meter, labels, tags, value }) => JSON.stringify([meter.name, labels, tags, value.sum ?? value]))
      .sort();
  });
  assert.deepEqual(withIt, without);
});

test("a crash in the warm-up counts for the run, unlike a failed request", () => {
  const report = new RunReport("run", "agent", PLAN, 0);
  const { series } = report.addArena().arena;
  series.warmUp = new WarmUp(() => true);
  for (const value of ["thread_crash", "process_crash", "timeout"])
    series.failure(
      series.intern({ metric: "failures", tags: [{ name: "kind", value, isReserved: true }] }, "failures"),
    );
  const { failures } = merge(PLAN, [report.snapshot(500, true)]).readings;
  assert.deepEqual([...failures.by("kind").keys()], ["process_crash", "thread_crash"]);
});
