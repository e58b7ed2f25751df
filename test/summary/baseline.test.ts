// Tests the judgement against baselines and the search for lasting changes, with seeded noise between the runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { judge, judgeByLast } from "../../node/summary/baseline.ts";
import { exitCode } from "../../node/summary/exit-code.ts";
import { junit } from "../../node/summary/junit.ts";
import { readSummary } from "../../node/summary/read.ts";
import { studentQuantile } from "../../node/summary/run-figures.ts";
import { trendMarkdown, trendPage } from "../../node/summary/trend-report.ts";
import { runTrend } from "../../node/summary/trend.ts";
import { verdictOf, withOutcome } from "../../node/summary/verdict.ts";
import { runMaker } from "./noisy-runs.ts";

const many = (count, make) => Array.from({ length: count }, make);
const OVERLOADED = { generator: { verdict: "bottleneck" } };

test("the quantiles of Student's t are those of the tables", () => {
  const rows = [
    [0.025, 1, 12.706],
    [0.001, 4, 7.173],
    [0.005, 9, 3.25],
    [0.025, 200, 1.972],
  ];
  for (const [tail, degrees, t] of rows) assert.equal(Number(studentQuantile(tail, degrees).toFixed(3)), t);
});

for (const noise of [0.02, 0.2])
  test(`unchanged runs that differ by ${100 * noise} % seldom fail`, () => {
    const run = runMaker(noise);
    const results = many(
      300,
      () =>
        judge(
          run(),
          many(5, () => run()),
          10,
        ).result,
    );
    assert.ok(results.filter((result) => result !== "passed").length <= 10);
  });

test("one step that is 25 % slower fails the run, and the verdict names it and the baselines", () => {
  const run = runMaker(0.02);
  const results = many(100, () =>
    judge(
      run({ slower: 1.25 }),
      many(5, () => run()),
      10,
    ),
  );
  assert.ok(results.filter(({ worse }) => worse[0]?.metric === "http_req_duration{name:search}").length >= 90);
  const slow = { ...run({ slower: 1.25 }), baseline: results.find(({ result }) => result === "failed") };
  const summary = readSummary(JSON.stringify(withOutcome(slow)), "file");
  const { word, headline, reasons } = verdictOf(summary);
  assert.deepEqual([word, exitCode(summary)], ["FAILED", 99]);
  assert.match(headline, /^search \S+ is \d\d% worse than the baseline/);
  assert.match(reasons[0], /\(runs r\d+(, r\d+){4}\): search \S+ went from [\d.]+ms to [\d.]+ms \(\+\d\d/);
  assert.match(junit(summary), /no worse than its baseline"><failure message="search/);
});

test("a change within the limit passes, and without a limit any change is only a warning", () => {
  const run = runMaker(0.002);
  const [earlier, slow] = [many(5, () => run()), run({ slower: 1.25 })];
  const headlineAt = (limit) => verdictOf({ ...slow, baseline: judge(slow, earlier, limit) }).headline;
  assert.match(headlineAt(30), /no worse than 5 baselines/);
  assert.match(headlineAt(null), /; worse than 5 baselines/);
});

test("new failures fail a run, but not a single one", () => {
  const run = runMaker(0.01);
  const earlier = many(5, () => run());
  assert.equal(judge(run({ failed: 1 }), earlier, 10).result, "passed");
  assert.equal(judge(run({ failed: 30 }), earlier, 10).worse[0].metric, "http_req_failed{name:search}");
});

test("runs with another load or an overloaded generator are left out, and named", () => {
  const run = runMaker(0.002);
  const earlier = [run({ rate: 10 }), { ...run(), ...OVERLOADED }, ...many(5, () => run())];
  const { runs, notes } = judge(run(), earlier, 10);
  assert.deepEqual(runs, ["r3", "r4", "r5", "r6", "r7"]);
  assert.deepEqual(notes, [
    "run r1 was left out, because it had another load",
    "run r2 was left out, because it had an overloaded generator",
  ]);
  for (const summary of [{ ...run({ slower: 2 }), ...OVERLOADED }, run({ rate: 20 })]) {
    const judged = withOutcome({ ...summary, baseline: judge(summary, earlier, 10) });
    assert.deepEqual([judged.outcome.result, judged.outcome.exitCode], ["incomplete", 111]);
    assert.match(judged.outcome.reasons[0], /cannot be judged against its baseline/);
  }
});

test("the last runs are those that passed, also against their own baselines", () => {
  const run = runMaker(0.005);
  const crossed = { thresholds: [{ metric: "checks", expression: "rate==1", ok: false, value: 0 }] };
  const history = [...many(6, () => run()), { ...run(), ...crossed }, ...many(4, () => run({ slower: 1.3 }))];
  const { result, runs } = judgeByLast(run({ slower: 1.3 }), history, 10);
  assert.deepEqual([result, runs], ["failed", ["r2", "r3", "r4", "r5", "r6"]]);
  assert.equal(judgeByLast(run({ rate: 10 }), history, 10).result, "none");
});

test("a trend marks the run at which a lasting change began, and neither an outlier nor noise", () => {
  const run = runMaker(0.02);
  const trendOf = (slowerAt) => runTrend(many(24, (_, i) => run({ slower: slowerAt(i + 1) })));
  const { changes } = trendOf((number) => (number === 4 ? 3 : number >= 12 && number < 19 ? 1.25 : 1));
  const found = changes.filter(({ statistic }) => statistic === "med");
  assert.deepEqual(
    found.map(({ number, metric, isWorse }) => [number, metric, isWorse]),
    [
      [12, "http_req_duration{name:search}", true],
      [19, "http_req_duration{name:search}", false],
    ],
  );
  for (const outlier of [12, 23, 24]) assert.deepEqual(trendOf((number) => (number === outlier ? 3 : 1)).changes, []);
  assert.ok(many(50, () => trendOf(() => 1)).filter(({ changes }) => changes.length > 0).length <= 2);
});

test("names stay text in the page and the Markdown of a trend", () => {
  const run = runMaker(0.005);
  const hostile = (summary) => JSON.parse(JSON.stringify(summary).replace(/"(search|r\d+|released)"/g, '"<img>|$1"'));
  const summaries = many(8, (_, i) => hostile(run({ slower: i < 5 ? 1 : 2 })));
  const trend = runTrend(summaries);
  assert.match(trendPage(summaries, trend), /Worse from run 6 \(&lt;img&gt;\|r6\) on: &lt;img&gt;\|search med/);
  assert.doesNotMatch(trendPage(summaries, trend), /<img/);
  assert.doesNotMatch(trendMarkdown(trend).replace(/`[^`]*`/g, ""), /<img/);
});
