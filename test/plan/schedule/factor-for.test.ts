// Tests how a number of VUs or a rate becomes the factor of a running plan.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { factorFor } from "../../../node/plan/schedule/scaling.ts";

const planOf = (...executors) => ({
  scenarios: executors.map(({ startTimeMs = 0, ...executor }) => ({ executor, startTimeMs })),
});
const vus = (count, more) => ({ kind: "constant-vus", vus: count, durationMs: 10_000, ...more });
const ramp = (...targets) => ({
  kind: "ramping-vus",
  startVUs: 0,
  stages: targets.map((target) => ({ durationMs: 10_000, target })),
});
const RATE = {
  kind: "constant-arrival-rate",
  curve: { startPerSecond: 200, stages: [{ durationMs: 10_000, targetPerSecond: 200 }] },
};

describe("factorFor", () => {
  for (const [name, plan, level, atMs, expected] of [
    ["divides by the planned rate", planOf(RATE), { rate: 50 }, 5000, 0.25],
    [
      "adds up the scenarios that are running",
      planOf(vus(10), vus(30), vus(99, { startTimeMs: 9000 })),
      { vus: 80 },
      5000,
      2,
    ],
    ["lets a ramp arrive at the level", planOf(ramp(100, 100)), { vus: 50 }, 1, 0.5],
    [
      "uses the first stage of a run that has not started",
      planOf(vus(10, { startTimeMs: 5000 })),
      { vus: 5 },
      -2000,
      0.5,
    ],
    ["pauses at 0, in any stage", planOf(ramp(100, 0)), { vus: 0 }, 15_000, 0],
    ["refuses a stage that ramps down to nothing", planOf(ramp(100, 0)), { vus: 5 }, 15_000, /--factor/],
    ["refuses VUs for a rate", planOf(RATE), { vus: 5 }, 0, /use --rate/],
    ["refuses a rate for VUs", planOf(vus(1)), { rate: 5 }, 0, /use --vus/],
    ["refuses a plan that has both", planOf(vus(1), RATE), { rate: 5 }, 0, /both/],
    ["refuses fixed iterations", planOf({ kind: "shared-iterations" }), { vus: 5 }, 0, /fixed number/],
    ["refuses more than the largest factor", planOf(vus(1)), { vus: 1001 }, 0, /1000 times/],
  ])
    it(name, () => {
      const factor = factorFor(plan, level, atMs);
      if (expected instanceof RegExp) assert.match(factor, expected);
      else assert.equal(factor, expected);
    });
});
