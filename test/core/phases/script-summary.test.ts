// Tests the summary of a script, whose plan has no steps and no targets, and of a target that is observed.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { trendBucketOf, trendSketch } from "../../../node/metrics/series/trend.ts";
import { exitCode } from "../../../node/summary/judging/judge.ts";
import { plan, point, sketch, threshold } from "../support.ts";
import { scriptPlan, series, Solo } from "./solo.ts";

const trend = (value) => ({ type: "trend", sketch: trendSketch([[trendBucketOf(value), 1]], value, value, value) });
const rate = (hits, total) => ({ type: "rate", hits, total });
const failure = (kind, name, reason, count) =>
  series("failures", { name, status: "0", kind, reason }, { type: "failures", count, sample: "" });

function requests(tags, count) {
  const duration = sketch(...Array.from({ length: count }, (_, i) => i + 1));
  const sums = { count, unanswered: 0, bytesSent: 10 * count, bytesReceived: 0 };
  return series("http_reqs", tags, { type: "requests", ...sums, duration, latency: duration, waiting: duration });
}

function summaryOf(recorded, script = {}, thresholds = []) {
  const solo = new Solo(scriptPlan({ teardownTimeoutMs: undefined, ...script }, { thresholds })).start();
  solo.wait(1000);
  solo.report({ done: false, completed: 0, points: [point(0, 2), point(1, 0)] });
  solo.report({ series: recorded });
  return solo.summary();
}

describe("the summary of a script", () => {
  it("has steps, checks, groups and k6's metrics from the series alone", () => {
    const thresholds = [
      threshold("max<300", "group_duration", { tags: { group: "::pay" } }),
      threshold("count>1000", "data_sent"),
      threshold("value==2", "vus"),
      threshold("rate==0.25", "http_req_failed"),
      threshold("count==3", "http_reqs", { tags: { area: "shop" } }),
    ];
    const summary = summaryOf(
      [
        requests({ name: "/a", area: "shop", expected_response: "true" }, 3),
        requests({ name: "/b", expected_response: "false" }, 1),
        requests({ name: "/unjudged" }, 100),
        series("checks", { check: "ok" }, rate(1, 1)),
        series("checks", { check: "ok", group: "::pay" }, rate(1, 3)),
        series("group_duration", { group: "::pay" }, trend(250)),
        series("group_duration", { group: "::rest" }, trend(900)),
      ],
      { metrics: { unused: "trend", level: "gauge" }, options: { summaryTrendStats: ["avg", "p(75)"] } },
      thresholds,
    );
    assert.deepEqual(Object.keys(summary.steps), ["/a", "/b", "/unjudged"]);
    assert.deepEqual(summary.checks, { ok: { passes: 2, fails: 2 } });
    assert.deepEqual(summary.checksByGroup, [
      { group: "", name: "ok", passes: 1, fails: 0 },
      { group: "::pay", name: "ok", passes: 1, fails: 2 },
    ]);
    assert.deepEqual(summary.groups, ["::pay", "::rest"]);
    assert.deepEqual(
      Object.values(summary.groupDurations).map(({ med }) => med),
      [250, 900],
    );
    assert.deepEqual(
      summary.thresholds.map(({ value }) => value),
      [250, 1040, 2, 0.25, 3, 0.5],
    );
    const { metrics } = summary;
    assert.deepEqual([metrics.unused.count, metrics.level.noData, metrics.vus_max.value], [0, true, 2]);
    assert.equal(metrics["http_req_duration{expected_response:true}"].count, 3);
    assert.ok(Math.abs(metrics.http_req_duration["p(75)"] - 74) < 1);
    assert.deepEqual([summary.failures, exitCode(summary)], [[], 99]);
  });

  it("selects iterations by the script's own tags, and request phases by those of their requests", () => {
    const thresholds = [
      threshold("count==2", "iterations", { tags: { env: "ci" } }),
      threshold("med<5", "http_req_connecting", { tags: { cdn: "yes" } }),
    ];
    const recorded = [7, 9, 11].map((ms) =>
      series("loadswarm.http_req_connecting", { cdn: "yes", name: `${ms}` }, trend(ms)),
    );
    const summary = summaryOf(recorded, { options: { tags: { env: "ci" } } }, thresholds);
    assert.deepEqual(
      summary.thresholds.map(({ value, ok }) => [Math.round(value), ok]),
      [
        [2, true],
        [9, false],
      ],
    );
    assert.equal(Math.round(summary.metrics["http_req_connecting{cdn:yes}"].med), 9);
  });

  it("names the agent and the host that the allow-list refused", () => {
    const summary = summaryOf([series("loadswarm.refused_hosts", { host: "shop.test" }, { type: "counter", sum: 2 })]);
    assert.deepEqual([summary.refusals, exitCode(summary)], [[{ agent: "a", target: "shop.test" }], 111]);
    assert.ok(!Object.keys(summary.metrics).some((name) => name.includes("refused")));
  });

  for (const [kind, field, code] of [
    ["exception", "exception", 99],
    ["iteration_failed", "failed", 99],
    ["data_exhausted", "dataExhausted", 111],
  ])
    it(`counts iterations that end with ${kind}, and exits with ${code}`, () => {
      const summary = summaryOf([failure(kind, "x", "why", 2)]);
      assert.deepEqual(summary.failedIterations, { exception: 0, failed: 0, dataExhausted: 0, [field]: 2 });
      assert.deepEqual([summary.requests.failed, exitCode(summary)], [0, code]);
    });

  it("has iteration_failed for a threshold that names it, from its exceptions", () => {
    const scenario = scriptPlan().scenarios[0].name;
    const thrown = series(
      "failures",
      { scenario, name: "x", kind: "exception" },
      { type: "failures", count: 2, sample: "" },
    );
    const [result] = summaryOf([thrown], {}, [threshold("rate<=0", "iteration_failed")]).thresholds;
    assert.deepEqual([result.ok, result.value > 0], [false, true]);
  });

  it("lets a threshold that accepts all failures hold without data, although no request got a response", () => {
    const { value, ...key } = requests({ name: "/a", status: "0", expected_response: "false" }, 3);
    const unanswered = { ...key, value: { ...value, waiting: sketch() } };
    const limits = ["rate>=0", "rate>0.9"].map((expression) => threshold(expression, "checks"));
    const [always, usual] = summaryOf([unanswered], {}, limits).thresholds;
    assert.deepEqual([always.ok, usual.ok], [true, false]);
  });

  it("fails if the script calls test.fail()", () => {
    const summary = summaryOf([failure("test_fail", "default", "too slow", 1)]);
    assert.deepEqual([summary.verdict, summary.markedFailed, exitCode(summary)], ["fail", { reason: "too slow" }, 110]);
  });

  it("passes although a threshold with the level warn is crossed", () => {
    const summary = summaryOf([requests({ name: "a" }, 1)], {}, [
      threshold("count>5", "iterations", { level: "warn", abortOnFail: true }),
    ]);
    const [{ ok, level }] = summary.thresholds;
    assert.deepEqual([ok, level, summary.verdict, exitCode(summary)], [false, "warn", "pass", 0]);
  });
});

describe("an observed target", () => {
  function observed(scrapes, thresholds) {
    const solo = new Solo(plan(1, 3, { observe: { url: "http://127.0.0.1:1/metrics", intervalMs: 1000 }, thresholds }));
    assert.equal(solo.machine.isObserver(solo.run), false);
    scrapes.forEach((scrape, index) => {
      solo.wait(index === 0 ? 500 : 1000);
      assert.equal(solo.machine.isObserver(solo.run), true);
      solo.input({ kind: "observed", atMs: solo.nowMs, values: {}, error: null, ...scrape });
      solo.report({ done: false, points: [point(index, 1)] });
    });
    solo.wait(3000);
    solo.report({ started: 3 });
    return solo.summary();
  }

  it("has its CPU and memory in the metrics, the thresholds and the points over time", () => {
    const scrapes = [{ memory: 5e6 }, { cpu: 90, memory: 7e6 }, { cpu: 0, memory: 6e6 }].map((values) => ({ values }));
    const thresholds = ["value<70", "max<70", "avg<70"].map((text) => threshold(text, "target_cpu"));
    const summary = observed(scrapes, thresholds);
    assert.deepEqual(summary.metrics.target_memory, { type: "gauge", value: 6e6, min: 5e6, max: 7e6 });
    assert.deepEqual(
      summary.thresholds.map(({ value, ok }) => [value, ok]),
      [
        [0, true],
        [90, false],
        [45, true],
      ],
    );
    assert.deepEqual(
      summary.series.map(({ targetCpu, targetMemory }) => [targetCpu, targetMemory]),
      [
        [undefined, 5e6],
        [90, 7e6],
        [0, 6e6],
      ],
    );
    assert.deepEqual(summary.observed, { scrapes: 3, failed: 0 });
  });

  it("has not passed if every scrape failed", () => {
    const summary = observed([{ error: "status 404" }, { error: "status 500" }], [threshold("max<70", "target_cpu")]);
    assert.deepEqual(summary.observed, { scrapes: 2, failed: 2, error: "status 404" });
    assert.deepEqual([summary.thresholds[0].unseen, exitCode(summary)], [{ missing: 1, due: 1 }, 111]);
  });
});
