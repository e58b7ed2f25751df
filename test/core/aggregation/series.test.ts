// Tests the summary of results that arrive as series: selectors, custom metrics, failures, overflow and mixed formats.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_FAILURES } from "../../../node/core/aggregation/failures.ts";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { MAX_SERIES, OTHER } from "../../../node/metrics/series/series.ts";
import { trendBucketOf, trendSketch } from "../../../node/metrics/series/trend.ts";
import { ownThresholds } from "../../../node/summary/state.ts";
import { Random } from "../../../sim/base/random.ts";
import { member, membersOf, NOW, plan, runOf, sketch, snapshot, step, threshold, totals } from "../support.ts";

/** Builds a series. A tag value that begins with "~" is unreserved, and the "~" is removed. */
function series(metric, tags, value) {
  const list = Object.entries(tags).sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    metric,
    tags: list.map(([name, text]) => ({ name, value: text.replace(/^~/, ""), isReserved: !text.startsWith("~") })),
    value,
  };
}

function requests(name, status, times, tags = {}) {
  const duration = status === 0 ? sketch() : sketch(...times);
  const expected_response = String(status > 0 && status < 400);
  const bytes = { bytesSent: 10 * times.length, bytesReceived: 100 * times.length };
  return series(
    "http_reqs",
    { scenario: "main", name, protocol: "http", status: String(status), expected_response, ...tags },
    { type: "requests", count: times.length, unanswered: 0, ...bytes, duration, latency: duration, waiting: duration },
  );
}

const failure = (name, status, kind, reason, count, sample = "", scenario = "main") =>
  series("failures", { scenario, name, status: String(status), kind, reason }, { type: "failures", count, sample });
const counter = (metric, tags, sum) => series(metric, tags, { type: "counter", sum });
const rate = (metric, tags, hits, total) => series(metric, tags, { type: "rate", hits, total });
const gauge = (metric, tags, value, atMs) =>
  series(metric, tags, { type: "gauge", value, atMs, min: value, max: value });

function trend(metric, tags, ...values) {
  const buckets = values.map((value) => [trendBucketOf(value), 1]);
  const sum = values.reduce((a, b) => a + b);
  return series(metric, tags, {
    type: "trend",
    sketch: trendSketch(buckets, sum, Math.min(...values), Math.max(...values)),
  });
}

const on = (metric, tags, expression) => threshold(expression, metric, { tags });

/** Summarises a run of ten seconds. Each report is a list of series, or some fields of the totals. */
function summaryOf(reports, thresholds = [], flow = [step("open"), step("pay")], nowMs = NOW + 20_000) {
  const base = plan(10, 10, { thresholds });
  const run = runOf({ ...base, scenarios: [{ ...base.scenarios[0], name: "main", flow }] }, NOW);
  const snapshots = reports.map((report, i) =>
    snapshot(`a${i}`, 1, {
      done: nowMs > NOW + 10_000,
      totals: totals(Array.isArray(report) ? { series: report } : report),
    }),
  );
  return summarise(run, membersOf(...snapshots.map((one) => member(one.member))), snapshots, nowMs);
}

const REPORTS = [
  [
    requests("open", 200, [10, 20], { team: "web" }),
    requests("pay", 503, [900], { team: "till" }),
    requests("pay", 0, [0]),
    rate("checks", { name: "pay", check: "paid" }, 1, 4),
    counter("orders", { kind: "odd" }, 3),
    gauge("queue", { region: "eu" }, 7, NOW + 2),
    rate("cached", { region: "eu" }, 1, 4),
    trend("balance", { region: "eu" }, -3e9, -20, -10),
  ],
  [
    requests("pay", 200, [30], { team: "till" }),
    requests("call", 200, [40], { protocol: "grpc" }),
    requests("tell", 200, [1, 2], { protocol: "mqtt" }),
    counter("orders", { kind: "even" }, 5),
    gauge("queue", { region: "us" }, 9, NOW + 1),
    rate("cached", { region: "us" }, 4, 4),
    trend("balance", { region: "us" }, 0, 5e12),
  ],
];

describe("a threshold on series", () => {
  for (const [metric, tags, aggregator, expected] of [
    ["http_reqs", { status: "200" }, "count", 6],
    ["http_reqs", { team: "till", status: "200" }, "count", 1],
    ["http_reqs", { team: "" }, "count", 4],
    ["http_req_duration", { expected_response: "true" }, "max", 40],
    ["http_req_latency", { team: "web" }, "avg", 15],
    ["http_req_waiting", { status: "503" }, "min", 900],
    ["http_req_failed", { team: "till" }, "rate", 0.5],
    ["data_sent", { team: "web" }, "count", 20],
    ["data_received", { team: "web" }, "rate", 20],
    ["grpc_req_duration", { status: "200" }, "avg", 40],
    ["messages", { status: "200" }, "count", 2],
    ["checks", { check: "paid" }, "rate", 0.25],
    ["orders", {}, "count", 8],
    ["orders", { kind: "odd" }, "rate", 0.3],
    ["queue", {}, "value", 7],
    ["queue", {}, "max", 9],
    ["queue", { region: "us" }, "value", 9],
    ["cached", {}, "rate", 5 / 8],
    ["balance", {}, "min", -3e9],
    ["balance", {}, "med", -10],
    ["balance", { region: "eu" }, "p(50)", -20],
  ]) {
    it(`${metric} ${JSON.stringify(tags)} by ${aggregator} is ${expected}`, () => {
      const [{ value, noData }] = summaryOf(REPORTS, [on(metric, tags, `${aggregator}<1`)]).thresholds;
      const tolerance = /^(med|p)/.test(aggregator) ? 0.006 * Math.abs(expected) : 0;
      assert.ok(value !== null && Math.abs(value - expected) <= tolerance, String(value));
      assert.equal(noData, undefined);
    });
  }

  it("says that it has no data if its selector matches nothing", () => {
    const { thresholds } = summaryOf(REPORTS, [
      on("http_req_duration", { status: "404" }, "max<1"),
      on("http_reqs", { status: "404" }, "count==0"),
      on("orders", { kind: "none" }, "count>0"),
      on("never", {}, "count>0"),
      on("queue", { region: "none" }, "value<1"),
    ]);
    assert.deepEqual(
      ownThresholds({ thresholds }).map(({ ok, value, noData }) => [ok, value, noData]),
      [
        [true, null, true],
        [true, 0, true],
        [false, 0, true],
        [false, 0, true],
        [true, null, true],
      ],
    );
  });

  it("fails without data if no request got a response, whichever tags it selects", () => {
    const selectors = [{ status: "200" }, { expected_response: "true" }, { captured: "x" }, { team: "till" }];
    const verdicts = (report) =>
      summaryOf(
        [report],
        selectors.map((tags) => on("http_req_duration", tags, "max<99")),
      ).thresholds.flatMap((one) => (one.default ? [] : one.ok));
    const refused = requests("pay", 0, [0], { team: "till" });
    assert.deepEqual(verdicts([refused]), [false, false, false, false]);
    assert.deepEqual(verdicts([refused, requests("open", 200, [1])]), [true, true, true, false]);
  });

  it("fails if the type of its metric lacks its aggregator", () => {
    assert.equal(summaryOf(REPORTS, [on("orders", {}, "p(95)<1000")]).verdict, "fail");
  });

  it("fails during a run, which aborts it, unless reports that lag could make it pass", () => {
    const thresholds = [
      on("queue", {}, "value<5"),
      on("cached", { region: "eu" }, "rate>0.5"),
      on("balance", {}, "min>0"),
      on("orders", {}, "count<8"),
      on("orders", {}, "count>9"),
      on("never", {}, "count>0"),
    ];
    const summary = summaryOf(REPORTS, thresholds, undefined, NOW + 4000);
    assert.deepEqual(
      ownThresholds(summary).map(({ ok }) => ok),
      [false, false, false, false, true, true],
    );
  });
});

describe("the summary of series", () => {
  it("lists custom metrics and selected series with their types", () => {
    const thresholds = [on("orders", { kind: "odd" }, "count>0"), on("http_req_failed", { team: "none" }, "rate<1")];
    const { metrics } = summaryOf(REPORTS, thresholds);
    const {
      balance,
      "http_req_duration{expected_response:true}": successful,
      ...others
    } = Object.fromEntries(Object.entries(metrics).slice(10));
    assert.deepEqual(others, {
      cached: { type: "rate", rate: 0.625, passes: 5, fails: 3 },
      orders: { type: "counter", count: 8, rate: 0.8 },
      queue: { type: "gauge", value: 7, min: 7, max: 9 },
      "orders{kind:odd}": { type: "counter", count: 3, rate: 0.3 },
      "http_req_failed{team:none}": { type: "rate", rate: 0, passes: 0, fails: 0 },
    });
    assert.deepEqual([balance.type, balance.count, Math.round(balance.med), balance.max], ["trend", 5, -10, 5e12]);
    assert.deepEqual([metrics.http_req_duration.type, metrics.http_req_duration.count], ["trend", 7]);
    assert.equal(successful.count, 6, "one of the seven requests has failed");
  });

  it("names the protocol of each step, and gives a row to a step that is not in the plan", () => {
    const flow = [
      step("open"),
      ...["tcp", "tls", "udp"].map((scheme) => step(scheme, { protocol: "socket", url: `${scheme}://127.0.0.1:1` })),
      step("tell", { protocol: "mqtt", url: "mqtts://127.0.0.1:1" }),
    ];
    const summary = summaryOf(REPORTS, [], flow);
    assert.deepEqual(
      Object.entries(summary.steps).map(([name, row]) => `${name} ${row.protocol} ${row.requests} ${row.failed}`),
      ["open http 2 0", "tcp tcp 0 0", "tls tls 0 0", "udp udp 0 0", "tell mqtt 2 0", "call grpc 1 0", "pay http 3 2"],
    );
    assert.deepEqual([summary.requests.total, summary.status], [8, { 200: 6, 503: 1 }]);
    assert.deepEqual(summary.checks, { paid: { passes: 1, fails: 3 } });
  });

  for (const name of ["__proto__", "constructor", "failures"]) {
    it(`keeps a step, a check, a metric and a tag that are named ${name}`, () => {
      const report = [
        requests(name, 200, [1], { [name]: name }),
        rate("checks", { check: name }, 1, 1),
        counter(name, { [name]: name }, 2),
      ];
      const thresholds = [name, "http_reqs"].map((metric) => on(metric, { [name]: name }, "count>0"));
      const summary = JSON.parse(JSON.stringify(summaryOf([report], thresholds)));
      const own = (record) => Object.getOwnPropertyDescriptor(record, name).value;
      assert.deepEqual(
        [own(summary.steps).requests, own(summary.checks).passes, own(summary.metrics).count],
        [1, 1, 2],
      );
      assert.deepEqual([summary.thresholds.map(({ value }) => value), summary.failures], [[2, 1], []]);
    });
  }
});

describe("failures", () => {
  it("are summed by step and cause, come most frequent first, and give the errors and the failed captures", () => {
    const summary = summaryOf([
      [failure("pay", 503, "status", "~Busy", 2, "b"), failure("pay", 0, "refused", "~ECONNREFUSED", 3)],
      [failure("pay", 503, "status", "~Busy", 2, "a", "other"), failure("open", 200, "missing_capture", "id", 3)],
      [failure("open", 404, "missing_capture", "id", 1)],
    ]);
    assert.deepEqual(summary.failures, [
      { name: "pay", status: 503, kind: "status", reason: "Busy", count: 4, sample: "a" },
      { name: "open", status: 200, kind: "missing_capture", reason: "id", count: 3 },
      { name: "pay", status: 0, kind: "refused", reason: "ECONNREFUSED", count: 3 },
      { name: "open", status: 404, kind: "missing_capture", reason: "id", count: 1 },
    ]);
    assert.deepEqual([summary.errors, summary.failedCaptures], [[{ kind: "refused", count: 3 }], { "open: id": 4 }]);
  });

  it("are bounded, and the rest is summed by kind", () => {
    const many = Array.from({ length: MAX_FAILURES + 4 }, (_, i) =>
      failure(`step ${i}`, 0, i % 2 === 0 ? "reset" : "missing_capture", "why", i + 1),
    );
    const { failures, failedCaptures } = summaryOf([many]);
    assert.deepEqual([failures[0].count, Object.keys(failedCaptures).length], [many.length, many.length / 2]);
    assert.deepEqual(failures.slice(MAX_FAILURES), [
      { name: OTHER, status: 0, kind: "missing_capture", reason: OTHER, count: 6 },
      { name: OTHER, status: 0, kind: "reset", reason: OTHER, count: 4 },
    ]);
  });
});

describe("overflow", () => {
  const thresholds = [
    on("spent", { kind: "odd" }, "count>0"),
    on("spent", {}, "count>0"),
    on("size", { kind: "odd" }, "avg>0"),
    on("size", {}, "p(90)>0"),
    on("http_req_duration", { kind: "odd" }, "p(95)>0"),
    on("http_req_failed", { kind: "odd" }, "rate<0.1"),
  ];
  /** Four agents record the same values for 2,400 users, of whom `distinct` differ in their tag. */
  const reportsOf = (distinct) =>
    [0, 1, 2, 3].map((agent) =>
      Array.from({ length: 600 }, (_, i) => 4 * i + agent).flatMap((n) => {
        const tags = { kind: n % 3 === 0 ? "odd" : "~even", area: `~${n % 2}`, user: `~${n % distinct}` };
        return [
          counter("spent", tags, n / 10),
          trend("size", tags, n / 7 - 100),
          requests("pay", n % 5 === 0 ? 500 : 200, [n + 1], tags),
        ];
      }),
    );
  const { overflow, ...folded } = summaryOf(reportsOf(Infinity), thresholds);

  it("names the tag that has too many values, and changes nothing else", () => {
    assert.ok(3 * 2400 > MAX_SERIES);
    assert.deepEqual(overflow, { tag: "user" });
    assert.deepEqual(folded, summaryOf(reportsOf(5), thresholds));
  });

  it("gives the same summary in any order of the reports", () => {
    const random = new Random(1);
    const shuffled = random.shuffled(reportsOf(Infinity)).map((report) => random.shuffled(report));
    const { overflow: blamed, ...again } = summaryOf(shuffled, thresholds);
    assert.equal(JSON.stringify([blamed, again]), JSON.stringify([overflow, folded]));
  });
});
