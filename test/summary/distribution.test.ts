// Tests the histograms of a summary against the durations that went in, and the chart that is drawn from them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { histogramOf, rowsWithHistogram } from "../../node/core/aggregation/histograms.ts";
import { trendOf } from "../../node/core/aggregation/metrics.ts";
import { summarise } from "../../node/core/aggregation/summary.ts";
import { element } from "../../node/summary/markup.ts";
import { checkedSummary } from "../../node/summary/read.ts";
import { distributionsOf, drawDistribution } from "../../node/summary/rendering/distribution.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { member, membersOf, NOW, plan, runOf, sketch, snapshot, stepSeries, totals } from "../core/support.ts";
import { forSeeds } from "../support/random.ts";
import { fullSummary } from "./summaries.ts";

function rowOf(times, requests = times.length) {
  const duration = trendOf(sketch(...times));
  const histogram = histogramOf(sketch(...times));
  return { requests, failed: 0, duration, latency: duration, waiting: duration, histogram };
}

const drawn = (times, requests?) =>
  drawDistribution(element, { ...rowOf(times, requests), label: "x", noun: "request" }).text;

/** The times lie within a factor of 1.01 to a million of each other. Some seeds add zeros. */
function timesOf(random) {
  const [least, factor] = [10 ** (random.integer(-200, 400) / 100), 1.01 ** (1.075 ** random.integer(0, 100))];
  const times = Array.from(
    { length: random.integer(1, 200) },
    () => least * factor ** (random.integer(0, 9973) / 9973) * 1.0001,
  );
  return [...times.filter((ms) => ms < 6e7), ...Array(Math.max(0, random.integer(-9, 3))).fill(0)];
}

test("each bucket counts exactly the durations between its bounds, and the summary's schema takes it", () => {
  forSeeds(200, (random) => {
    const times = timesOf(random);
    const row = rowOf(times);
    const { scale, offset, counts, zeroCount } = row.histogram;
    const bound = (i) => 2 ** ((offset + i) / 2 ** scale);
    const expected = counts.map((_, i) => times.filter((ms) => ms > bound(i) && ms <= bound(i + 1)).length);
    assert.deepEqual([counts, counts.reduce((sum, count) => sum + count, zeroCount)], [expected, times.length]);
    checkedSummary(fullSummary({ steps: { row } }), "it");
  });
});

test("the bars add up to the requests, the axis has a few labels, and each percentile stands on a bar", () => {
  forSeeds(200, (random) => {
    const times = timesOf(random);
    const text = drawn(times);
    const bars = [...text.matchAll(/<rect x="([\d.]+)%"[^>]*width="([\d.]+)%"[^>]*><title>[^:]*: (\d+) request/g)];
    assert.equal(
      bars.reduce((sum, bar) => sum + Number(bar[3]), 0),
      times.length,
    );
    const marks = [...text.matchAll(/<line class="mark \w+" x1="([\d.]+)%"/g)].map(([, x]) => Number(x));
    const isOnBar = (at) => bars.some(([, x, width]) => at > x - 0.05 && at < Number(x) + Number(width) + 0.05);
    assert.deepEqual(marks.map(isOnBar), [true, true, true]);
    const labels = text.match(/dy="18"/g).length;
    assert.ok(labels >= 2 && labels <= 6, `${labels} labels`);
    assert.doesNotMatch(text, /NaN|Infinity|undefined/);
  });
});

test("times of zero have a bar of their own, and the caption counts the requests without a time", () => {
  assert.match(drawn([0, 0], 5), /<title>0s: 2 requests \(100.00%\)[^]*and 3 without a response time/);
});

test("a summary has the distribution over all agents, for the run and its endpoint", () => {
  const report = (id, ...times) =>
    snapshot(id, 1, {
      totals: totals({ series: stepSeries([{ requests: times.length, duration: sketch(...times) }]) }),
    });
  const reports = [report("a", 2, 3), report("b", 900)];
  const summary = summarise(runOf(plan(1, 3), NOW), membersOf(member("a"), member("b")), reports, NOW + 2000);
  const { duration, histogram } = rowOf([2, 3, 900]);
  assert.deepEqual(summary.distribution, { duration, histogram });
  assert.deepEqual(Object.values(summary.steps)[0].histogram, histogram);
});

test("of many endpoints, the slowest, the busiest and the failing get a histogram, and the page says so", () => {
  const rows = Array.from({ length: 300 }, (_, i) => ({ ...rowOf([i + 1], 300 - i), failed: Number(i === 150) }));
  const [live, final] = [rowsWithHistogram(rows, false), rowsWithHistogram(rows, true)];
  assert.deepEqual([live.length, final.length], [20, 100]);
  assert.deepEqual(live.slice(0, 3), [rows[299], rows[0], rows[150]]);
  for (const row of rows) if (!live.includes(row)) delete row.histogram;
  const { choices, note } = distributionsOf(fullSummary({ distribution: rowOf([1]), steps: { ...rows } }));
  assert.equal(choices.length, 21);
  assert.match(note, /20 of 300 endpoints/);
});

test("the report offers each method of an endpoint, keeps names as text, and omits what an old summary lacks", () => {
  const row = rowOf([5, 50]);
  const steps = { "</select><b>": row, "/a": { ...row, methods: { GET: row, PUT: row } } };
  const page = summaryPage(fullSummary({ distribution: row, steps }));
  assert.deepEqual(page.match(/(?<=<option>)[^<]*/g), ["All requests", "&lt;/select&gt;&lt;b&gt;", "GET /a", "PUT /a"]);
  assert.equal(page.match(/<figure>/g).length, 4);
  assert.doesNotMatch(page, /<b>/);
  assert.doesNotMatch(summaryPage(fullSummary()), /Distribution of/);
});
