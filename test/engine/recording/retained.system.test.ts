// Counts the bytes that each holder of a run's time series retains, over four hours of reports.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { getHeapStatistics } from "node:v8";
import { Reports } from "../../../node/core/results/reports.ts";
import { Series } from "../../../node/core/results/series.ts";
import { RunReport } from "../../../node/engine/recording/report.ts";
import { ListSender } from "../../../node/engine/sandbox/list-changes.ts";
import { RunResults } from "../../../node/engine/sandbox/run-results.ts";
import { collectGarbage } from "../../../node/engine/threads/garbage.ts";
import { intervalsOf } from "../../../node/metrics/merge.ts";
import { BOUNDS, sketchCount } from "../../../node/metrics/sketch.ts";
import { planOf, rate, scenario, step } from "../support.ts";

const [INTERVALS, WIDTH_MS, BUCKETS] = [600, 24_000, 600];
/** The two lists of a plain sketch take 9,600 bytes. */
const MAX_BYTES_PER_INTERVAL = 2500;
const plan = planOf("http://127.0.0.1", scenario(rate(1, 1, INTERVALS * WIDTH_MS), [step("/")]));

/** Reports on every interval. `take` gets the snapshot itself. */
function record(take) {
  const report = new RunReport("run", "agent", plan, 0);
  const { arena } = report.addArena();
  const slot = arena.series.intern({ metric: "http_reqs", tags: [] }, "requests");
  for (let i = 0; i < INTERVALS; i++) {
    for (const ms of BOUNDS.subarray(400 + i, 400 + i + BUCKETS)) {
      arena.requestEnded(i, false);
      arena.series.timings(slot, ms, ms, ms);
    }
    const atMs = (i + 1) * WIDTH_MS - 1;
    report.sample(atMs);
    report.diagnose([], atMs);
    take(report.snapshot(atMs, false));
  }
  return report;
}

/** Each of these fills a holder, and returns a function that reads its points. Copies stand for other processes. */
const HOLDERS = {
  "the engine's report"() {
    const report = record(() => {});
    return () => report.snapshot(INTERVALS * WIDTH_MS, true).points;
  },
  "the results of a sandbox"() {
    const [results, sender] = [new RunResults({ run: "run", plan }, "agent"), new ListSender()];
    record(({ totals: { recent, ...totals }, ...rest }) => {
      const changes = sender.changesOf(recent);
      assert.ok(changes.filter((one) => typeof one !== "number").length <= WIDTH_MS / 1000);
      const message = { snapshot: { ...rest, totals }, recent: changes, reported: [], all: [], measured: {} };
      const { totals: taken } = results.take(structuredClone(message));
      assert.deepEqual(
        taken.recent.map(({ index }) => index),
        recent.map(({ index }) => index),
      );
    });
    return () => results.snapshot(0, true).points;
  },
  "a replica"() {
    const reports = new Reports();
    record(({ totals, ...rest }) => {
      const snapshot = structuredClone({ ...rest, totals: { ...totals, recent: totals.recent.slice(-1) } });
      reports.add({ since: 0, snapshot });
    });
    return () => reports.of("run")[0].points;
  },
  "the cache of a gather"() {
    const series = new Series(new Reports());
    const run = { spec: { id: "run", plan }, control: { startAtMs: 0 } };
    const complete = (fromPoint, intervals) =>
      series.complete(
        run,
        fromPoint,
        { intervals, isStale: false, totals: {} },
        new Set(),
        (INTERVALS + 10) * WIDTH_MS,
      );
    complete(0, intervalsOf(structuredClone(record(() => {}).snapshot(INTERVALS * WIDTH_MS, true).points)));
    return () => complete(series.wanted("run").fromPoint, []).intervals;
  },
};

function liveBytes(): number {
  collectGarbage();
  return getHeapStatistics().used_heap_size;
}

for (const [name, fill] of Object.entries(HOLDERS)) {
  it(`${name} keeps every duration in under ${MAX_BYTES_PER_INTERVAL} bytes for each interval`, () => {
    const held = [fill()];
    const countOf = (points) => points.reduce((sum, { duration }) => sum + sketchCount(duration), 0);
    assert.equal(countOf(held[0]()), INTERVALS * BUCKETS);
    const withHolder = liveBytes();
    held.pop();
    const bytes = (withHolder - liveBytes()) / INTERVALS;
    assert.ok(bytes > BUCKETS && bytes < MAX_BYTES_PER_INTERVAL, `${bytes} bytes`);
  });
}
