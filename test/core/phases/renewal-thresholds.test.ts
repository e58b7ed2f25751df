// Tests that the requests and checks of a renewal count only in the thresholds that select them.

import assert from "node:assert/strict";
import { it } from "node:test";
import { sortSeries } from "../../../node/metrics/series/merge.ts";
import { sketch, threshold } from "../support.ts";
import { scriptPlan, series, Solo } from "./solo.ts";

const ONE = sketch(1);
const COUNTS = { count: 1, unanswered: 0, bytesSent: 1, bytesReceived: 1, duration: ONE, latency: ONE, waiting: ONE };
const recorded = (tags, isGood) =>
  sortSeries([
    series("http_reqs", { ...tags, method: "GET", expected_response: String(isGood) }, { type: "requests", ...COUNTS }),
    series("checks", { ...tags, check: tags.name }, { type: "rate", hits: Number(isGood), total: 1 }),
    series("own", {}, { type: "counter", sum: 1 }),
  ]);

function summaryAfter(phase, thresholds) {
  const solo = new Solo(scriptPlan({ teardownTimeoutMs: undefined }, { thresholds, renewEveryMs: 5000 })).start("{}");
  solo.ended(phase, { series: recorded({ name: "login", group: "::setup" }, false) });
  solo.report({ series: recorded({ name: "shop" }, true) });
  return solo.summary();
}

for (const [expression, metric, tags, value] of [
  ["rate<1", "http_req_failed", {}, 0],
  ["rate<1", "http_req_failed", { method: "GET" }, 0],
  ["count<1", "http_reqs", { expected_response: "false" }, 0],
  ["rate>0", "checks", {}, 1],
  ["rate<1", "http_req_failed", { name: "login" }, 1],
  ["rate<1", "http_req_failed", { group: "::setup" }, 1],
  ["rate>0", "checks", { check: "login" }, 0],
  ["count>0", "own", {}, 2],
])
  it(`${metric} with the tags ${JSON.stringify(tags)} is ${value} after a failed renewal`, () => {
    assert.equal(summaryAfter("renew", [threshold(expression, metric, { tags })]).thresholds[0].value, value);
  });

for (const [phase, isHeld] of [
  ["renew", true],
  ["setup", false],
])
  it(`the totals have a failure of "${phase}", and the default thresholds ${isHeld ? "hold" : "are crossed"}`, () => {
    const { requests, thresholds } = summaryAfter(phase, []);
    assert.deepEqual([requests.total, requests.failed, ...thresholds.map(({ ok }) => ok)], [2, 1, isHeld, isHeld]);
  });
