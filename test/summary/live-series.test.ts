// Tests that a follower asks with the cursor of its last summary, and passes on whole summaries without the cursor.

import assert from "node:assert/strict";
import { it } from "node:test";
import { followingSeries } from "../../node/summary/live-series.ts";

const points = (...times) => times.map((t) => ({ t }));

it("a follower keeps the points that an agent leaves out, and drops them if it sends all", async () => {
  const responses = [
    { series: points(0, 8, 16), recent: points(10, 11, 12, 13), seriesCursor: "a" },
    { series: points(16, 24), seriesOmitted: 2, recent: points(13, 14), recentOmitted: 2, seriesCursor: "b" },
    // An agent of 0.7 ignores the cursor.
    { series: points(0, 8) },
    { series: points(0) },
  ];
  const asked = [];
  const next = followingSeries(async (_, cursor) => responses[asked.push(cursor) - 1]);
  assert.deepEqual(await next(), { series: points(0, 8, 16), recent: points(10, 11, 12, 13) });
  assert.deepEqual(await next(), { series: points(0, 8, 16, 24), recent: points(11, 12, 13, 14) });
  assert.deepEqual(await next(), { series: points(0, 8) });
  await next();
  assert.deepEqual(asked, [undefined, "a", "b", undefined]);
});
