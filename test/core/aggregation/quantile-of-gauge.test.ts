// Tests that the percentiles of a target's gauge are exact for whole numbers.

import assert from "node:assert/strict";
import { it } from "node:test";
import { quantileOf } from "../../../node/core/aggregation/thresholds.ts";
import { bucketOf, quantile } from "../../../node/metrics/sketch.ts";

const readings = { quantileFor: () => quantile };
const threshold = { metric: "target_pods", tags: {}, aggregator: "med", isQueried: true };

it("the median of a number of pods is that number", () => {
  for (let pods = 2; pods < 60; pods++) {
    const index = [pods - 1, pods, pods + 1].map(bucketOf);
    const sketch = { index, count: [1, 5, 1], sum: 7 * pods, min: pods - 1, max: pods + 1 };
    assert.equal(quantileOf(threshold, readings)(sketch, 0.5), pods);
  }
});
