// Tests which of an agent's results, and of its hanging requests, can abort a run through a threshold's window.

import assert from "node:assert/strict";
import { it } from "node:test";
import { merge } from "../../../node/core/aggregation/merge-reports.ts";
import { tagOf } from "../../../node/core/aggregation/series-table.ts";
import { crossingOf } from "../../../node/core/aggregation/window.ts";
import { WindowHistory } from "../../../node/core/control/window-history.ts";
import { LONG_AGO } from "../../../node/core/limits.ts";
import { pausedUntilMs } from "../../../node/core/runs/scale-factors.ts";
import { sortSeries } from "../../../node/metrics/series/merge.ts";
import { ofRenewal } from "../../../node/metrics/series/renewals.ts";
import { HANGING } from "../../../node/metrics/series/silences.ts";
import { series } from "../phases/solo.ts";
import { plan, sketch, snapshot, threshold, totals } from "../support.ts";

function requests(name, isExpected, count) {
  const duration = sketch(...Array.from({ length: count }, () => 5));
  const sums = { count, unanswered: 0, bytesSent: 0, bytesReceived: 0, duration, latency: duration, waiting: duration };
  return series("http_reqs", { name, expected_response: String(isExpected) }, { type: "requests", ...sums });
}

const FAILED = ["rate<0.1", "http_req_failed"];
const SLOW = ["p(95)<400", "http_req_duration"];
const FEW = ["rate>10", "http_reqs"];
const during = (fromS, toS, count) => (atS) => (atS > fromS && atS <= toS ? count : 0);

/** Returns the first second at which a window of 4 s aborts. `good`, `failed` and `renewals` give the requests of a second. */
function abortsAtS(
  [expression, metric, tags = {}],
  { good = () => 20, failed = () => 0, renewals = () => 0, ...more },
) {
  const { absentS = [Infinity, Infinity], hangsFromS = Infinity, factors } = more;
  const thresholds = [threshold(expression, metric, { tags, abortOnFail: true, windowMs: 4000 })];
  const tested = plan(20, 60, { thresholds, renewEveryMs: 5000 });
  const history = new WindowHistory(tested, 0);
  const run = { control: { startAtMs: 0, scaling: factors && { factors } } };
  const sums = [0, 0, 0];
  for (let atS = 1; atS <= 30; atS++) {
    for (const [i, countAt] of [good, failed, renewals].entries()) sums[i] += countAt(atS);
    const hanging = series(HANGING, { endpoint: "a", seconds: String(atS - hangsFromS) }, { type: "counter", sum: 2 });
    const all = [
      requests("a", true, sums[0]),
      requests("a", false, sums[1]),
      ofRenewal(requests("login", false, sums[2])),
    ];
    const report = snapshot("a", atS, {
      totals: totals({ series: sortSeries([...all, ...(atS >= hangsFromS + 2 ? [hanging] : [])]) }),
    });
    const nowMs = 1000 * atS;
    history.add(report, atS > absentS[0] ? 1000 * Math.min(atS, absentS[1]) : LONG_AGO, nowMs);
    const parts = history.series(pausedUntilMs(run, nowMs), nowMs);
    if (crossingOf(tested, 0, parts, atS > 6, merge(tested, [report]).readings) !== null) return atS;
  }
  return null;
}

const FROZEN = { good: during(0, 10, 20), hangsFromS: 10 };
const PAUSE = [
  { fromMs: 10_000, factor: 0 },
  { fromMs: 20_000, factor: 1 },
];

for (const [name, limit, options, expected] of [
  ["a healthy target", FAILED, {}, null],
  ["failures", FAILED, { failed: during(10, 15, 20) }, 11],
  ["the failures of an absence", FAILED, { failed: during(10, 15, 20), absentS: [10, 15] }, null],
  ["failures after an absence", FAILED, { failed: during(10, 30, 20), absentS: [10, 15] }, 16],
  ["failed renewals", FAILED, { renewals: during(10, 15, 20) }, null],
  ["failed renewals that are selected", [...FAILED, { name: "login" }], { renewals: during(10, 15, 20) }, 11],
  ["too few requests", FEW, { good: during(0, 10, 20) }, 12],
  ["an ordered pause", FEW, { good: (atS) => 20 - during(10, 20, 20)(atS), factors: PAUSE }, null],
  ["too few requests after a pause", FEW, { good: during(0, 10, 20), factors: PAUSE }, 24],
  ["two users that hang, by their times", SLOW, FROZEN, 13],
  ["two users that hang, as failures", FAILED, FROZEN, 14],
  ["users that hang at a selected endpoint", [...FAILED, { name: "a" }], FROZEN, 14],
  ["users that hang at another endpoint", [...FAILED, { name: "b" }], FROZEN, null],
  ["users that hang after an absence", FAILED, { ...FROZEN, absentS: [10, 13] }, null],
])
  it(`${name}: ${expected === null ? "no abort" : `an abort at ${expected} s`}`, () => {
    assert.equal(abortsAtS(limit, options), expected);
  });

/** Returns an agent's series for a window of 4 s. It has reported 20 requests for each second at each time of `reportsMs`. */
function partsAt(nowMs, expression, reportsMs, { changedAtMs = LONG_AGO, absentUntilMs = LONG_AGO } = {}) {
  const tested = plan(20, 60, { thresholds: [threshold(expression, "http_reqs", { windowMs: 4000 })] });
  const history = new WindowHistory(tested, 0);
  for (const atMs of reportsMs) {
    const report = snapshot("a", atMs, { totals: totals({ series: [requests("a", true, atMs / 50)] }) });
    history.add(report, absentUntilMs, atMs);
  }
  return history.series(changedAtMs, nowMs);
}

// The last two columns have the requests in the window, and whether some of its load may be missing.
for (const [name, nowMs, expression, reportsMs, changedAtMs, count, isPartial] of [
  ["a window begins at the report of its length ago", 9000, "count>1", [4000, 5000, 6000, 9000], 0, 80, false],
  ["a report that is half a second late begins it too", 9000, "count>1", [4000, 5500, 9000], 0, 70, false],
  ["a later report does not begin it", 9000, "count>1", [4000, 5550, 9000], 0, 100, false],
  ["a rate is scaled to the window's length", 9000, "rate>1", [4000, 9000], 0, 80, false],
  ["a window that is not yet full is partial, and not scaled", 2000, "rate>1", [2000], LONG_AGO, 40, true],
  ["a new division of the load within it makes it partial", 9000, "count>1", [5000, 9000], 5001, 80, true],
  ["a new division at its start does not", 9000, "count>1", [5000, 9000], 5000, 80, false],
  ["a report may be 2 s old", 11_000, "count>1", [5000, 5550, 9000], 0, 80, false],
  ["the results of an engine that has finished leave the window", 15_000, "count>1", [5000, 9000], 0, 0, false],
])
  it(name, () => {
    const [part, ...marks] = partsAt(nowMs, expression, reportsMs, { changedAtMs });
    const expectedMarks = isPartial ? ["loadswarm.window_partial"] : [];
    assert.deepEqual([part.value.sum, marks.map(({ metric }) => metric)], [count, expectedMarks]);
  });

it("an agent counts as returned until the timeouts of its absence have left the window", () => {
  const returnedAt = (nowMs) => tagOf(partsAt(nowMs, "count>1", [2000], { absentUntilMs: 1000 })[0], "returned");
  assert.deepEqual([64_999, 65_000].map(returnedAt), ["true", "false"]);
});
