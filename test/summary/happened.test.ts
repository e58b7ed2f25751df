// Tests how every report shows the timeline, and what the reports lead with and leave unsaid.

import assert from "node:assert/strict";
import { test } from "node:test";
import { verdictOf } from "../../node/summary/judging/verdict.ts";
import { periodBrief } from "../../node/summary/periods.ts";
import { selectHappenings } from "../../node/summary/rendering/happened.ts";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText, supplementText } from "../../node/summary/rendering/text.ts";
import { tilesOf } from "../../node/summary/rendering/tiles.ts";
import { timelineOf } from "../../node/summary/rendering/timeline.ts";
import { upgraded } from "../../node/summary/upgrade.ts";
import { HOSTILE } from "../support/controls.ts";
import { fullSummary } from "./summaries.ts";

const OUTAGE = { atSeconds: 35, seconds: 15, total: true };
const TIMELINE = [
  {
    kind: "errors",
    side: "target",
    atSeconds: 5,
    seconds: 4,
    detail: "status 503",
    count: 70,
    share: 0.2,
    names: ["pay"],
  },
  { kind: "no_answer", side: "target", outage: true, ...OUTAGE },
  { kind: "no_quorum", side: "generator", atSeconds: 60, seconds: 3, total: true },
  { kind: "vu_limit", side: "test", atSeconds: 90, seconds: 2, missedIterations: 9 },
];
const ON_FAILURES = { metric: "http_req_failed", expression: "rate==0", ok: false, value: 0.1 };
const troubled = (change = {}) => fullSummary({ timeline: TIMELINE, outages: [OUTAGE], ...change });
const reportsOf = (summary) => [summaryText(summary).replace(/\s+/g, " "), markdown(summary), summaryPage(summary)];

test("every report lists the periods in their order, each with its side", () => {
  const summary = troubled({ timelineOmitted: 2 });
  for (const report of [...reportsOf(summary), supplementText(summary, {}).replace(/\s+/g, " ")])
    assert.match(
      report.split("What happened")[1],
      /target[^]*pay with status 503[^]*target[^]*35s[^]*generator[^]*quorum[^]*test[^]*9 iterations missed[^]*2 lesser periods/,
    );
  for (const report of reportsOf(fullSummary({ timeline: [] }))) assert.doesNotMatch(report, /What happened/);
});

test("a summary without a timeline shows its outages", () => {
  for (const report of reportsOf(upgraded(fullSummary({ outages: [OUTAGE] }))))
    assert.match(report, /What happened[^]*35s/);
});

test("the terminal lists the most serious of many periods", () => {
  const timeline = Array.from({ length: 50 }, (_, i) => ({ ...TIMELINE[3], atSeconds: 100 * i, seconds: 1 + i }));
  const text = summaryText(fullSummary({ timeline })).split("What happened")[1].split("\n\n")[0];
  assert.equal(text.match(/^ {4}test /gm).length, 10);
  assert.match(text, /for 48s[^]*starting at 1h21m40s[^]*40 lesser periods/);
});

test("the names in a period stay text", () => {
  const names = [HOSTILE, "<img src=x>|`@all"];
  const [text, md, page] = reportsOf(
    troubled({ thresholds: [ON_FAILURES], timeline: [{ ...TIMELINE[0], names, detail: "<b>\x1b[31m" }] }),
  );
  for (const report of [text, md, page]) assert.doesNotMatch(report, /\x1b|\x07|\u202e/);
  assert.doesNotMatch(page, /<img|<b>/);
  assert.match(md, /^## .* ``threshold .* the target failed .*<img src=x>\|`@all.*``$/m);
  assert.match(md, /^\| target \| ``<b>.*`` \|$/m);
});

test("a period names its endpoint or its agents in the list, in the first line and in the charts", () => {
  const at = { atSeconds: 5, seconds: 8 };
  const ofAgent = { ...at, side: "generator", names: ["b"], count: 1 };
  const ofEndpoint = { ...at, side: "target", names: ["pay"], count: 90, slowMs: 900, usualMs: 20 };
  for (const [period, label, brief] of [
    [{ ...ofAgent, kind: "agent_lost" }, "agent b lost", "agent b was lost"],
    [{ ...ofAgent, kind: "unreachable" }, "unreachable from agent b", "agent b had trouble reaching the target"],
    [{ ...ofAgent, kind: "overloaded" }, "overloaded on agent b", "the generator was overloaded on agent b"],
    [{ ...ofEndpoint, kind: "no_answer" }, "no answer on pay", "the target did not answer pay"],
    [{ ...ofEndpoint, kind: "slowing" }, "slowing on pay", "the target slowed down steadily on pay"],
  ]) {
    const summary = troubled({ timeline: [period] });
    assert.ok(periodBrief(period, summary).startsWith(brief), periodBrief(period, summary));
    assert.match(
      selectHappenings(summary, periodBrief(period, summary)).shown[0].text,
      new RegExp(`^${label} from 5s`),
    );
    assert.equal(timelineOf(summary)[0].marks.find(({ atS }) => atS === 5).label, label);
  }
});

test("the charts shade each period in its side's colour, and name the side in the legend", () => {
  const series = fullSummary().series.map((point) => ({ ...point, generator: "bottleneck" }));
  const [{ bands, marks }] = timelineOf(troubled({ series }));
  assert.deepEqual(
    bands.map(({ fromS, toS, colour, text }) => [fromS, toS, colour, text]),
    [
      [5, 9, "purple", "target: status 503 on pay from 0:05"],
      [35, 50, "purple", "target: no answer from 0:35"],
      [60, 63, "amber", "generator: no quorum from 1:00"],
      [90, 92, "blue", "test: no free VU from 1:30"],
    ],
  );
  for (const label of ["status 503 on pay", "no answer", "no quorum", "no free VU"])
    assert.ok(marks.some((mark) => mark.label === label));
});

test("the report has only its headline, title and figures above the first chart, and says the headline once", () => {
  const summary = troubled();
  const [, top, rest] = /<main>(.*?)<section class="card chart">(.*)/s.exec(summaryPage(summary));
  assert.doesNotMatch(top, /<ul|<table|class="facts"/);
  const { headline } = verdictOf(summary);
  for (const [, reason] of markdown(summary).matchAll(/^- `(.*)`$/gm)) assert.ok(!headline.includes(reason), reason);
  const said = "the target did not answer for 15s";
  assert.ok(headline.includes(said));
  assert.ok(!rest.toLowerCase().includes(said));
  assert.match(rest, /No answer from 35s to 50s/);
});

test("an only origin is left out of the rows, and one of several is not", () => {
  const [step] = Object.values(fullSummary().steps);
  const steps = { "http://shop.test/cart": step, "http://shop.test/pay": step };
  const failures = [{ name: "http://shop.test/pay", kind: "status", status: 500, reason: "", count: 6 }];
  for (const report of reportsOf(fullSummary({ steps, failures, targets: ["http://shop.test"] }))) {
    assert.match(report, /[ `>]\/cart/);
    assert.equal(report.match(/shop\.test/g).length, 1);
  }
  for (const report of reportsOf(fullSummary({ steps, targets: ["http://shop.test", "http://login.test"] })))
    assert.match(report, /http:\/\/shop\.test\/cart/);
});

test("the tile of failures also counts those that are no failed requests", () => {
  const failures = [17, 16].map((count, i) => ({
    name: "a",
    kind: ["status", "exception"][i],
    status: 0,
    reason: "",
    count,
  }));
  const summary = fullSummary({ failures, requests: { ...fullSummary().requests, failed: 17 } });
  assert.equal(tilesOf(summary).find(({ name }) => name === "Failures").note, "17 requests + 16 other failures");
});

test("every report gives the time of the successful requests once some have failed", () => {
  const { metrics, requests } = fullSummary();
  const successful = { ...metrics.http_req_duration, "p(95)": 1234 };
  const summaryWith = (failed) =>
    fullSummary({
      requests: { ...requests, failed },
      metrics: { ...metrics, "http_req_duration{expected_response:true}": successful },
    });
  for (const report of reportsOf(summaryWith(9))) assert.match(report, /successful[^]*1\.23s/i);
  for (const report of reportsOf(summaryWith(0))) assert.doesNotMatch(report, /successful/i);
});

test("an overlap names the other run and its owner, even if the headline does too", () => {
  const overlap = { kind: "overlap", side: "other_run", atSeconds: 0, seconds: 4, names: ["shop-1"], owner: "ann" };
  const summary = fullSummary({ timeline: [overlap] });
  const [{ text }] = selectHappenings(summary, periodBrief(overlap, summary)).shown;
  assert.match(text, /run shop-1 of ann/);
});
