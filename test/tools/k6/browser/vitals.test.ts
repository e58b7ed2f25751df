// Tests when a browser counts as short of CPU, and how the vitals of pages reach the summary and its reports.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { browserOf } from "../../../../node/core/aggregation/browser.ts";
import { defaultThresholdsOf } from "../../../../node/core/aggregation/default-thresholds.ts";
import { Readings } from "../../../../node/core/aggregation/readings.ts";
import { CpuMeter } from "../../../../node/engine/browser/host/cpu.ts";
import { sortSeries } from "../../../../node/metrics/series/merge.ts";
import { trendBucketOf, trendSketch } from "../../../../node/metrics/series/trend.ts";
import { encodeVital, slotSecondsAt, VITALS_OVER_TIME } from "../../../../node/metrics/series/vitals.ts";
import { readSummary } from "../../../../node/summary/read.ts";
import { markdown } from "../../../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../../../node/summary/rendering/page.ts";
import { summaryText } from "../../../../node/summary/rendering/text.ts";
import { timelineOf } from "../../../../node/summary/rendering/timeline.ts";
import { CpuWaits } from "../../../../node/tools/k6/runtime/browser/vitals.ts";
import { fullSummary } from "../../../summary/summaries.ts";

/** The first five rows were measured. The last column has the VUs that the agent can carry, or null if it has kept up. */
const WAITS = [
  ["one VU on two cores", 1, 390, 330, null],
  ["one VU on one core", 1, 420, 590, null],
  ["two VUs on two cores", 2, 670, 720, null],
  ["four VUs on two cores", 4, 1100, 2000, 2],
  ["one VU beside a dozen busy processes", 1, 350, 2450, 0],
  ["a browser that had almost nothing to do", 1, 10, 150, null],
  ["many VUs whose waits are short for each", 20, 1000, 3000, null],
  ["a system without these statistics", 1, 0, 0, null],
  ["waits of one and a half times the work", 10, 2000, 3000, null],
  ["waits just above that", 10, 2000, 3002, 7],
  ["waits of 200 ms for each VU", 10, 1000, 2000, null],
  ["waits just above 200 ms", 10, 1000, 2002, 5],
];

for (const [name, visits, ranMs, waitedMs, carried] of WAITS)
  it(`${name}: ${carried === null ? "enough" : "short of"} CPU`, () => {
    const waits = new CpuWaits();
    for (let i = 0; i < 2; i++) waits.add({ visits, ranMs: ranMs / 2, waitedMs: waitedMs / 2 });
    const shortage = waits.shortage();
    assert.equal(shortage && Math.floor(shortage.carried), carried);
  });

it("counts each process's times once, whether it is new, goes on or has ended", () => {
  const meter = new CpuMeter();
  const read = (stats) => meter.read([1, 2, 3], (path) => stats[path.split("/")[2]] ?? "");
  assert.deepEqual(read({ 1: "5000000 1000000 7\n", 2: "1000000 0 1\n" }), { ranMs: 6, waitedMs: 1 });
  assert.deepEqual(read({ 1: "6000000 4000000 9\n", 3: "2000000 2000000 1\n" }), { ranMs: 3, waitedMs: 5 });
});

function trend(metric, tags, value) {
  const sketch = trendSketch([[trendBucketOf(value), 1]], value, value, value);
  const list = Object.entries(tags).map(([name, text]) => ({ name, value: String(text), isReserved: false }));
  return { metric, tags: list, value: { type: "trend", sketch } };
}

/** Each view is a page, a vital, its value and its second. */
function browserAfter(seconds, views) {
  const series = views.flatMap(([name, vital, value, at]) => [
    trend(`browser_web_vital_${vital}`, { name }, value),
    trend(VITALS_OVER_TIME, { name, slotSeconds: slotSecondsAt(at), vital }, encodeVital(vital, value, at)),
  ]);
  return browserOf(new Readings(sortSeries(series)), 1000 * seconds).browser;
}

it("puts a value into its period and keeps it within 2 %, in a run of any length", () => {
  for (const seconds of [1, 10, 63.9, 64, 65, 128, 3600, 30 * 86_400])
    for (const fraction of [0, 0.013, 0.5, 0.999])
      for (const [vital, value] of [
        ["lcp", 7],
        ["lcp", 2400],
        ["inp", 0],
        ["ttfb", 60_000],
        ["cls", 0],
        ["cls", 0.031],
        ["cls", 4],
      ]) {
        const at = fraction * seconds;
        const { periodSeconds, pages } = browserAfter(seconds, [["home", vital, value, at]]);
        const { course } = pages[0][vital];
        const filled = course.flatMap((one, i) => (one === null ? [] : i));
        assert.deepEqual(filled, [Math.floor(at / periodSeconds)], `${at} of ${seconds} s`);
        assert.ok(course.length <= 64 && Math.abs(course[filled[0]] - value) <= 0.02 * value, `${value}: ${course}`);
      }
});

it("gives each page and each period its own p(75)", () => {
  const early = [100, 200, 300, 5000].map((ms) => ["home", "lcp", ms, 0.5]);
  const { pages } = browserAfter(3, [["cart", "lcp", 900, 1], ...early, ["home", "lcp", 4000, 3.5]]);
  const rounded = (ms) => ms && 100 * Math.round(ms / 100);
  assert.deepEqual(
    pages.map(({ name, views, lcp }) => [name, views, rounded(lcp["p(75)"]), lcp.course.map(rounded)]),
    [
      ["home", 5, 4000, [300, null, 4000]],
      ["cart", 1, 900, [null, 900, null]],
    ],
  );
});

it("lists 50 pages, draws five, and loses no view", () => {
  const { pages } = browserAfter(
    9,
    Array.from({ length: 200 }, (_, i) => [`page ${i}`, "lcp", 100, 1]),
  );
  assert.deepEqual([pages.length, pages.filter(({ lcp }) => lcp.course).length], [51, 5]);
  assert.deepEqual([pages.at(-1).name, pages.at(-1).views], ["__other__", 150]);
});

it("shows the pages in every report of a stored summary, with their names as text", () => {
  const name = "<b>|\u001b[2J";
  const browser = browserAfter(fullSummary().durationSeconds, [
    [name, "lcp", 4500, 1],
    [name, "cls", 0.125, 1],
  ]);
  const summary = readSummary(JSON.stringify(fullSummary({ browser })), "summary.json");
  const [text, page] = [summaryText(summary), summaryPage(summary)];
  for (const report of [text, summaryText(summary, { mode: "full" }), markdown(summary), page])
    assert.match(report, /!! 4\.5s.*! 0\.125/s);
  assert.ok(!text.includes("\u001b") && !page.includes("<b>"));
  const charts = timelineOf(summary);
  assert.equal(charts.filter(({ title }) => /LCP|CLS/.test(title)).length, 2);
  assert.equal(new Set(charts.map(({ atS }) => atS.at(-1))).size, 1, "all charts end together");
});

it("names the screenshot of a failure in the terminal and in the report", () => {
  const examples = [{ at: "2026-01-01T00:00:00.000Z", agent: "a", status: 0, screenshot: "shots/vu1.jpg" }];
  const summary = fullSummary({
    failures: [{ name: "ui", kind: "exception", status: 0, reason: "no", count: 1, examples }],
  });
  for (const report of [summaryText(summary), summaryPage(summary)]) assert.match(report, /shots\/vu1\.jpg/);
});

it("fails pages that answer with an error by default, but not a missing icon", () => {
  const metric = "browser_http_req_failed";
  const failed = (value, hits) => ({
    metric,
    tags: [{ name: "resource_type", value, isReserved: false }],
    value: { type: "rate", hits, total: 10 },
  });
  const results = (own, ...series) => defaultThresholdsOf(own, new Readings(series)).map(({ ok }) => ok);
  assert.deepEqual(results([], failed("Document", 0), failed("Other", 10)), [true]);
  assert.deepEqual(results([], failed("Document", 1)), [false]);
  assert.deepEqual(results([{ metric, tags: {} }], failed("Document", 1)), []);
  assert.deepEqual(results([{ metric, tags: { resource_type: "Image" } }], failed("Document", 1)), [false]);
});
