// Tests that a trend reads back any finite value with the relative error of a latency.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { mergeValues } from "../../../node/metrics/series/merge.ts";
import {
  MAX_TREND_BUCKET,
  TREND_BUCKET_OF_ONE,
  trendBucketOf,
  trendQuantile,
} from "../../../node/metrics/series/trend.ts";
import { bucketOf, PROMETHEUS_OFFSET, sketchCount } from "../../../node/metrics/sketch.ts";
import { forSeeds } from "../../support/random.ts";
import { anyNumber, trendOf } from "./random-series.ts";

it("every quantile is within 0.55 % of the value of that rank, and the count and extremes are exact", () => {
  forSeeds(100, (random) => {
    const values = Array.from({ length: 100 }, () => anyNumber(random));
    const { sketch } = values.map(trendOf).reduce(mergeValues);
    values.sort((a, b) => (a < b ? -1 : Number(a > b)));
    assert.deepEqual([sketchCount(sketch), sketch.min, sketch.max], [100, values[0], values[99]]);
    values.forEach((value, i) => {
      const read = trendQuantile(sketch, (i + 1) / 100);
      assert.ok(Math.abs(read - value) <= 0.0055 * Math.abs(value), `${read} for ${value}`);
    });
  });
});

it("the buckets span all doubles, and have the bounds of a latency's buckets", () => {
  const ends = [-Number.MAX_VALUE, -Number.MIN_VALUE, -0, Number.MIN_VALUE, 1, Number.MAX_VALUE];
  assert.deepEqual(ends.map(trendBucketOf), [-MAX_TREND_BUCKET, -1, 0, 1, TREND_BUCKET_OF_ONE, MAX_TREND_BUCKET]);
  forSeeds(1000, (random) => {
    const value = 2 ** (30 * random.next() - 9);
    assert.equal(trendBucketOf(value) - TREND_BUCKET_OF_ONE, bucketOf(value) + PROMETHEUS_OFFSET);
  });
});
