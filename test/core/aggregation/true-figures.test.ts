// Tests that a summary's rates and times cover what they claim to.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { reservedTags } from "../../../node/core/aggregation/series-table.ts";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { sortSeries } from "../../../node/metrics/series/merge.ts";
import { COUNTED_UNTIL, PHASE_TIME, REQUESTS, UNTIMED } from "../../../node/metrics/series/series.ts";
import { durationsOfRun, successfulDurations } from "../../../node/summary/metrics.ts";
import { member, membersOf, NOW, plan, runOf, scenarioTotals, sketch, snapshot, threshold } from "../support.ts";

function requests(status, timesMs, ...more) {
  const tags = [
    ...reservedTags({ expected_response: String(status === 200) }),
    ...more,
    ...reservedTags({ name: "hit", status: String(status) }),
  ];
  const times = { duration: sketch(...timesMs), latency: sketch(...timesMs), waiting: sketch(...timesMs) };
  const counts = { count: timesMs.length, unanswered: 0, bytesSent: 0, bytesReceived: 0 };
  return { metric: REQUESTS, tags, value: { type: "requests", ...counts, ...times } };
}

const until = (ms) => ({
  metric: COUNTED_UNTIL,
  tags: [],
  value: { type: "gauge", value: ms, atMs: NOW + ms, min: ms, max: ms },
});
const thirty = requests(200, new Array(30).fill(5));

/** Returns the summary of a load of two seconds, with one agent for each list of series. */
function summaryOf(lists, more = {}) {
  const reports = lists.map((series, i) =>
    snapshot(`m${i}`, 1, {
      done: true,
      atMs: NOW + 20_000,
      totals: { scenarios: [scenarioTotals()], series: sortSeries(series) },
    }),
  );
  const members = membersOf(...reports.map((one) => member(one.member)));
  return summarise(runOf(plan(1, 2, more), NOW), members, reports, NOW + 60_000);
}

describe("a rate", () => {
  const thresholds = [threshold("rate>12", "http_reqs")];

  it("is per second of the load if nothing began after it", () => {
    const { requests, countedSeconds, verdict } = summaryOf([[thirty], [thirty]], { thresholds });
    assert.deepEqual([requests.rate, countedSeconds, verdict], [30, 2, "pass"]);
  });

  it("covers the time until the last agent's last request", () => {
    const summary = summaryOf(
      [
        [thirty, until(10_000)],
        [thirty, until(6000)],
      ],
      { thresholds },
    );
    assert.deepEqual([summary.requests.rate, summary.thresholds[0].value, summary.verdict], [6, 6, "fail"]);
    assert.deepEqual([summary.durationSeconds, summary.countedSeconds], [2, 10]);
  });

  it("covers a script's setup and teardown, and leaves out a warm-up", () => {
    const phases = { metric: PHASE_TIME, tags: [], value: { type: "counter", sum: 2000 } };
    const { requests, wholeRun } = summaryOf([[thirty, until(4000), phases]], { warmUpMs: 1000 });
    assert.deepEqual([requests.rate, wholeRun.requests.rate], [6, 5]);
  });
});

describe("response times", () => {
  it("leave out refused connections, except in the tool's own metric", () => {
    const summary = summaryOf([[requests(200, [100, 100]), requests(0, [0, 0, 0], UNTIMED)]]);
    const { steps, distribution, metrics } = summary;
    for (const trend of [steps.hit.duration, steps.hit.latency, distribution.duration, durationsOfRun(summary)])
      assert.deepEqual([trend.count, trend.med], [2, 100]);
    assert.deepEqual([steps.hit.requests, metrics.http_req_duration.count, metrics.http_req_duration.min], [5, 5, 0]);
  });

  it("are absent if every connection was refused", () => {
    const summary = summaryOf([[requests(0, [0, 0], UNTIMED)]]);
    assert.deepEqual([durationsOfRun(summary).count, summary.distribution], [0, undefined]);
  });

  it("are given for the successful requests of a plan once some have failed", () => {
    const limited = summaryOf([[requests(200, [1200]), requests(429, [1, 1, 1])]]);
    assert.deepEqual([successfulDurations(limited).count, successfulDurations(limited).med], [1, 1200]);
    assert.equal(successfulDurations(summaryOf([[thirty]])), null);
  });
});
