// Tests threshold evaluation for every metric and aggregator, with tag filters, without data, and during a run.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { defaultThresholdsOf, unjudgedOf } from "../../../node/core/aggregation/default-thresholds.ts";
import { type Merged, merge } from "../../../node/core/aggregation/merge-reports.ts";
import { evaluateThreshold } from "../../../node/core/aggregation/thresholds.ts";
import { PHASES } from "../../../node/metrics/results.ts";
import { METRICS } from "../../../node/plan/syntax/thresholds.ts";
import type { Check, Plan, Threshold } from "../../../node/plan/types.ts";
import { plan, scenarioTotals, sketch, snapshot, step, stepSeries, threshold, totals } from "../support.ts";

const OK: Check = { name: "ok", kind: "status", anyOf: [200] };

const base = plan(10, 10);
const [scenario] = base.scenarios;
const TWO: Plan = {
  ...base,
  scenarios: [
    { ...scenario!, name: "browse", flow: [step("search", { checks: [OK] }), step("open")] },
    { ...scenario!, name: "buy", flow: [step("pay", { checks: [OK] })] },
  ],
};

const ONE_AGENT = totals({
  scenarios: [
    scenarioTotals({
      scheduled: 6,
      started: 5,
      completed: 4,
      dropped: [1, 0],
      iterationDuration: sketch(10, 20, 30, 40),
      pacing: sketch(1),
      phases: PHASES.map((_, i) => sketch(i, 10 * i)),
    }),
    scenarioTotals({
      scheduled: 5,
      started: 2,
      completed: 2,
      dropped: [0, 3],
      iterationDuration: sketch(100, 100),
      pacing: sketch(5),
      phases: PHASES.map((_, i) => sketch(2 * i)),
    }),
  ],
  series: stepSeries(
    [
      {
        requests: 5,
        failed: 1,
        bytesSent: 100,
        bytesReceived: 1000,
        duration: sketch(1, 2, 3, 4, 5),
        latency: sketch(6),
        waiting: sketch(7),
      },
      {
        requests: 4,
        failed: 0,
        bytesSent: 10,
        bytesReceived: 50,
        duration: sketch(8, 8, 8, 8),
        latency: sketch(9),
        waiting: sketch(9),
      },
      {
        requests: 1,
        failed: 1,
        bytesSent: 1,
        bytesReceived: 2,
        duration: sketch(64),
        latency: sketch(65),
        waiting: sketch(63),
      },
    ],
    TWO,
    [
      { passed: 4, failed: 1 },
      { passed: 0, failed: 1 },
    ],
  ),
});

const MERGED: Merged = merge(TWO, [snapshot("a", 1, { totals: ONE_AGENT })]);

const value = (expression: string, metric: string, tags: Threshold["tags"] = {}, merged = MERGED, seconds = 10) =>
  evaluateThreshold(threshold(expression, metric, { tags }), { merged, seconds, reportedFraction: 1 }).value;

it("takes an empty rate as 0 if it gets only failures and has an upper limit", () => {
  const input = { merged: MERGED, seconds: 10, reportedFraction: 1, failureRates: ["errors"] };
  const asked = [threshold("rate<0.01", "errors"), threshold("rate>0.9", "errors"), threshold("rate<0.01", "other")];
  assert.deepEqual(
    asked.map((one) => evaluateThreshold(one, input).value),
    [0, null, null],
  );
});

describe("values", () => {
  const cases: readonly [metric: string, aggregator: string, tags: Threshold["tags"], expected: number][] = [
    ["http_reqs", "count", {}, 10],
    ["http_reqs", "rate", {}, 1],
    ["http_reqs", "count", { scenario: "browse" }, 9],
    ["http_reqs", "count", { scenario: "browse", name: "open" }, 4],
    ["http_reqs", "count", { scenario: "buy", name: "open" }, 0],
    ["http_req_failed", "rate", {}, 0.2],
    ["http_req_failed", "rate", { name: "pay" }, 1],
    ["http_req_duration", "min", {}, 1],
    ["http_req_duration", "max", {}, 64],
    ["http_req_duration", "avg", { name: "search" }, 3],
    ["http_req_duration", "max", { scenario: "browse" }, 8],
    ["http_req_duration", "p(100)", {}, 64],
    ["http_req_latency", "max", { name: "search" }, 6],
    ["http_req_waiting", "max", {}, 63],
    ["http_req_blocked", "max", {}, 0],
    ["http_req_connecting", "max", {}, 10],
    ["http_req_tls_handshaking", "avg", {}, 26 / 3],
    ["http_req_sending", "max", { scenario: "buy" }, 6],
    ["http_req_receiving", "min", { scenario: "browse" }, 4],
    ["iterations", "count", {}, 6],
    ["iterations", "rate", {}, 0.6],
    ["iterations", "count", { scenario: "buy" }, 2],
    ["iteration_duration", "avg", { scenario: "browse" }, 25],
    ["dropped_iterations", "count", {}, 4],
    ["dropped_iterations", "count", { scenario: "buy" }, 3],
    ["pacing_error", "max", {}, 5],
    ["checks", "rate", {}, 4 / 6],
    ["checks", "rate", { scenario: "buy" }, 0],
    ["data_sent", "count", {}, 111],
    ["data_received", "rate", {}, 105.2],
  ];
  for (const [metric, aggregator, tags, expected] of cases) {
    it(`${metric} ${JSON.stringify(tags)} by ${aggregator} is ${expected}`, () => {
      assert.equal(value(`${aggregator}<1`, metric, tags), expected);
    });
  }

  for (const [aggregator, expected] of [
    ["med", 3],
    ["p(80)", 4],
    ["p(20)", 1],
  ] as const) {
    it(`a trend by ${aggregator} is the value of that rank, within 1 %`, () => {
      const found = value(`${aggregator}<1`, "http_req_duration", { name: "search" })!;
      assert.ok(Math.abs(found - expected) <= 0.01 * expected, String(found));
    });
  }

  const calls: readonly [metric: string, aggregator: string, expected: number][] = [
    ["grpc_req_duration", "max", 30],
    ["http_req_duration", "max", 40],
    ["messages", "count", 7],
    ["messages", "rate", 0.7],
    ["http_reqs", "count", 10],
  ];
  const flow = [
    step("get"),
    step("call", { protocol: "grpc", grpc: "shop.Till/Pay" }),
    step("tell", { protocol: "socket", message: { awaitsReply: false } }),
  ];
  const steps = [
    [1, 20],
    [2, 30],
    [7, 40],
  ].map(([requests, ms]) => ({ requests: requests!, duration: sketch(ms!) }));
  const mixed = { ...base, scenarios: [{ ...scenario!, flow }] };
  const merged = merge(mixed, [snapshot("a", 1, { totals: totals({ series: stepSeries(steps, mixed) }) })]);
  for (const [metric, aggregator, expected] of calls) {
    it(`${metric} by ${aggregator} is ${expected} where there are requests, calls and messages`, () => {
      assert.equal(value(`${aggregator}<1`, metric, {}, merged), expected);
    });
  }

  it("every metric that a plan may name can be evaluated", () => {
    const tested = [...cases, ...calls].map(([metric]) => metric);
    assert.deepEqual(
      Object.keys(METRICS).filter((metric) => !tested.includes(metric)),
      [],
    );
  });

  it("percentiles of several agents come from the merged sketches", () => {
    const agents = [[1, 1, 1, 1, 1, 1, 1, 1, 1], [100]].map((values, i) =>
      snapshot(`a${i}`, 1, { totals: totals({ series: stepSeries([{ duration: sketch(...values) }], TWO) }) }),
    );
    const found = value("p(90)<1", "http_req_duration", {}, merge(TWO, agents))!;
    assert.ok(found < 1.02, `${found}: the mean of the agents' own percentiles would be 50`);
  });
});

describe("evaluation", () => {
  const EMPTY = merge(TWO, []);
  const nothing: readonly [string, string, number | null][] = [
    ["p(95)<0", "http_req_duration", null],
    ["avg>9", "iteration_duration", null],
    ["rate<0", "http_req_failed", null],
    ["rate>0.9", "checks", null],
    ["rate>=1", "http_reqs", null],
  ];
  for (const [expression, metric, expected] of nothing) {
    it(`${metric} ${expression} passes when nothing was measured`, () => {
      const result = evaluateThreshold(threshold(expression, metric), {
        merged: EMPTY,
        seconds: 0,
        reportedFraction: 1,
      });
      assert.deepEqual(result, { metric, expression, ok: true, value: expected, noData: true });
    });
  }

  const withSteps = (steps: object) =>
    merge(TWO, [snapshot("a", 1, { totals: totals({ series: stepSeries([steps], TWO) }) })]);
  for (const [expression, metric] of [
    ["p(95)<500", "http_req_duration"],
    ["rate>0.9", "checks"],
  ] as const) {
    it(`${metric} ${expression} fails when requests were made and none got a response`, () => {
      const ok = (steps: object) =>
        evaluateThreshold(threshold(expression, metric), { merged: withSteps(steps), seconds: 10, reportedFraction: 1 })
          .ok;
      const timedOut = { requests: 20, failed: 20, duration: sketch(30_000) };
      const cases = [
        { unanswered: 20 },
        { requests: 20, failed: 20 },
        timedOut,
        { requests: 20, failed: 19, unanswered: 1 },
      ];
      assert.deepEqual(cases.map(ok), [false, false, false, true]);
    });
  }

  it("http_req_failed fails when all requests were interrupted", () => {
    assert.equal(
      evaluateThreshold(threshold("rate<0.01", "http_req_failed"), {
        merged: withSteps({ unanswered: 20 }),
        seconds: 10,
        reportedFraction: 1,
      }).ok,
      false,
    );
  });

  it("interrupted requests do not lower the failure rate", () => {
    const some = merge(TWO, [
      snapshot("a", 1, { totals: totals({ series: stepSeries([{ requests: 10, failed: 5, unanswered: 90 }], TWO) }) }),
    ]);
    assert.equal(value("rate<0.1", "http_req_failed", {}, some), 0.5);
  });

  it("a count is 0 when nothing was measured, and that can fail", () => {
    const result = evaluateThreshold(threshold("count>0", "http_reqs"), {
      merged: EMPTY,
      seconds: 10,
      reportedFraction: 1,
    });
    assert.deepEqual([result.ok, result.value], [false, 0]);
  });

  const comparisons: readonly [string, boolean][] = [
    ["count<10", false],
    ["count<11", true],
    ["count<=10", true],
    ["count<=9", false],
    ["count>10", false],
    ["count>9", true],
    ["count>=10", true],
    ["count>=11", false],
    ["count==10", true],
    ["count==9", false],
    ["count!=10", false],
    ["count!=9", true],
  ];
  for (const [expression, ok] of comparisons) {
    it(`with 10 requests, ${expression} ${ok ? "passes" : "fails"}`, () => {
      assert.equal(
        evaluateThreshold(threshold(expression, "http_reqs"), { merged: MERGED, seconds: 10, reportedFraction: 1 }).ok,
        ok,
      );
    });
  }

  it("the result names the metric with its tags", () => {
    const tagged = threshold("count>0", "http_reqs", { tags: { scenario: "browse", name: "open" } });
    assert.equal(
      evaluateThreshold(tagged, { merged: MERGED, seconds: 1, reportedFraction: 1 }).metric,
      "http_reqs{scenario:browse,name:open}",
    );
  });
});

describe("evaluation during a run", () => {
  // Ten requests have been reported. Unreported work can only raise counters, so only they get the benefit of the
  // doubt.
  const rows: readonly [string, string, number, boolean][] = [
    ["http_reqs", "count>=20", 0.5, true],
    ["http_reqs", "count>=21", 0.5, false],
    ["http_reqs", "rate>=2", 0.5, true],
    ["http_reqs", "rate>=2.1", 0.5, false],
    ["http_reqs", "count!=10", 0.5, true],
    ["http_reqs", "count>=999", 0, true],
    ["http_reqs", "count<=10", 0.5, true],
    ["http_reqs", "count<10", 0.5, false],
    ["http_reqs", "count<10", 0, false],
    ["http_req_failed", "rate<0.2", 0.5, false],
    ["checks", "rate>0.9", 0.5, false],
    ["http_req_duration", "max>=65", 0.5, false],
  ];
  for (const [expression, reportedFraction, ok] of [
    ["count>0", 0.5, true],
    ["rate>=1", 0.5, true],
    ["count>0", 1, false],
  ] as const) {
    it(`http_reqs ${expression} ${ok ? "passes" : "fails"} if none were counted and ${reportedFraction} of all counts has been reported`, () => {
      assert.equal(
        evaluateThreshold(threshold(expression, "http_reqs"), { merged: merge(TWO, []), seconds: 10, reportedFraction })
          .ok,
        ok,
      );
    });
  }

  for (const [metric, expression, reportedFraction, ok] of rows) {
    it(`${metric} ${expression} ${ok ? "passes" : "fails"} if ${reportedFraction} of all counts has been reported`, () => {
      assert.equal(
        evaluateThreshold(threshold(expression, metric), { merged: MERGED, seconds: 10, reportedFraction }).ok,
        ok,
      );
    });
  }
});

it("a threshold on failures judges only the requests that it selects", () => {
  const unjudged = (...all) => unjudgedOf(all, MERGED.readings).unjudged?.failed;
  const limit = (tags, metric = "http_req_failed") => threshold("rate<1", metric, { tags });
  assert.equal(unjudged(limit({})), 0);
  assert.equal(unjudged(limit({ name: "open" })), 2);
  assert.equal(unjudged(limit({ name: "search" })), 1);
  assert.equal(unjudged(limit({ name: "search" }), limit({ scenario: "buy" })), 0);
  assert.equal(unjudged(limit({}, "call_failed")), 2);
  assert.equal(unjudged({ ...limit({}), level: "warn" }, limit({}, "http_req_duration")), undefined);
});

describe("the default thresholds", () => {
  const limit = (metric, tags, more = {}) => threshold("rate<1", metric, { tags, ...more });
  const all = defaultThresholdsOf([], MERGED.readings);
  const checks = all.find(({ metric }) => metric === "checks").value;

  it("are marked, and are crossed by the failures of the run", () => {
    assert.deepEqual(all, [
      { metric: "http_req_failed", expression: "rate<0.01", ok: false, value: 0.2, default: true },
      { metric: "checks", expression: "rate>0.99", ok: false, value: checks, default: true },
    ]);
  });

  for (const [name, own, expected] of [
    ["one on times replaces none", [limit("http_req_duration", {})], { http_req_failed: 0.2, checks }],
    ["one on failures leaves that on checks", [limit("http_req_failed", {})], { checks }],
    ["one on checks leaves that on failures", [limit("checks", {})], { http_req_failed: 0.2 }],
    [
      "one that only warns replaces none",
      [limit("http_req_failed", {}, { level: "warn" })],
      { http_req_failed: 0.2, checks },
    ],
    [
      "one on a step leaves the others",
      [limit("http_req_failed", { name: "search" })],
      { http_req_failed: 0.2, checks },
    ],
    [
      "one on a scenario leaves the other",
      [limit("http_req_failed", { scenario: "browse" })],
      { http_req_failed: 1, checks },
    ],
    [
      "a count of failures replaces it",
      [limit("http_reqs", { expected_response: "false" })],
      { http_req_failed: 0, checks },
    ],
    [
      "a count of successes does not",
      [limit("http_reqs", { expected_response: "true" })],
      { http_req_failed: 0.2, checks },
    ],
    [
      "nor does one that only adds a row",
      [threshold("count>=0", "http_reqs", { tags: { expected_response: "false" } })],
      { http_req_failed: 0.2, checks },
    ],
    ["a count of all requests does not", [limit("http_reqs", {})], { http_req_failed: 0.2, checks }],
  ])
    it(name, () => {
      const results = defaultThresholdsOf(own, MERGED.readings);
      assert.deepEqual(Object.fromEntries(results.map(({ metric, value }) => [metric, value])), expected);
    });

  it("are absent from a run without requests or checks", () => {
    assert.deepEqual(defaultThresholdsOf([], merge(TWO, []).readings), []);
  });
});
