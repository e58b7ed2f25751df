// Tests the metrics of load threads, which are exported per thread, or combined if there are many threads.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MAX_THREADS, type Thread, threadReadings } from "../../../node/metrics/catalogue/thread-readings.ts";

const exported = (threads: readonly Thread[]) =>
  threadReadings("r-1", threads, 5).map(({ meter, labels, value }) => [meter.name, ...labels, value]);
const VERDICT = "loadswarm_generator_verdict";
const UTILIZATION = "loadswarm_load_thread_utilization_ratio";

it("each thread has a verdict and a utilization", () => {
  assert.deepEqual(
    exported([
      { verdict: "ok", utilization: 0.25 },
      { verdict: "bottleneck", utilization: 0.99 },
      { verdict: "strained", utilization: 0.5 },
    ]),
    [
      [VERDICT, "r-1", "1", 0],
      [UTILIZATION, "r-1", "1", 0.25],
      [VERDICT, "r-1", "2", 2],
      [UTILIZATION, "r-1", "2", 0.99],
      [VERDICT, "r-1", "3", 1],
      [UTILIZATION, "r-1", "3", 0.5],
    ],
  );
});

it("above the thread limit only the worst values are exported", () => {
  const threads = Array.from({ length: MAX_THREADS + 1 }, (_, i): Thread => ({
    verdict: i === 7 ? "strained" : "ok",
    utilization: i / 100,
  }));
  assert.deepEqual(exported(threads), [
    [VERDICT, "r-1", "worst", 1],
    [UTILIZATION, "r-1", "worst", MAX_THREADS / 100],
  ]);
});

it("no thread metrics are exported before the first second has passed", () => assert.deepEqual(exported([]), []));
