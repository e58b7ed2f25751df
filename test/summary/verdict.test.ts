// Tests that every report opens with a verdict that agrees with the exit code and gives the reasons.

import assert from "node:assert/strict";
import { test } from "node:test";
import { asPartial, exitCode } from "../../node/summary/exit-code.ts";
import { markdown } from "../../node/summary/markdown.ts";
import { summaryPage } from "../../node/summary/page.ts";
import { readSummary } from "../../node/summary/read.ts";
import { summaryText } from "../../node/summary/text.ts";
import { withOutcome } from "../../node/summary/verdict.ts";
import { fullSummary } from "./summaries.ts";

const HELD = { metric: "http_req_failed", expression: "rate<0.01", ok: true, value: 0 };
const SLOW = { metric: "http_req_duration", expression: "p(95)<200", ok: false, value: 9900 };
const FAILING = { ...HELD, ok: false, value: 0.8 };
const WARNS = { metric: "http_req_waiting", expression: "med<1", ok: false, value: 2, level: "warn" };
const counts = (lost) => ({ scheduled: 500, started: 500 - lost, completed: 500 - lost, dropped: {}, lost });
const requests = (failed) => ({ total: 500, failed, unanswered: 0, rate: 50, bytesSent: 1, bytesReceived: 1 });

function healthy(change = {}) {
  return fullSummary({
    targets: ["http://shop.test"],
    agents: { planned: 3, reported: 3, lost: 0, coverage: 1 },
    iterations: counts(0),
    requests: requests(0),
    checks: { "status is 200": { passes: 500, fails: 0 } },
    errors: [],
    thresholds: [HELD, { ...SLOW, ok: true, value: 20 }],
    generator: { verdict: "ok" },
    ...change,
  });
}

/** Returns a run of VUs in which the generator was the bottleneck for some of ten seconds. */
function saturatedFor(seconds) {
  const series = Array.from({ length: 10 }, (_, t) => ({
    ...healthy().series[0],
    t,
    generator: t < seconds ? "bottleneck" : "ok",
  }));
  return healthy({ vuTime: { plannedSeconds: 90, lostSeconds: 0 }, generator: { verdict: "bottleneck" }, series });
}

const CASES = [
  [healthy(), 0, "PASSED: 2 thresholds held; 500 requests, none failed"],
  [
    healthy({ thresholds: [], requests: requests(500) }),
    0,
    "PASSED: no thresholds were set; 500 of 500 requests failed",
  ],
  [healthy({ thresholds: [WARNS, HELD, SLOW] }), 99, "FAILED: threshold http_req_duration p(95)<200 crossed (9.9s)"],
  [
    healthy({ thresholds: [FAILING, SLOW], requests: requests(400), errors: [{ kind: "timeout", count: 400 }] }),
    99,
    "FAILED: 2 thresholds crossed; the target did not answer 400 of 500 requests",
  ],
  [
    healthy({ thresholds: [SLOW], generator: { verdict: "bottleneck" } }),
    99,
    "FAILED: http_req_duration p(95)<200 crossed; the generator was overloaded",
  ],
  [
    healthy({ iterations: counts(19), agents: { planned: 3, reported: 3, lost: 1, coverage: 1 } }),
    111,
    "INCOMPLETE: 1 agent lost, so 3.80% of the load was not sent",
  ],
  [saturatedFor(5), 0, "PASSED: 2 thresholds held; the generator was overloaded"],
  [saturatedFor(6), 0, "INCOMPLETE: the generator was overloaded, so its VUs sent less than they should"],
  [healthy({ state: "stopped" }), 105, "INCOMPLETE: the run was stopped after 2m30s"],
  [
    healthy({ state: "aborted", abort: { cause: "setup", reason: "401" } }),
    107,
    "FAILED: setup failed: 401; no load was sent",
  ],
  [healthy({ markedFailed: { reason: "no stock" } }), 110, "FAILED: marked as failed: no stock"],
  [asPartial(withOutcome(healthy())), 112, "INCOMPLETE: no results came after 2m30s, so the end is unknown"],
];

for (const [summary, code, line] of CASES)
  test(`every report opens with "${line}", and the exit code is ${code}`, () => {
    const [, word, headline] = /^(\w+): (.*)/.exec(line);
    const { outcome } = withOutcome(summary);
    assert.deepEqual([outcome.result, outcome.exitCode, exitCode(summary)], [word.toLowerCase(), code, code]);
    assert.equal(outcome.reasons.length > 0, word !== "PASSED");
    for (const mode of ["compact", "full"]) {
      const lines = summaryText(summary, { mode }).trimEnd().split("\n");
      assert.deepEqual([lines[0], lines.at(-1)], [line, line]);
    }
    assert.ok(markdown(summary).split("\n")[0].endsWith(`${word}: \`${headline}\``));
    const opening = /<body>\n<div class="verdict \w+"><p>(.*?)<\/p>/.exec(summaryPage(summary))[1];
    assert.equal(opening.replace(/<.*?>/g, "").replaceAll("&lt;", "<"), line);
    for (const report of [summaryText(summary), markdown(summary), summaryPage(summary)])
      assert.match(report, /http:\/\/shop\.test[^]*ramping-arrival-rate[^]*2026-03-01 12:00:00 UTC/);
  });

test("a run that went well takes at most 25 lines of 80 columns, and details appear when something is wrong", () => {
  const lines = summaryText(healthy()).trimEnd().split("\n");
  assert.ok(lines.length <= 25 && lines.every(({ length }) => length <= 80), lines.join("\n"));
  assert.doesNotMatch(lines.join("\n"), /ledger|generator|status is 200/);
  const checks = { "status is 200": { passes: 1, fails: 1 } };
  const text = summaryText(healthy({ iterations: counts(2), checks, generator: { verdict: "strained" } }));
  assert.match(text, /generator\.+: strained[^]*✗ status is 200[^]*ledger .* lost 2/);
});

test("the threshold that failed stands above those that warn or held", () => {
  for (const mode of ["compact", "full"])
    assert.match(summaryText(healthy({ thresholds: [HELD, WARNS, SLOW] }), { mode }), /^[^!✓]*✗[^✓]*![^]*✓/);
});

test("a run of messages speaks of messages", () => {
  const steps = { send: { ...fullSummary().steps.search, protocol: "mqtt" } };
  const text = summaryText(healthy({ steps }));
  assert.match(text, /^PASSED: .*500 messages[^]*http_reqs\.+: 500 messages/);
  assert.doesNotMatch(text, /request/);
});

test("the verdict follows the exit code of another tool, also when the summary is shown again", () => {
  const again = (summary) => summaryText(readSummary(JSON.stringify(summary), "a.json")).split("\n")[0];
  assert.equal(again(withOutcome(healthy({ requests: requests(3) }), 1)), "FAILED: 3 of 500 requests failed");
  assert.equal(again(withOutcome(healthy(), 3)), "FAILED: the test set the exit code 3");
  assert.equal(again(withOutcome(healthy(), 21, ["an expectation failed"])), "FAILED: an expectation failed");
  assert.match(again(withOutcome(healthy({ thresholds: [SLOW] }), 0)), /^PASSED/);
});
