// Tests which measurements make a load generator strained or the bottleneck.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type GeneratorVerdict, type ThreadLoad, verdictOf, worstVerdict } from "../../node/metrics/self-diagnosis.ts";

const HEALTHY: ThreadLoad = {
  utilization: 0.3,
  started: 1000,
  pacingP99Ms: 1.2,
  scheduled: 1000,
  missed: 0,
  throttled: 0,
};

const CASES: readonly (readonly [name: string, change: Partial<ThreadLoad>, verdict: GeneratorVerdict])[] = [
  ["a healthy thread", {}, "ok"],
  ["an idle thread", { utilization: 0, started: 0, pacingP99Ms: 0, scheduled: 0 }, "ok"],
  ["a thread at 80 % utilisation", { utilization: 0.8 }, "ok"],
  ["a thread at 81 % utilisation", { utilization: 0.81 }, "strained"],
  ["a thread at 96 % utilisation", { utilization: 0.96 }, "bottleneck"],
  ["a thread that starts two ticks late", { pacingP99Ms: 2 }, "ok"],
  ["a thread that starts more than two ticks late", { pacingP99Ms: 2.1 }, "strained"],
  ["a thread with one stall among few starts", { started: 19, pacingP99Ms: 30 }, "ok"],
  ["a thread that misses one arrival in a thousand", { missed: 1 }, "ok"],
  ["a thread that misses two arrivals in a thousand", { missed: 2 }, "bottleneck"],
  ["a thread that misses its only arrival", { started: 0, scheduled: 1, missed: 1 }, "bottleneck"],
  ["a thread that was throttled once", { throttled: 1 }, "bottleneck"],
  ["a thread that is late and fully busy", { pacingP99Ms: 30, utilization: 1 }, "bottleneck"],
];

describe("the verdict for one second", () => {
  for (const [name, change, verdict] of CASES)
    it(`${name} gets the verdict ${verdict}`, () => assert.equal(verdictOf({ ...HEALTHY, ...change }), verdict));
});

it("the worst verdict wins, and an empty list is ok", () => {
  assert.equal(worstVerdict([]), "ok");
  assert.equal(worstVerdict(["ok", "strained", "ok"]), "strained");
  assert.equal(worstVerdict(["strained", "bottleneck", "ok"]), "bottleneck");
});
