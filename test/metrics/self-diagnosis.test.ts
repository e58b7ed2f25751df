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
  paced: 1000,
};

const CASES: readonly (readonly [name: string, change: Partial<ThreadLoad>, verdict: GeneratorVerdict])[] = [
  ["a healthy thread", {}, "ok"],
  ["an idle thread", { utilization: 0, started: 0, pacingP99Ms: 0, scheduled: 0 }, "ok"],
  ["a thread with VUs at 80 % utilisation", { utilization: 0.8, paced: 0 }, "ok"],
  ["a thread with VUs at 81 % utilisation", { utilization: 0.81, paced: 0 }, "strained"],
  ["a thread with VUs at 96 % utilisation", { utilization: 0.96, paced: 0 }, "bottleneck"],
  ["a full thread with VUs beside a rate", { utilization: 0.96, paced: 500 }, "bottleneck"],
  ["a full thread that starts all arrivals on time", { utilization: 0.99 }, "ok"],
  ["a thread that starts 50 ms late", { pacingP99Ms: 50 }, "ok"],
  ["a thread that starts more than 50 ms late", { pacingP99Ms: 51 }, "strained"],
  ["a thread with one stall among few starts", { started: 19, paced: 19, pacingP99Ms: 300 }, "ok"],
  ["a thread that misses one arrival in a thousand", { missed: 1 }, "ok"],
  ["a thread that misses two arrivals in a thousand", { missed: 2 }, "bottleneck"],
  ["a thread that misses its only arrival", { started: 0, scheduled: 1, missed: 1 }, "bottleneck"],
  ["a thread that is late and fully busy", { pacingP99Ms: 60, utilization: 1 }, "bottleneck"],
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
