// Tests that merging totals and time series adds them field by field.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyTotals, intervalsOf, mergeIntervals, mergeTotals, NO_TOTALS } from "../../node/metrics/merge.ts";
import { MAX_REFUSALS, type Point, type Totals } from "../../node/metrics/results.ts";
import { EMPTY_SKETCH, mergeSketch, quantile, Sketch, type SketchData } from "../../node/metrics/sketch.ts";

function sketchOf(...values: number[]): SketchData {
  const sketch = Sketch.create();
  for (const value of values) sketch.record(value);
  return sketch.extract();
}

function totals(n: number, sketch: SketchData): Totals {
  return {
    scenarios: [
      {
        scheduled: 10 * n,
        started: 8 * n,
        completed: 7 * n,
        interrupted: n,
        dropped: [n, n, 0, 0, 0, 0, 0, 0],
        iterationDuration: sketch,
        pacing: sketch,
        phases: [sketch, sketch, sketch, sketch, sketch],
      },
    ],
  };
}

test("totals are added field by field", () => {
  const a = sketchOf(1, 2);
  const b = sketchOf(50);
  const both = mergeSketch(a, b);
  assert.deepEqual(mergeTotals(totals(1, a), totals(4, b)), totals(5, both));
});

test("merging with empty totals changes nothing, in either order", () => {
  const some = totals(3, sketchOf(9));
  const empty = emptyTotals(1);
  assert.deepEqual(mergeTotals(some, empty), some);
  assert.deepEqual(mergeTotals(empty, some), some);
});

test("totals of different length are added as if the shorter one had zeros", () => {
  const one = emptyTotals(1);
  assert.deepEqual(mergeTotals(one, totals(1, EMPTY_SKETCH)), totals(1, EMPTY_SKETCH));
});

test("a merged percentile is that of all observations, not the mean of two percentiles", () => {
  const fast = totals(1, sketchOf(...Array.from({ length: 99 }, () => 1)));
  const slow = totals(1, sketchOf(1000));
  const p50 = quantile(mergeTotals(fast, slow).scenarios[0]!.iterationDuration, 0.5);
  assert.ok(Math.abs(p50 - 1) < 0.01, `p50 ${p50}`);
});

test("points with the same index are summed, and all other points are kept", () => {
  const point = (index: number, n: number): Point => ({
    index,
    started: n,
    dropped: n,
    requests: n,
    failed: n,
    duration: sketchOf(n),
    judged: 3 * n,
    strained: n,
    bottleneck: 2 * n,
    vuMs: 1000 * n,
    missedVuMs: 10 * n,
  });
  const one = intervalsOf([point(2, 1), point(1, 1), point(4, 0)]);
  const merged = mergeIntervals(one, intervalsOf([point(3, 5), point(2, 4)]));
  const both = { ...point(2, 5), duration: mergeSketch(sketchOf(1), sketchOf(4)), agents: 2 };
  const alone = (index: number, n: number) => ({ ...point(index, n), agents: Math.min(n, 1) });
  assert.deepEqual(merged, [alone(1, 1), both, alone(3, 5), alone(4, 0)]);
});

test("merged refusals are bounded, distinct and the same in any order", () => {
  const refusals = Array.from({ length: 45 }, (_, i) => ({ member: `m${(7 * i) % 15}`, target: i % 2 }));
  const parts = refusals.map((refusal) => ({ ...NO_TOTALS, refusals: [refusal] }));
  const merged = parts.reduce(mergeTotals, NO_TOTALS);
  assert.equal(new Set(merged.refusals.map(({ member }) => member)).size, MAX_REFUSALS);
  assert.equal(merged.refusals.length, MAX_REFUSALS);
  assert.deepEqual(parts.reduceRight(mergeTotals, NO_TOTALS), merged);
  assert.deepEqual(mergeTotals(parts.slice(20).reduce(mergeTotals), parts.slice(0, 20).reduce(mergeTotals)), merged);
});
