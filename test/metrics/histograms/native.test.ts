// Compares native histograms with their source sketches for counts, resolution and bucket error.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { type NativeHistogram, nativeHistogram } from "../../../node/metrics/histograms/native.ts";
import { mergeSketch, type SketchData } from "../../../node/metrics/sketch.ts";
import { sketchOf } from "../readings.ts";

/** Decodes the buckets as a receiver would, into pairs of upper bound in seconds and count. */
function bucketsOf({ schema, spans, deltas }: NativeHistogram): [number, number][] {
  const buckets: [number, number][] = [];
  let index = 0;
  let count = 0;
  let next = 0;
  for (const { offset, length } of spans) {
    index += offset;
    for (let i = 0; i < length; i++) {
      count += deltas[next++]!;
      buckets.push([2 ** (index++ / 2 ** schema), count]);
    }
  }
  return buckets;
}

/** Returns a sketch whose values are spread logarithmically over `octaves` doublings, starting at 10 us. */
const spread = (octaves: number, values: number): SketchData =>
  sketchOf(Array.from({ length: values }, (_, i) => 0.01 * 2 ** ((octaves * (i + 0.5)) / values)));

it("a sketch with few buckets keeps its full resolution", () => {
  const histogram = nativeHistogram(sketchOf([10, 11, 12, 12]));
  assert.equal(histogram.schema, 6);
  assert.deepEqual([histogram.count, histogram.sum, histogram.zeroCount], [4, 0.045, 0]);
});

for (const [octaves, schema] of [
  [2, 6],
  [4, 5],
  [9, 4],
  [19, 3],
  [25, 2],
] as const) {
  it(`${octaves} doublings fit into 160 buckets at schema ${schema}`, () => {
    const histogram = nativeHistogram(spread(octaves, 20_000));
    assert.ok(histogram.deltas.length <= 160, `${histogram.deltas.length} buckets`);
    assert.equal(histogram.schema, schema);
    assert.equal(
      bucketsOf(histogram).reduce((sum, [, count]) => sum + count, 0),
      20_000,
    );
  });
}

it("a value lands in the correct bucket in seconds, to within a fifth of the finest bucket", () => {
  for (let valueMs = 0.002; valueMs < 1e7; valueMs *= 1.37) {
    const histogram = nativeHistogram(sketchOf([valueMs]));
    const [[upper]] = bucketsOf(histogram) as [[number, number]];
    const lower = upper / 2 ** (1 / 64);
    const seconds = valueMs / 1000;
    assert.ok(seconds > lower * (1 - 0.0001) && seconds <= upper * 1.0022, `${valueMs} ms in (${lower}, ${upper}]`);
  }
});

it("halving the resolution moves no count across a bucket bound", () => {
  const sketch = spread(12, 5000);
  const coarse = bucketsOf(nativeHistogram(sketch, 60));
  const fine = bucketsOf(nativeHistogram(sketch, 10_000));
  for (const [upper] of coarse) {
    const below = (buckets: [number, number][]) =>
      buckets.reduce((sum, [bound, count]) => sum + (bound <= upper * 1.000001 ? count : 0), 0);
    assert.equal(below(coarse), below(fine));
  }
});

it("at a fixed resolution, no bucket count decreases as observations are added", () => {
  const early = spread(2, 100);
  const later = mergeSketch(early, spread(2, 777));
  const after = new Map(bucketsOf(nativeHistogram(later)));
  for (const [upper, count] of bucketsOf(nativeHistogram(early))) assert.ok(after.get(upper)! >= count);
});

it("values below a microsecond go into the zero bucket, and an empty sketch gives an empty histogram", () => {
  const histogram = nativeHistogram(sketchOf([0, 0.0005, 5]));
  assert.deepEqual([histogram.zeroCount, histogram.count, histogram.deltas.length], [2, 3, 1]);
  const empty = nativeHistogram(sketchOf([]));
  assert.deepEqual([empty.count, empty.sum, empty.spans, empty.deltas], [0, 0, [], []]);
});
