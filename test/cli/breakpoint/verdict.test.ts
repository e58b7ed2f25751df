// Tests whether a step of a search has passed, what has limited it, and what the search then reports.

import assert from "node:assert/strict";
import { it } from "node:test";
import { breakpointText } from "../../../node/cli/breakpoint/report.ts";
import { nextLoad } from "../../../node/cli/breakpoint/search.ts";
import "../../../node/tools/table.ts";
import { breakpointOf, stepOf, whyDisturbed } from "../../../node/cli/breakpoint/verdict.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { forSeeds } from "../../support/random.ts";

function summaryAt(rate, { late = 0, failed = 0, unanswered = 0, busySeconds = late > 0 ? 4 : 0, ...rest } = {}) {
  const started = rate - late;
  return fullSummary({
    series: [0, 1, 2, 3].map((t) => ({ t, generator: t < busySeconds ? "bottleneck" : "ok" })),
    state: "finished",
    durationSeconds: 1,
    agents: { planned: 2, reported: 2, lost: 0, coverage: 1 },
    iterations: { scheduled: rate, started, completed: started, dropped: { late }, lost: 0 },
    requests: { total: started - unanswered, failed, unanswered, rate, bytesSent: 1, bytesReceived: 1 },
    generator: { verdict: late > 0 ? "bottleneck" : "ok" },
    thresholds: [],
    ...rest,
  });
}
const step = (rate, options) => stepOf(summaryAt(rate, options), rate, 1000);
const threshold = (ok, more) => ({
  thresholds: [{ metric: "http_req_duration", expression: "p(95)<9", ok, value: 20, ...more }],
});

it("fails a step from 1 % of failed requests on, unless a threshold on failures judges it", () => {
  const limits = [
    { failed: 9 },
    { failed: 10 },
    { failed: 500, ...threshold(true, { metric: "http_req_failed" }) },
    { failed: 500, ...threshold(true) },
    threshold(false),
    threshold(false, { level: "warn" }),
    { unanswered: 10, ...threshold(true) },
  ];
  assert.deepEqual(
    limits.map((each) => step(1000, each).limitedBy),
    [undefined, "target", undefined, "target", "target", undefined, "target"],
  );
});

it("blames a saturated generator even if a threshold fails, and says how many agents are needed", () => {
  const result = breakpointOf("p", [step(1000), step(2000, { late: 900, ...threshold(false) })], 10_000, "precision");
  assert.deepEqual(
    [result.sustainedRate, result.firstFailingRate, result.limitedBy, result.agentsNeeded],
    [1000, 2000, "generator", 25],
  );
  assert.match(breakpointText(result), /generator was the limit[^]*about 25 agents like the 2 that ran/);
});

it("names no limit if the search was interrupted before a step failed", () => {
  const { limitedBy, partial } = breakpointOf("p", [step(1000)], 10_000, "interrupted");
  assert.deepEqual([limitedBy, partial], [null, true]);
});

it("takes load that an idle generator missed for a disturbance, and not for its limit", () => {
  assert.match(whyDisturbed(summaryAt(80, { late: 20, busySeconds: 2 })), /20 of 80 iterations/);
  assert.equal(step(80, { late: 20, busySeconds: 2 }).limitedBy, undefined);
  assert.equal(whyDisturbed(summaryAt(80, { late: 20, busySeconds: 3 })), null);
  assert.equal(whyDisturbed(summaryAt(80)), null);
});

function search(passes, more = {}) {
  const steps = [];
  for (let rate; (rate = nextLoad(steps, { start: 50, max: 5000, maxSteps: 30 })) !== null;)
    steps.push(step(rate, { ...threshold(passes(rate, steps.length)), ...more }));
  return breakpointOf("p", steps, 5000, "precision");
}

it("confirms a steady limit by repeating both deciding steps", () => {
  const { confirmed, sustainedRate, firstFailingRate, steps, requestsPerSecond } = search((rate) => rate <= 700);
  const range = [sustainedRate, firstFailingRate];
  assert.ok(confirmed && range[0] <= 700 && range[1] > 700 && range[0] >= 0.96 * range[1]);
  assert.deepEqual(
    range.map((load) => steps.filter(({ rate }) => rate === load).length),
    [2, 2],
  );
  assert.equal(requestsPerSecond, range[0]);
});

it("has the limit in its range whichever one step fails by chance", () => {
  for (let bad = 0; bad < 14; bad++) {
    const { range } = search((rate, i) => rate <= 700 && i !== bad);
    assert.ok(range[0] > 450 && range[0] < 690 && range[1] > 710 && range[1] < 900, `${bad}: ${range}`);
  }
});

it("searches the gap below a rate that both failed and passed", () => {
  const { sustainedRate, firstFailingRate } = search((rate, i) => rate <= 109 && i !== 1);
  assert.ok(firstFailingRate === 108 && sustainedRate > 86, `${sustainedRate}`);
});

it("gives a range and confirms nothing if steps contradict each other", () =>
  forSeeds(50, (random) => {
    const result = search((rate) => rate <= 600 + 100 * random.next());
    const isContradicted = result.steps.some(({ rate, passed }) => passed && rate >= result.firstFailingRate);
    assert.equal(result.confirmed, !isContradicted);
    assert.equal(/contradict each other/.test(breakpointText(result)), isContradicted);
    assert.match(breakpointText(result), /\n\nThe limit is .* to .*\nThe highest sustained/);
  }));

it("does not blame a target that shared a busy machine", () => {
  const generator = { verdict: "strained", pauses: { fraction: 0.5 } };
  const result = search((rate) => rate <= 700, { targets: ["http://localhost"], generator });
  assert.ok(result.range[1] > 1.2 * result.range[0]);
  assert.match(breakpointText(result), /not confirmed[^]*was busy/);
  assert.doesNotMatch(breakpointText(result), /target was the limit/);
});

it("names the endpoint that failed first", () => {
  const row = (ms, failed) => ({ requests: 100, failed, duration: { "p(95)": ms } });
  const steps = { slow: row(90, 0), broken: row(1, 50), strict: row(10, 0) };
  const causes = [threshold(false), { failed: 50 }, threshold(false, { metric: "http_req_duration{name:strict}" })];
  const found = causes.map(
    (cause) => breakpointOf("p", [step(300, { steps, ...cause })], 900, "precision").firstToFail,
  );
  assert.deepEqual(found, ["slow", "broken", "strict"]);
});

it("blames neither the target nor the number of agents if the VUs were too few", () => {
  const iterations = { scheduled: 200, started: 100, completed: 100, dropped: { max_vus: 100 }, lost: 0 };
  for (const options of [
    { iterations },
    { iterations, ...threshold(false, { metric: "dropped_iterations" }) },
    {
      late: 100,
      current: { agents: 2 },
      scenarios: { s: { ...Object.values(fullSummary().scenarios)[0], maxVUs: 1 } },
    },
  ]) {
    const result = breakpointOf("p", [step(100), step(200, options)], 900, "precision");
    assert.equal(result.limitedBy, "max-vus");
    assert.doesNotMatch(breakpointText(result), /target was the limit|agents like|add agents/);
  }
});

it("does not answer with a rate below those that most steps have passed", () => {
  for (const early of [{ late: 100 }, threshold(false)]) {
    const passed = [290, 362, 400, 440, 470, 500, 517, 517].map((rate) => step(rate));
    const steps = [step(300, early), step(300, early), ...passed, step(540, threshold(false))];
    const result = breakpointOf("p", steps, 2400, "precision");
    assert.deepEqual([result.sustainedRate, result.firstFailingRate, result.limitedBy], [517, 540, "target"]);
    assert.match(breakpointText(result), /2 steps at 300\/s failed, which is not the limit/);
  }
});

it("gives the answer with which the fewest steps disagree, and accounts for those that do", () =>
  forSeeds(200, (random) => {
    const result = search((rate) => rate <= 500 + 300 * random.next() && random.next() > 0.15);
    const { steps, sustainedRate, firstFailingRate } = result;
    const above = steps.filter(({ rate, passed }) => passed && rate > sustainedRate);
    const failedBetween = steps.filter(
      ({ rate, passed }) => !passed && rate >= firstFailingRate && above.some((one) => one.rate >= rate),
    );
    assert.ok(above.length <= failedBetween.length, breakpointText(result));
    assert.equal(/passed too/.test(breakpointText(result)), above.length > 0);
    const below = steps.some(({ rate, passed }) => !passed && rate < sustainedRate);
    assert.ok(!below || /is not the limit/.test(breakpointText(result)));
  }));

it("puts a step down to the generator only if that can account for the effect", () => {
  const delayed = (verdict, ms) => ({
    generator: {
      verdict,
      addedDelay: { requests: 99, "p(95)": ms, "p(99)": ms, max: ms },
      readDelay: { requests: 99, med: ms, max: ms },
    },
  });
  const failures = [{ name: "pay", kind: "status", status: 503, reason: "", count: 400 }];
  const cases = [
    [{ late: 100, ...delayed("bottleneck", 6), ...threshold(false) }, "generator"],
    [{ late: 100, ...delayed("bottleneck", 6), ...threshold(false, { value: 5000 }) }, "target"],
    [{ ...delayed("strained", 6), ...threshold(false) }, "generator"],
    [{ ...delayed("strained", 5), ...threshold(false) }, "target"],
    [{ late: 100, failed: 400, failures }, "target"],
    [
      { late: 100, timeline: [{ kind: "no_answer", side: "target", atSeconds: 0, seconds: 1, missedIterations: 100 }] },
      "target",
    ],
    [{ late: 100, failed: 400, failures: [{ ...failures[0], kind: "timeout" }] }, "generator"],
  ];
  for (const [options, side] of cases) assert.equal(step(1000, options).limitedBy, side, JSON.stringify(options));
});

it("asks for no more agents if the load has used little of their CPU", () => {
  const resultAt = (load) => {
    const generator = { verdict: "bottleneck", cores: { load, base: 0.02, available: 2 } };
    return breakpointOf("p", [step(100), step(200, { late: 90, generator })], 1000, "precision");
  };
  assert.deepEqual([resultAt(0.9).agentsNeeded, resultAt(0.04).agentsNeeded], [25, undefined]);
  assert.match(breakpointText(resultAt(0.04)), /when its machine is idle/);
});

it("counts iterations for a rate and requests for users, in each second of the step", () => {
  const requests = { total: 600, failed: 0, unanswered: 200 };
  const figures = [undefined, "users"].map((unit) => {
    const one = stepOf(summaryAt(100, { requests, durationSeconds: 3 }), 50, 2000, unit);
    return [one.achievedRate, one.servedRate, one.requestsPerSecond, one.failedFraction];
  });
  assert.deepEqual(figures, [
    [50, 37.5, 400, 0.25],
    [300, 225, 400, 0.25],
  ]);
});

it("keeps the thresholds that can fail a step, and its 100 busiest endpoints", () => {
  const [endpoint] = Object.values(fullSummary().steps);
  const steps = Object.fromEntries(Array.from({ length: 101 }, (_, i) => [`e${i}`, { ...endpoint, requests: i + 1 }]));
  const thresholds = [
    ...threshold(true).thresholds,
    ...threshold(true, { metric: "checks", level: "warn" }).thresholds,
  ];
  const kept = step(100, { steps, thresholds });
  assert.deepEqual(kept.thresholds, [{ metric: "http_req_duration", expression: "p(95)<9" }]);
  assert.deepEqual([Object.keys(kept.endpoints).length, "e0" in kept.endpoints], [100, false]);
});

const lacking = (dropped) => ({ iterations: { scheduled: 1000, started: 1000, dropped, lost: 0 } });

for (const [name, options, limitedBy] of [
  ["the default threshold on checks fails a step", threshold(false, { metric: "checks", default: true }), "target"],
  ["1 % of the iterations may lack a VU", lacking({ max_vus: 10 }), undefined],
  ["more may not, wherever the VUs were missing", lacking({ max_vus: 10, vus_elsewhere: 1 }), "max-vus"],
  [
    "none may if a threshold forbids it",
    { ...lacking({ max_vus: 1 }), ...threshold(false, { metric: "dropped_iterations" }) },
    "max-vus",
  ],
])
  it(name, () => assert.equal(step(1000, options).limitedBy, limitedBy));

for (const [endedBy, limitedBy, partial] of [
  ["max-load", "max-rate", undefined],
  ["max-steps", null, undefined],
  ["error", null, true],
])
  it(`a search without a failure that ends by ${endedBy} is limited by ${limitedBy ?? "nothing known"}`, () => {
    const result = breakpointOf("p", [step(1000)], 1000, endedBy);
    assert.deepEqual([result.limitedBy, result.partial], [limitedBy, partial]);
  });

for (const metric of ["browser_http_req_failed{resource_type:Document}", "call_failed"])
  it(`blames the target for the default threshold on ${metric}, although under 1 % of all requests have failed`, () => {
    const { limitedBy, reason } = step(1000, {
      failed: 9,
      ...threshold(false, { metric, expression: "rate<0.01", value: 0.5, default: true }),
    });
    assert.deepEqual([limitedBy, reason.split(";")[0]], ["target", `${metric} rate<0.01 is 0.5`]);
  });

it("gives the share of all requests as the reason from 1 % on, in place of the default threshold", () => {
  const { reason } = step(1000, { failed: 10, ...threshold(false, { metric: "http_req_failed", default: true }) });
  assert.match(reason, /of the requests failed/);
});

it("gives a crossed threshold as the reason if it is the test's own, or judges what those leave", () => {
  const [ofOne] = threshold(true, { metric: "http_req_failed{name:a}" }).thresholds;
  const [ofOthers] = threshold(false, { metric: "http_req_failed", default: true }).thresholds;
  assert.match(step(1000, { failed: 500, ...threshold(false) }).reason, /^http_req_duration /);
  assert.match(step(1000, { failed: 500, thresholds: [ofOne, ofOthers] }).reason, /^http_req_failed .* is 20$/);
});
