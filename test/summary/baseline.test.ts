// Tests the judgement against baselines and the search for lasting changes, with seeded noise between the runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { judge } from "../../node/summary/comparing/baseline.ts";
import { compare } from "../../node/summary/comparing/comparison.ts";
import { isOfferedAsBaseline, whySpoiled } from "../../node/summary/comparing/run-figures.ts";
import { studentQuantile } from "../../node/summary/comparing/statistics.ts";
import { runTrend } from "../../node/summary/comparing/trend.ts";
import { exitCode, withOutcome } from "../../node/summary/judging/judge.ts";
import { verdictOf } from "../../node/summary/judging/verdict.ts";
import { readSummary } from "../../node/summary/read.ts";
import { junit } from "../../node/summary/rendering/junit.ts";
import { trendMarkdown, trendPage } from "../../node/summary/rendering/trend-report.ts";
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

// With much noise, a run that is far above the limit is incomplete instead.
for (const [noise, alarms] of [
  [0.02, ["failed", "incomplete"]],
  [0.2, ["failed"]],
])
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
    assert.ok(results.filter((result) => alarms.includes(result)).length <= 10);
  });

test("a run that is far worse, and that only wide noise excuses, gives 111 and says so", () => {
  const run = runMaker(0.002);
  const [earlier, slow] = [[1, 1.3, 0.8, 1.15, 0.9].map((level) => run({ level })), run({ level: 1.6 })];
  const { outcome } = withOutcome({ ...slow, baseline: judge(slow, earlier, 10) });
  assert.equal(outcome.exitCode, 111);
  assert.match(
    outcome.reasons[0],
    /went from .* \(\+5\d.*but the runs are so noisy that a change of up to \d+.*% may be chance/,
  );
});

test("checks, the script's own metrics, transactions and protocols without requests are judged", () => {
  const run = runMaker(0.002);
  const trend = (level) => run({ level }).metrics.http_req_duration;
  const rate = (passes) => ({ type: "rate", rate: passes / 1000, passes, fails: 1000 - passes });
  const limit = (metric, expression) => [{ metric, expression, ok: true, value: 1 }];
  const silent = { requests: { ...run().requests, total: 0, rate: 0 }, steps: {} };
  const cases = {
    'check "has a cart" failures went from 0.00% to 100.00%': (x) => ({
      checks: { "has a cart": x === 1 ? { passes: 50, fails: 0 } : { passes: 0, fails: 50 } },
    }),
    "checkout_ms (med|p.95.) went from": (x) => ({ metrics: { checkout_ms: trend(x) } }),
    "group Log in (med|p.95.) went from": (x) => ({ groupDurations: { "::Log in": trend(x) } }),
    "ws_connecting (med|p.95.) went from": (x) => ({ ...silent, metrics: { ws_connecting: trend(x) } }),
    "llm_time_to_first_token .* went from .*ms": (x) => ({ metrics: { llm_time_to_first_token: trend(x) } }),
    "llm_time_per_output_token .* went from .*ms": (x) => ({ metrics: { llm_time_per_output_token: trend(x) } }),
    "tokens med went from": (x) => ({ metrics: { tokens: trend(1 / x) }, thresholds: limit("tokens", "med>1") }),
    "paid failures went from": (x) => ({ metrics: { paid: rate(990 / x) }, thresholds: limit("paid", "rate>0.1") }),
  };
  for (const [reason, fieldsOf] of Object.entries(cases)) {
    const earlier = many(5, () => ({ ...run(), ...fieldsOf(1) }));
    const outcomeAt = (x) => {
      const summary = { ...run(), ...fieldsOf(x) };
      return withOutcome({ ...summary, baseline: judge(summary, earlier, 10) }).outcome;
    };
    assert.deepEqual([outcomeAt(1).exitCode, outcomeAt(2).exitCode], [0, 99], reason);
    assert.match(outcomeAt(2).reasons[0], RegExp(reason));
  }
});

test("the wording of a load decides nothing, also beside a summary without a load's id", () => {
  const run = runMaker(0.002);
  const changed = (fields) => {
    const summary = run();
    return { ...summary, scenarios: { main: { ...summary.scenarios.main, ...fields } } };
  };
  const { iterations } = run().scenarios.main;
  const old = changed({ loadId: undefined, load: "in other words" });
  const half = changed({ loadId: undefined, iterations: { ...iterations, scheduled: iterations.scheduled / 2 } });
  const [reworded, other] = [changed({ load: "6000/m" }), changed({ loadId: "other" })];
  assert.deepEqual(judge(run(), [old, half, reworded, other], 10).runs, [old.run, reworded.run]);
});

test("a summary with a damaged comparison can be read, and says so", () => {
  const summary = readSummary(JSON.stringify({ ...runMaker(0)(), baseline: { result: "passed", runs: 5 } }), "file");
  assert.match(verdictOf(summary).reasons[0], /its stored comparison is damaged/);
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
  assert.match(reasons[0], /^search \S+ went from [\d.]+ms to [\d.]+ms \(\+\d\d.*\(runs r\d+(, r\d+){4}\)$/);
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
    "run r1 was left out, because it had a different load",
    "run r2 was left out, because it had an overloaded generator",
  ]);
  for (const summary of [{ ...run({ slower: 2 }), ...OVERLOADED }, run({ rate: 20 })]) {
    const judged = withOutcome({ ...summary, baseline: judge(summary, earlier, 10) });
    assert.deepEqual([judged.outcome.result, judged.outcome.exitCode], ["incomplete", 111]);
    assert.match(judged.outcome.reasons[0], /cannot be judged against its baseline/);
  }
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

test("the gate and compare give a step the same noise and verdict", () => {
  const run = runMaker(0.002);
  const [before, after] = [run(), run({ slower: 5 })];
  const changes = compare(before, after);
  assert.deepEqual(judge(after, [before], 10).changes, changes);
  assert.equal(changes.find(({ metric }) => metric === "http_req_duration{name:search}").isChance, false);
});

test("a slower run gives 111 and is no baseline if its target shared pauses that the baselines lacked", () => {
  const run = runMaker(0.002);
  const generator = { verdict: "strained", pauses: { fraction: 0.6, avgWaitMs: 20, maxMs: 60 } };
  const judged = (host, level, before = {}) => {
    const targets = [`http://${host}`];
    const summary = { ...run({ level }), generator, targets };
    return { ...summary, baseline: judge(summary, [{ ...run(), targets, ...before }], 10) };
  };
  const all = [
    judged("localhost", 3),
    judged("shop.test", 3),
    judged("localhost", 1),
    judged("[::1]", 3, { generator }),
  ];
  assert.deepEqual(all.map(exitCode), [111, 99, 0, 99]);
  assert.match(whySpoiled(all[0]), /busy machine/);
});

test("short waits for a core cast doubt on a small rise, but not on a large one or on a remote target", () => {
  const run = runMaker(0.002);
  const waiting = (ms, level) => {
    const summary = { ...run({ level }), targets: ["http://localhost"] };
    summary.metrics.read_delay = run({ level: ms / 100 }).metrics.http_req_duration;
    return summary;
  };
  const resultOf = (ms, level) => judge(waiting(ms, level), [waiting(0.2, 0.03)], 10).result;
  assert.deepEqual([resultOf(7, 0.08), resultOf(7, 1), resultOf(1, 0.08)], ["incomplete", "failed", "failed"]);
  const remote = (summary) => ({ ...summary, targets: ["http://shop.test"] });
  assert.equal(judge(remote(waiting(7, 0.08)), [remote(waiting(0.2, 0.03))], 10).result, "failed");
  const mixed = [waiting(7, 0.08), ...many(4, () => waiting(0.2, 0.03))];
  assert.deepEqual(
    [0.08, 0.12].map((level) => judge(waiting(7, level), mixed, 10).result),
    ["passed", "incomplete"],
  );
});

test("methods are judged apart, and together against a baseline that has only their sum", () => {
  const run = runMaker(0.002);
  const split = (put, slower) => {
    const summary = run({ slower });
    summary.steps.search.methods = { GET: run().steps.search, PUT: run({ slower: put }).steps.search };
    return summary;
  };
  const worstOf = (before, after) => judge(after, [before], 10).worse[0]?.metric;
  assert.equal(worstOf(split(3), split(30)), "http_req_duration{name:PUT search}");
  assert.equal(worstOf(run(), split(3)), undefined);
  assert.equal(worstOf(run(), split(3, 2)), "http_req_duration{name:search}");
});

test("pauses excuse a few failures, but not a step that always fails and is no slower", () => {
  const run = runMaker(0.002);
  const generator = { verdict: "strained", pauses: { fraction: 0.3, avgWaitMs: 20, maxMs: 60 } };
  const resultOf = (failed) =>
    judge({ ...run({ failed }), generator, targets: ["http://localhost"] }, [run()], 10).result;
  assert.deepEqual([100, 2000].map(resultOf), ["incomplete", "failed"]);
});

test("a * is not worse because a fast route that it held in the baseline now has its own row", () => {
  const run = runMaker(0.002);
  const row = (slower) => run({ slower }).steps.search;
  const together = { ...run(), steps: { "/pages/*": row(1) } };
  const apart = (slower) => ({ ...run(), steps: { "/pages/*": row(slower), "/pages/home": row(1) } });
  assert.equal(judge(apart(5), [together], 10).result, "passed");
  assert.equal(judge(apart(9), [together, apart(5)], 10).result, "failed");
});

test("a failure that was stored with the runs in front and exact percentages keeps its headline", () => {
  const run = runMaker(0.002);
  const slow = run({ slower: 5 });
  const summary = withOutcome({ ...slow, baseline: judge(slow, [run()], 10) });
  const reasons = summary.outcome.reasons.map((text) =>
    text.replace(/(.*)%\), (worse than the baseline.*)/, "$2: $1.37%)"),
  );
  assert.match(reasons[0], /^worse than the baseline \(run r\d\): search/);
  const { headline } = verdictOf({ ...summary, outcome: { ...summary.outcome, reasons } });
  assert.match(headline, /^search \S+ is \d+% worse than the baseline/);
});

test("pauses and the generator's own delay excuse only a slowdown of their size", () => {
  const run = runMaker(0.002);
  const pauses = { fraction: 0.6, avgWaitMs: 20, maxMs: 60 };
  const readDelay = { requests: 500, med: 20, max: 60 };
  for (const generator of [{ pauses }, { readDelay }, { pauses, readDelay }]) {
    const resultAt = (level) => {
      const summary = { ...run({ level }), targets: ["http://localhost"] };
      return judge({ ...summary, generator: { verdict: "strained", ...generator } }, [run({ level: 0.5 })], 20).result;
    };
    assert.deepEqual([1, 20].map(resultAt), ["incomplete", "failed"], Object.keys(generator).join());
  }
});

test("one slow baseline sets neither the level nor the noise, wherever it stands", () => {
  const run = runMaker(0.01);
  for (const cold of [1.5, 3, 30])
    for (const levels of [
      [cold, 1],
      [1, cold],
      [cold, 1, 1.15],
      [1, 1, cold, 1.1],
      [cold, 1, 1, 1, 1],
    ]) {
      const resultAt = (level) =>
        judge(
          run({ level }),
          levels.map((level) => run({ level })),
          20,
        ).result;
      assert.deepEqual([resultAt(1), resultAt(2) === "passed"], ["passed", false], levels.join());
    }
  assert.equal(judge(run({ level: 2 }), [run({ level: 3 }), run()], 20).result, "failed");
});

test("a gate that could not have seen a doubling does not say that the run is no worse", () => {
  const run = runMaker(0.002);
  const short = (level) => {
    const summary = run({ level });
    return {
      ...summary,
      steps: {},
      metrics: { http_req_duration: { ...summary.metrics.http_req_duration, count: 5 } },
    };
  };
  const judged = (summary, earlier) => withOutcome({ ...summary, baseline: judge(summary, earlier, 20) });
  const noisy = [1, 1.3, 0.8, 1.15, 0.9].map((level) => run({ level }));
  for (const summary of [judged(short(1), [short(1)]), judged(run(), noisy)]) {
    const { word, tone, headline } = verdictOf(summary);
    assert.match(`${word} ${tone} ${headline}`, /^PASSED warn .*too noisy to show even a 2x slowdown/);
  }
  const doubled = judged(short(3), [short(1)]);
  assert.match(`${doubled.outcome.exitCode} ${doubled.outcome.reasons}`, /^111 .*too few requests to be sure/);
  const offered = [doubled, judged(run({ level: 1.6 }), noisy), judged(run({ level: 3 }), [run()])];
  assert.deepEqual(offered.map(isOfferedAsBaseline), [false, false, true]);
});

test("a busy machine does not excuse one doubled endpoint if the others moved little", () => {
  const run = runMaker(0.002);
  const generator = { verdict: "strained", pauses: { fraction: 0.6, avgWaitMs: 20, maxMs: 60 } };
  const resultOf = (change) => judge({ ...run(change), generator, targets: ["http://localhost"] }, [run()], 20).result;
  assert.deepEqual([{ slower: 2, level: 1.05 }, { level: 2 }].map(resultOf), ["failed", "incomplete"]);
});

test("pauses excuse a slowdown only if their estimate is at least half of it", () => {
  const run = runMaker(0.002);
  const generator = { verdict: "strained", pauses: { fraction: 0.2, avgWaitMs: 10, maxMs: 60 } };
  const resultOf = (level) =>
    judge({ ...run({ level }), generator, targets: ["http://localhost"] }, [run()], 20).result;
  assert.deepEqual([1.6, 1.8].map(resultOf), ["incomplete", "failed"]);
});

const delayed = (summary, verdict, ms, requests = 2000) => ({
  ...summary,
  generator: {
    verdict,
    addedDelay: { requests, "p(95)": ms, "p(99)": ms, max: ms },
    readDelay: { requests, med: ms, max: ms },
  },
});

test("an overloaded generator excuses only a slowdown that its delay can explain", () => {
  const run = runMaker(0.002);
  const resultOf = (ms) => judge(delayed(run({ level: 2 }), "bottleneck", ms, 9000), [run()], 20).result;
  assert.deepEqual([110, 10].map(resultOf), ["incomplete", "failed"]);
});

test("a run whose handshakes have added a little to its tail is a baseline, with a note on what it may hide", () => {
  const run = runMaker(0.002);
  const [little, much] = [45, 80].map((ms) => delayed(run(), "strained", ms));
  assert.deepEqual([whySpoiled(little), whySpoiled(much)], [null, "has timings that the generator inflated"]);
  assert.notEqual(whySpoiled(delayed(run(), "strained", 55, 6000)), null, "most requests were delayed");
  const { result, notes } = judge(run(), [little], 10);
  assert.equal(result, "passed");
  assert.match(notes.join(), /may have added 45ms to the p\(95\)/);
  assert.equal(judge(run({ level: 2 }), [little], 10).result, "failed");
  assert.equal(judge(delayed(run({ level: 1.2 }), "strained", 45, 6000), [run()], 10).result, "incomplete");
  const small = delayed({ ...much, requests: { ...much.requests, total: 60 } }, "strained", 140, 12);
  small.metrics = { http_req_duration: { ...much.metrics.http_req_duration, count: 60 } };
  assert.equal(whySpoiled(small), null, "only the median of 60 requests is judged");
});

test("a rate is not worse than that of an older release because it now covers the graceful stop", () => {
  const run = runMaker(0.002);
  const old = run();
  const today = (total) => {
    const countedSeconds = 2 * old.durationSeconds;
    return { ...run(), countedSeconds, requests: { ...old.requests, total, rate: (50 * total) / old.requests.total } };
  };
  assert.deepEqual(
    [10_000, 5000].map((total) => judge(today(total), [old], 10).result),
    ["passed", "failed"],
  );
});
