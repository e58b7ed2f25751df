// Tests the stages whose arrivals come at random intervals.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import { curveOf } from "../../../node/plan/schedule/curve.ts";
import { scaled } from "../../../node/plan/schedule/scaling.ts";
import "../../../node/tools/table.ts";

function timesOf(rate, modes, factors = []) {
  const stages = modes.map((arrivals) => ({ duration: "50s", target: rate, arrivals }));
  const one = { executor: "ramping-arrival-rate", startRate: rate, stages, flow: [{ get: "/" }] };
  const { plan } = parsePlan(JSON.stringify({ name: "random", target: "http://127.0.0.1:1", scenarios: { one } }));
  const curve = curveOf(scaled(plan.scenarios[0].executor, factors));
  const times = Array.from({ length: curve.total }, (_, k) => curve.timeOfMs(k));
  assert.ok(times.every((atMs, k) => atMs < curve.durationMs && curve.firstAtOrAfter(atMs) === k));
  return times;
}

it("the intervals are distributed exponentially", () => {
  const gapsMs = timesOf(100, ["poisson"]).map((atMs, k, all) => atMs - (all[k - 1] ?? 0));
  for (const boundMs of [1, 5, 10, 30]) {
    const longer = gapsMs.filter((gapMs) => gapMs > boundMs).length / gapsMs.length;
    assert.ok(Math.abs(longer - Math.exp(-boundMs / 10)) < 0.02, `${longer} are longer than ${boundMs} ms`);
  }
});

it("each stage keeps its number of arrivals, and other stages keep their times", () => {
  const byStage = (times) => Object.values(Object.groupBy(times, (atMs) => Math.floor(atMs / 50_000)));
  for (const rate of [0.07, 0.14, 1.1, 7, 33.33]) {
    const even = byStage(timesOf(rate, ["uniform", "uniform", "uniform"]));
    const mixed = byStage(timesOf(rate, ["poisson", "uniform", "poisson"]));
    assert.deepEqual([mixed[0].length, mixed[1], mixed[2].length], [even[0].length, even[1], even[2].length]);
  }
});

it("scaling moves no arrival that was due before it", () => {
  const early = (factors) => timesOf(10, ["poisson"], factors).filter((atMs) => atMs < 20_000);
  for (const factor of [0, 0.5, 3]) assert.deepEqual(early([{ fromMs: 20_000, factor }]), early([]));
});
