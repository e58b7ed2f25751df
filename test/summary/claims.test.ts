// Tests each rule that only loadswarm has, on both sides of its limit, and that every report then gives the same verdict.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DENIALS } from "../../node/summary/judging/denials.ts";
import { lenientExitCode, withOutcome } from "../../node/summary/judging/judge.ts";
import { withoutData } from "../../node/summary/judging/thresholds.ts";
import { thresholdValue } from "../../node/summary/metrics.ts";
import { readSummary } from "../../node/summary/read.ts";
import { junit } from "../../node/summary/rendering/junit.ts";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText } from "../../node/summary/rendering/text.ts";
import { crossed, ended, failure, healthy, held, iterations, requests, scenario } from "./healthy.ts";

const SCENARIO = scenario();
const empty = (metric, expression, more) => held(metric, expression, { value: null, noData: true, ...more });
const dropping = (dropped, lost) => ({
  iterations: iterations(dropped, lost),
  scenarios: {
    a: { ...SCENARIO, iterations: iterations(dropped, lost) },
    b: { ...SCENARIO, iterations: iterations() },
  },
});
const ofScript = (count) => ({ script: true, metrics: {}, failures: [failure("status", count, { status: 503 })] });
const delivering = (missing) => ({
  delivery: { sub: { received: 1000 - missing, missing, duplicated: 0, unobserved: 0 } },
});
const ofQuery = (unseen, more) => ({ thresholds: [held("target_cpu", "max<1", { unseen, ...more })] });
const starved = (iterations) => ({
  browser: { iterations: 100, shortOfCpu: { iterations, vus: 6, maxVus: 2 }, periodSeconds: 1, pages: [] },
});
const ON_CHECKS = { thresholds: [held("checks", "rate>0.9")] };
const SHARED = { packages: { connections: 1, calls: 0, failedCalls: 0, shared: [{ name: "sdk", reason: "memory" }] } };

const judged = (change) => withOutcome(healthy({ ...dropping(), ...change }));

/** Each row has the topic of the finding that decides the run, or null if it passes. */
const CASES = [
  ["nothing went wrong", {}, null],
  ["VUs shared a package", SHARED, "packages shared", "test", 111],
  ["a scenario never started", { scenarios: { b: { ...SCENARIO, waitsFor: ["a"] } } }, "never started", "test", 111],
  ["over 1 % was blocked", { failures: [failure("blocked", 11)] }, "not sent", "load", 111],
  ["1 % was blocked", { failures: [failure("blocked", 10)] }, null],
  ["redirects were blocked, which are failures", { failures: [failure("blocked", 11, { status: 302 })] }, null],
  [
    "a threshold expects blocked requests",
    { failures: [failure("blocked", 11)], thresholds: [held("http_req_failed", "rate<0.5")] },
    null,
  ],
  [
    "a default threshold was crossed",
    { thresholds: [crossed("http_req_failed", "rate<0.01", { default: true })], requests: requests(500) },
    "default threshold",
    "target",
    99,
  ],
  [
    "a test that went wrong does not blame its target",
    { ...SHARED, thresholds: [crossed("checks", "rate>0.99", { default: true })] },
    "packages shared",
    "test",
    111,
  ],
  ["a locustfile set an exit code", { exitCodeOfTest: 3 }, "exit code", "target", 3],
  ["it chose a code that usually means incomplete", { exitCodeOfTest: 111 }, "exit code", "target", 111, "FAILED"],
  ["over 1 % of the iterations threw", ended({ exception: 11 }), "iterations failed", "target", 99],
  ["1 % of the iterations threw", ended({ exception: 10 }), null],
  ["captures ended over 1 %", ended({ failed: 11 }), "iterations failed", "target", 99],
  ["failed requests, which are judged, ended them", { ...ended({ failed: 15 }), requests: requests(5) }, null],
  [
    "a threshold allows exceptions",
    { ...ended({ exception: 50 }), thresholds: [held("iteration_failed", "rate<0.1")] },
    null,
  ],
  [
    "a threshold allows only the exceptions of another scenario",
    { ...ended({ exception: 50 }), thresholds: [held("iteration_failed{scenario:b}", "rate<0.1")] },
    "iterations failed",
    "target",
    99,
  ],
  [
    "a threshold only warns of drops",
    { ...dropping({ max_vus: 500 }), thresholds: [held("dropped_iterations", "count<999", { level: "warn" })] },
    "limited by the plan",
    "load",
    111,
  ],
  [
    "a small class of users always threw",
    { ...ended({ exception: 2 }), throwingFlows: ["Admin"] },
    "scenario failed",
    "target",
    99,
  ],
  ["over 1 % of a script's streams failed", ofScript(11), "not counted", "target", 99],
  ["1 % of a script's streams failed", ofScript(10), null],
  ["a threshold on checks judges a script's streams", { ...ofScript(500), ...ON_CHECKS }, null],
  ["over 1 % of the streams sent errors", { failures: [failure("error_event", 11)] }, "error events", "target", 99],
  ["1 % of the streams sent errors", { failures: [failure("error_event", 10)] }, null],
  ["a subscriber missed over 1 %", delivering(11), "messages missing", "target", 99],
  ["a subscriber missed 1 %", delivering(10), null],
  [
    "a threshold allows missed messages",
    { ...delivering(99), thresholds: [held("messages_missing", "count<100")] },
    null,
  ],
  ["a condition was skipped", { skipped: ["the exit code"] }, "condition skipped", "test", 111],
  ["maxVUs dropped over 1 %", dropping({ max_vus: 11 }), "limited by the plan", "load", 111],
  ["maxVUs dropped 1 %", dropping({ max_vus: 10 }), null],
  [
    "over 1 % is missing for three reasons",
    dropping({ max_duration: 4, late: 4 }, 3),
    "limited by the plan",
    "load",
    111,
  ],
  [
    "a threshold allows drops",
    { ...dropping({ max_vus: 500 }), thresholds: [held("dropped_iterations", "count<999")] },
    null,
  ],
  [
    "a threshold allows the drops of that scenario",
    { ...dropping({ max_vus: 500 }), thresholds: [held("dropped_iterations{scenario:a}", "count<999")] },
    null,
  ],
  [
    "a threshold allows only the drops of another scenario",
    { ...dropping({ max_vus: 500 }), thresholds: [held("dropped_iterations{scenario:b}", "count<999")] },
    "limited by the plan",
    "load",
    111,
  ],
  ["no request was sent", { requests: requests(0, { total: 0, bytesReceived: 0 }) }, "untested", "load", 111],
  ["a scenario sent nothing", { scenarios: { b: { ...SCENARIO, sentNothing: true } } }, "untested", "load", 111],
  ["most requests got no answer", { requests: requests(0, { unanswered: 1001 }) }, "untested", "target", 111],
  [
    "a threshold had no data",
    { thresholds: [empty("http_req_duration{name:pay}", "p(95)<9")] },
    "no data",
    "thresholds",
    111,
  ],
  ["a query lacks readings", ofQuery({ missing: 11, due: 100 }), "not observed", "thresholds", 111],
  ["a query lacks the end", ofQuery({ missing: 0, due: 100, end: true }), "not observed", "thresholds", 111],
  ["it never had a value", ofQuery({ missing: 9, due: 9 }, { value: null }), "not observed", "thresholds", 111],
  ["it is crossed all the same", ofQuery({ missing: 11, due: 100 }, { ok: false }), "threshold", "target", 99],
  ["a query that lacks readings only warns", ofQuery({ missing: 11, due: 100 }, { level: "warn" }), null],
  ["a count held at 0", { thresholds: [held("http_reqs{status:500}", "count<1", { noData: true })] }, null],
  ["a browser was short of CPU in over a tenth", starved(11), "browser short of CPU", "thresholds", 111],
  ["its steps timed out", { ...starved(11), ...ended({ exception: 11 }) }, "browser short of CPU", "thresholds", 111],
  ["more iterations threw", { ...starved(11), ...ended({ exception: 12 }) }, "iterations failed", "target", 99],
  ["a browser was short of CPU in a tenth", starved(10), null],
  ["a browser had enough CPU", { browser: { iterations: 100, periodSeconds: 1, pages: [] } }, null],
  ["a threshold without data only warns", { thresholds: [empty("m", "max<1", { level: "warn" })] }, null],
  ["thresholds without data hold for any value", { thresholds: [empty("m", "max >= 0"), empty("r", "rate<=1")] }, null],
];

const WORDS = { 0: "PASSED", 111: "INCOMPLETE" };

for (const [name, change, topic, claim = undefined, code = 0, word = WORDS[code] ?? "FAILED"] of CASES)
  test(`${word}: ${name}`, () => {
    const summary = readSummary(JSON.stringify(judged(change)), "summary.json");
    const { result, exitCode, findings } = summary.outcome;
    const deciding = findings.find((one) => one.claim !== null);
    assert.deepEqual(
      [result, exitCode, deciding?.topic ?? null, deciding?.claim],
      [word.toLowerCase(), code, topic, claim],
    );
    const isOfQuery = summary.thresholds.some(({ unseen }) => unseen);
    assert.equal(
      lenientExitCode(summary),
      isOfQuery ? code : 0,
      "the other tools, which have no queries, keep their code",
    );
    for (const report of [summaryText(summary), markdown(summary), summaryPage(summary)])
      assert.equal(/\b(PASSED|FAILED|INCOMPLETE)\b/.exec(report)[1], word);
    assert.equal(junit(summary).includes("<failure"), word !== "PASSED");
    assert.equal(judged({ ...change, state: "stopped" }).outcome.exitCode, 105, "a stop comes first");
  });

test("a small run may miss a little more than 1 % for a stall, but not for a lost agent", () => {
  const ofIterations = (lost) => ({ iterations: { ...iterations(), scheduled: 100, started: 100 - lost, lost } });
  const ofVuTime = (lostSeconds) => ({ vuTime: { plannedSeconds: 100, lostSeconds } });
  for (const losing of [ofIterations, ofVuTime]) {
    const codeOf = (amount, lost) =>
      judged({ ...losing(amount), agents: { planned: 3, reported: 3, lost, coverage: 1 } }).outcome.exitCode;
    assert.deepEqual([codeOf(4, 0), codeOf(5, 0), codeOf(1, 1), codeOf(2, 1)], [0, 111, 0, 111], losing.name);
  }
});

test("a starved browser explains a crossed threshold on its times, and no other", () => {
  const [paint, failures] = [crossed("browser_web_vital_lcp{name:a}", "p(75)<9"), crossed("checks", "rate==1")];
  const codesOf = (iterations, ...thresholds) => {
    const summary = judged({ ...starved(iterations), thresholds });
    return [summary.outcome.exitCode, lenientExitCode(summary)];
  };
  assert.deepEqual(codesOf(11, paint), [111, 99]);
  assert.deepEqual(codesOf(10, paint), [99, 99]);
  assert.deepEqual(codesOf(11, paint, failures), [99, 99]);
  assert.match(
    judged(starved(11)).outcome.reasons[0],
    /11 of 100 iterations.* had 6 browser VUs and can carry about 2/,
  );
});

test("every strict rule has a case", () => {
  const topics = new Set(DENIALS.filter(({ strict }) => strict).map(({ topic }) => topic));
  assert.deepEqual([...topics.difference(new Set(CASES.map(([, , topic]) => topic)))], []);
});

test("the first line names what has decided the run, and nothing that has not", () => {
  const around = {
    requests: requests(5),
    errors: [],
    checks: { "is whole": { passes: 80, fails: 20 } },
    failures: [
      failure("check", 20, { name: "/product", reason: "is whole" }),
      failure("status", 5, { status: 401, reason: "" }),
    ],
    timeline: [
      { kind: "slow", side: "target", atSeconds: 3, seconds: 4 },
      { kind: "agent_lost", side: "generator", atSeconds: 9, seconds: 1, names: ["b"] },
    ],
  };
  for (const [metric, rest] of [
    ["checks", /^the check "is whole" failed 20 times at \/product$/],
    ["http_req_failed{name:pay}", /^5 of 1000 requests failed, most often with status 401$/],
    ["http_req_waiting", /^the target was slow for 4s, starting at 3s$/],
  ]) {
    const { headline } = judged({ ...around, thresholds: [crossed(metric, "rate<0.1")] }).outcome;
    assert.match(headline.split("; ").slice(1).join("; "), rest);
  }
});

test("one line says how to replace a default threshold that has decided the run", () => {
  const summary = judged({ thresholds: [crossed("checks", "rate>0.99", { default: true })] });
  for (const report of [summaryText(summary), markdown(summary), summaryPage(summary), junit(summary)])
    assert.match(report.replace(/\s+/g, " "), /set your own, as in --threshold \S*checks=rate/);
});

test("reports print the stored outcome, and do not judge again", () => {
  const { outcome } = judged({});
  const summary = readSummary(JSON.stringify({ ...judged(SHARED), outcome }), "summary.json");
  assert.match(summaryText(summary), /^PASSED: the default thresholds held; 1000 requests, none failed\n/);
});

test("shows the rate of a threshold with spaces as a rate, and mends the selector of a group", () => {
  assert.equal(thresholdValue("checks", "rate > 0.99", 0.5), "50.00%");
  const [{ text }] = withoutData({ thresholds: [empty("http_req_duration{group:Cart}", "p(95)<9")] });
  assert.match(text, /as in http_req_duration\{group:::Cart\}$/);
});
