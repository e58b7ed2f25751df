// Tests the answer with which a comparison opens, its rows, and the names of runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOrThrow } from "../../node/loader/files/plan-file.ts";
import { requestOfPlan } from "../../node/plan/url-test.ts";
import { changeRow } from "../../node/summary/change-view.ts";
import { answerText } from "../../node/summary/comparing/answer.ts";
import { judge } from "../../node/summary/comparing/baseline.ts";
import { compare } from "../../node/summary/comparing/comparison.ts";
import { isSameLoad, isSameTest } from "../../node/summary/comparing/same-test.ts";
import { runTrend } from "../../node/summary/comparing/trend.ts";
import { compareRuns } from "../../node/summary/comparing/two-runs.ts";
import { warningsOf } from "../../node/summary/judging/findings.ts";
import { withOutcome } from "../../node/summary/judging/judge.ts";
import { comparisonMarkdown, comparisonPage } from "../../node/summary/rendering/comparison-report.ts";
import { overlaysOf } from "../../node/summary/rendering/overlay.ts";
import { timelineOf } from "../../node/summary/rendering/timeline.ts";
import { runName, testName } from "../../node/summary/run-name.ts";
import { planOfUrl } from "../../node/tools/flow/loader/url/url-plan.ts";
import "../../node/tools/table.ts";
import { runMaker } from "./noisy-runs.ts";

const steady = runMaker(0);

for (const [change, tone, expected] of [
  [{ level: 0.07 }, "good", "Better than before: p(95) fell from 150ms to 10.5ms (-93%), in all 5 endpoints."],
  [{ slower: 2 }, "bad", "Worse than before: search med rose from 100ms to 200ms (+100%)."],
  [
    { level: 1.01 },
    "",
    "Not clearly different from before: p(95) rose from 150ms to 151.5ms (+1%), which may be chance.",
  ],
  [
    { level: 0.5, slower: 8 },
    "warn",
    /^Partly better and partly worse than before: p\(95\) fell .* 4 of 5 endpoints, but search/,
  ],
  [
    { level: 0.5, failed: 400 },
    "bad",
    /^Worse than before: failed requests rose from 0.00% to 4.00%, in 1 of 5 endpoints, but p\(95\) fell/,
  ],
  [{ rate: 500 }, "", /^Not clearly different/],
] as const)
  test(`the answer to ${JSON.stringify(change)}`, () => {
    const { answer } = compareRuns([steady(), steady(change)]);
    assert.equal(answer.tone, tone);
    if (typeof expected === "string") assert.equal(answerText(answer), expected);
    else assert.match(answerText(answer), expected);
  });

test("three endpoints are listed, and the figures with too few samples are only counted", () => {
  const [before, after] = [steady(), steady({ level: 2, slower: 3 })];
  for (const { steps } of [before, after]) steps.pay.duration.count = 4;
  const { tables, details, leftOut } = compareRuns([before, after]);
  assert.match(tables[0].rows.map(({ cells }) => cells[0]).join(), /^search [^,]*,[^,]*,[^,]*$/);
  assert.doesNotMatch(JSON.stringify([tables, details]), /too few|pay (med|p)/);
  assert.equal(leftOut, "1 more endpoint changed; 2 figures had too few samples to be judged");
});

test("a range holds its change, and holds no change exactly if the row is within noise", () => {
  const run = runMaker(0.1);
  const verdicts = new Set();
  for (let i = 0; i < 200; i++) {
    const [before, after] = [i % 7, i % 31].map((n) => run({ level: 3 ** (n % 7), failed: 3 * n, rate: 100 + n }));
    for (const one of compare(before, after)) {
      const row = changeRow(one);
      verdicts.add(row.verdict);
      if (row.verdict === "same") continue;
      const [low, high, change] = [...row.range.split(" to "), row.change].map(Number.parseFloat);
      assert.ok(low <= change && change <= high && change > -100, JSON.stringify(row));
      assert.equal(low <= 0 && high >= 0, row.verdict === "within noise", JSON.stringify(row));
    }
  }
  assert.deepEqual([...verdicts].sort(), ["better", "same", "within noise", "worse"]);
});

test("a gate has one line on how it compared, and its verdict names a large improvement", () => {
  const [before, after] = [steady(), steady({ level: 0.07 })];
  after.steps.pay.duration.count = 4;
  const summary = withOutcome({ ...after, baseline: judge(after, [before], 1) });
  assert.match(summary.outcome.headline, /no worse than 1 baseline, and p\(95\) fell from 150ms to 10\.5ms/);
  const lines = warningsOf(summary).filter(({ topic }) => topic === "baseline");
  assert.equal(lines.length, 1);
  assert.match(
    lines[0].text,
    /^it takes 5 baselines .*; the median must rise by \d+% .*; too few requests to judge pay$/,
  );
});

test("a label stays text in the page and in Markdown", () => {
  const runs = [steady(), { ...steady({ level: 2 }), label: "<b>`x`|\u001b[2J" }];
  const comparison = { ...compareRuns(runs), charts: overlaysOf(runs) };
  const page = comparisonPage(comparison, null);
  assert.match(page, /<strong>&quot;&lt;b&gt;.* is worse than &quot;released&quot;/);
  assert.ok(!page.includes("<b>") && !page.includes("\u001b"));
  assert.match(comparisonMarkdown(comparison, null), /^## ❌ ``"<b>`x`\|\\.*\.``\n/);
});

test("a run is drawn at the same times in a comparison as in its own charts", () => {
  const run = steady();
  assert.deepEqual(overlaysOf([run, run])[0].atS, timelineOf(run)[0].atS);
});

function ofUrl(request: string, level = 1) {
  const run = steady({ level });
  return { ...run, plan: "shop.test-81", targets: ["http://shop.test:81"], steps: { [request]: run.steps.home } };
}

test("a run is named by its label, or else by its test with a URL's method and path", () => {
  assert.equal(runName(ofUrl("GET /a?key=1")), "shop.test-81 GET /a");
  assert.equal(testName({ plan: "shop.test-81", request: "GET /a", label: "new" }), "shop.test-81 GET /a");
  assert.equal(runName({ ...ofUrl("GET /a"), label: "new" }), "new");
  assert.equal(runName({ ...ofUrl("GET /a"), plan: "shop" }), "shop");
});

test("the plan of a bare URL gives its request before any has been sent", () => {
  const { plan } = parseOrThrow(
    JSON.stringify(planOfUrl(new URL("http://shop.test:81/a?b=1"), { method: "PUT" })),
    "url",
    null,
  );
  assert.deepEqual(requestOfPlan(plan), { request: "PUT /a" });
  assert.deepEqual(requestOfPlan({ ...plan, name: "shop" }), {});
});

test("another method or path is another test, which is never better, worse or part of the trend", () => {
  for (const other of ["POST /v1/a", "GET /v2/a"]) {
    const runs = [1, 1, 1, 1].map(() => ofUrl("GET /v1/a")).concat([1, 1, 1].map(() => ofUrl(other, 20)));
    assert.equal(isSameTest(runs[0], runs[6]), false);
    assert.match(compareRuns([runs[0], runs[6]]).answer.verdict, /is another test than "shop.test-81 GET \/v1\/a"$/);
    const trend = runTrend(runs);
    assert.deepEqual([trend.changes, trend.runs[3].leftOut, trend.runs[4].leftOut], [[], "is of another test", null]);
  }
});

const crossed = { thresholds: [{ metric: "checks", expression: "rate==1", ok: false, value: 0 }] };
const verdictsOf = ({ tables }, figure: RegExp): string[] =>
  tables.flatMap(({ rows }) => rows.filter(({ cells }) => figure.test(cells[0])).map(({ cells }) => cells.at(-1)));

test("a run that has not passed is not better than one that has, in either order", () => {
  for (const [fault, word] of [
    [crossed, "FAILED"],
    [{ state: "stopped" }, "INCOMPLETE"],
  ]) {
    const [passed, faster] = [steady(), { ...steady({ level: 0.5 }), ...fault }];
    const { answer, sides } = compareRuns([passed, faster]);
    assert.notEqual(answer.tone, "good");
    assert.match(answerText(answer), /^Not better than before: p\(95\) fell .*, but only the run before passed\.$/);
    assert.match(sides[0].facts, /; PASSED$/);
    assert.match(sides[1].facts, new RegExp(`; ${word}: .`));
    assert.match(answerText(compareRuns([faster, passed]).answer), /^Partly .*, but only the run after passed\.$/);
  }
});

test("with different loads, a run is better only under at least as much load", () => {
  const loaded = (options) => {
    const run = steady(options);
    const iterations = { scheduled: options.rate * run.durationSeconds };
    return { ...run, scenarios: { main: { ...run.scenarios.main, iterations } } };
  };
  const answerTo = (before, after) => answerText(compareRuns([loaded(before), loaded(after)]).answer);
  const [high, low] = [{ rate: 500 }, { rate: 100 }];
  assert.match(answerTo(high, { ...low, level: 0.5 }), /^Not comparable .*; the load fell from 500\/s to 100\/s\.$/);
  assert.match(answerTo(low, { ...high, level: 2 }), /^Not comparable .*; the load rose from 100\/s to 500\/s\.$/);
  assert.match(answerTo(low, { ...high, level: 0.5 }), /^Better .*; the load rose/);
  assert.match(answerTo(high, { ...low, level: 2 }), /^Worse .*; the load fell/);
  const comparison = compareRuns([loaded(high), loaded({ ...low, level: 0.5 })]);
  assert.deepEqual(comparison.caveats, ["the run after had less load"]);
  assert.deepEqual(new Set(verdictsOf(comparison, /^http_reqs|^http_req_duration/)), new Set(["other load"]));
  assert.equal(verdictsOf(comparison, /^http_reqs/).length, 1);
});

test("runs with different factors had different loads, even if their plans cannot show it", () => {
  assert.equal(isSameLoad(steady(), { ...steady(), factor: 2 }), false);
});

test("the short times of failed requests are no improvement", () => {
  const [good, fast] = [steady(), steady({ level: 0.01 })];
  const broken = { ...fast, steps: {}, requests: { ...fast.requests, failed: fast.requests.total } };
  const comparison = compareRuns([{ ...good, steps: {} }, broken]);
  assert.match(answerText(comparison.answer), /^Worse than before: failed requests rose from 0.00% to 100.00%\.$/);
  assert.deepEqual(new Set(verdictsOf(comparison, /^http_req_duration/)), new Set(["with failures"]));
  assert.equal(compareRuns([broken, { ...good, steps: {} }]).answer.tone, "good");
});

test("a large rise that has too few samples is named, and the run is not plainly better", () => {
  const [before, after] = [steady(), steady({ level: 0.5 })];
  for (const { metrics } of [before, after]) metrics.http_req_duration.count = 250;
  Object.assign(after.metrics.http_req_duration, { "p(99)": 2000, "p(99.9)": 2000 });
  const { answer } = compareRuns([before, after]);
  assert.equal(answer.tone, "warn");
  assert.match(
    answerText(answer),
    /^Not clearly better than before: .*; p\(99\) rose from \S+ to 2s .* too few samples/,
  );
});

test("a URL with another query is the counterpart of the URL", () => {
  const { leftOut, caveats } = compareRuns([ofUrl("GET /x"), ofUrl("GET /x?big=1")]);
  assert.deepEqual([leftOut, caveats], ["", ["the two runs requested different URLs"]]);
});
