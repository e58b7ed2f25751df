// Tests that a packed sketch cannot be told from the plain one.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { mergeAll } from "../../node/core/aggregation/sums.ts";
import { mergePacked, packed, packedTextOf } from "../../node/metrics/packed-sketch.ts";
import { BUCKETS, differenceOf, EMPTY_SKETCH, mergeSketch, quantile } from "../../node/metrics/sketch.ts";
import { forSeeds } from "../support/random.ts";

const COUNTS = [0, 1, 63, 64, 127, 128, 16_383, 2 ** 32, Number.MAX_SAFE_INTEGER];

function sketchOf(random) {
  const density = random.next() ** 4;
  const index = Array.from({ length: BUCKETS }, (_, i) => i).filter(() => random.next() < density);
  const count = index.map(() =>
    random.next() < 0.1 ? COUNTS[random.integer(0, COUNTS.length - 1)] : random.integer(1, 300),
  );
  return index.length === 0 ? EMPTY_SKETCH : { index, count, sum: 12.5, min: 0.001, max: 1e7 };
}

it("a packed sketch equals the plain one, also when it is copied, posted or written", () => {
  forSeeds(100, (random) => {
    const plain = sketchOf(random);
    const small = packed(plain);
    for (const copy of [small, { ...small }, structuredClone(small)]) assert.deepEqual(copy, plain);
    assert.equal(JSON.stringify(small), JSON.stringify(plain));
    assert.equal(packed(small), small);
  });
});

it("packed sketches give the same sums, differences and quantiles", () => {
  forSeeds(100, (random) => {
    const [a, b] = [sketchOf(random), sketchOf(random)];
    assert.deepEqual(mergeSketch(packed(a), packed(b)), mergeSketch(a, b));
    assert.deepEqual(differenceOf(packed(a), packed(b)), differenceOf(a, b));
    assert.equal(quantile(packed(a), 0.95), quantile(a, 0.95));
  });
});

it("many sketches have the same sum, whichever of them are packed", () => {
  forSeeds(20, (random) => {
    const all = Array.from({ length: 12 }, () => sketchOf(random));
    assert.deepEqual(
      mergeAll(all, (sketch) => (random.next() < 0.5 ? packed(sketch) : sketch)),
      mergeAll(all, (sketch) => sketch),
    );
  });
});

it("the sum of two packed sketches is packed and exact, and an impossible count leaves it readable", () => {
  forSeeds(100, (random) => {
    const [a, b] = [sketchOf(random), sketchOf(random)];
    const plain = mergeSketch(a, b);
    const sum = mergePacked(packed(a), packed(b));
    assert.deepEqual(sum, { ...plain, count: plain.count.map((count) => Math.min(count, Number.MAX_SAFE_INTEGER)) });
    assert.equal(packedTextOf(sum) === undefined, plain === EMPTY_SKETCH);
    assert.deepEqual(mergePacked(packed(a), b), plain);
  });
});
