// Tests that every report opens with a verdict that agrees with the exit code and gives the reasons.

import assert from "node:assert/strict";
import { test } from "node:test";
import { printable } from "../../node/common/printable.ts";
import { widthOf } from "../../node/summary/columns.ts";
import { exitCode, withOutcome } from "../../node/summary/judging/judge.ts";
import { verdictOf } from "../../node/summary/judging/verdict.ts";
import { readSummary } from "../../node/summary/read.ts";
import { junit } from "../../node/summary/rendering/junit.ts";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText } from "../../node/summary/rendering/text.ts";
import { asPartial } from "../../node/summary/state.ts";
import { upgraded } from "../../node/summary/upgrade.ts";
import { fullSummary } from "./summaries.ts";

const HELD = { metric: "http_req_failed", expression: "rate<0.01", ok: true, value: 0 };
const SLOW = { metric: "http_req_duration", expression: "p(95)<200", ok: false, value: 9900 };
const FAILING = { ...HELD, ok: false, value: 0.8 };
const WARNS = { metric: "http_req_waiting", expression: "med<1", ok: false, value: 2, level: "warn" };
const OUTAGE = { atSeconds: 4.2, seconds: 14.9, total: true };
const SILENT = { kind: "no_answer", side: "target", outage: true, ...OUTAGE };
const KILLED = { kind: "agent_lost", side: "generator", atSeconds: 8, seconds: 2, names: ["b"], missedIterations: 19 };
const FIRST_BYTES = { verdict: "strained", readDelay: { requests: 50, med: 9, max: 20, sparesDurations: true } };
const counts = (lost) => ({ scheduled: 500, started: 500 - lost, completed: 500 - lost, dropped: {}, lost });
const requests = (failed) => ({ total: 500, failed, unanswered: 0, rate: 50, bytesSent: 1, bytesReceived: 1 });
const NO_REQUESTS = { total: 0, failed: 0, unanswered: 0, rate: 0, bytesSent: 0, bytesReceived: 0 };
const refusalsBy = (length, target) => Array.from({ length }, (_, i) => ({ agent: `loadswarm-vtdw${i}`, target }));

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
    healthy({ thresholds: [{ ...HELD, default: true }], requests: requests(4) }),
    0,
    "PASSED: the default thresholds held; 4 of 500 requests failed",
  ],
  [
    healthy({ thresholds: [{ ...FAILING, default: true }], requests: requests(400) }),
    99,
    "FAILED: default threshold http_req_failed rate<0.01 crossed (80.00%), mostly by search; 400 of 500 requests failed",
  ],
  [
    healthy({ thresholds: [HELD, SLOW], requests: requests(4) }),
    99,
    "FAILED: threshold http_req_duration p(95)<200 crossed (9.9s)",
  ],
  [healthy({ thresholds: [WARNS, HELD, SLOW] }), 99, "FAILED: threshold http_req_duration p(95)<200 crossed (9.9s)"],
  [
    healthy({ thresholds: [FAILING, SLOW], requests: requests(400), errors: [{ kind: "timeout", count: 400 }] }),
    99,
    "FAILED: 2 thresholds crossed (http_req_failed, http_req_duration), mostly by search; the target did not answer 400 of 500 requests",
  ],
  [
    healthy({ thresholds: [SLOW], generator: { verdict: "bottleneck" } }),
    99,
    "FAILED: threshold http_req_duration p(95)<200 crossed (9.9s)",
  ],
  [
    healthy({ thresholds: [SLOW], generator: FIRST_BYTES }),
    99,
    "FAILED: threshold http_req_duration p(95)<200 crossed (9.9s)",
  ],
  [
    healthy({ thresholds: [{ ...SLOW, metric: "http_req_waiting", value: 210 }], generator: FIRST_BYTES }),
    99,
    "FAILED: threshold http_req_waiting p(95)<200 crossed (210ms); time to first byte may be inflated",
  ],
  [healthy({ generator: FIRST_BYTES }), 0, "PASSED: 2 thresholds held; time to first byte may be inflated"],
  [
    healthy({ iterations: counts(19), agents: { planned: 3, reported: 3, lost: 1, coverage: 1 }, timeline: [KILLED] }),
    111,
    "INCOMPLETE: 3.80% of the load was not sent; agent b was lost at 8s",
  ],
  [healthy({ requests: NO_REQUESTS }), 111, "INCOMPLETE: no request was sent"],
  [
    healthy({ requests: { ...NO_REQUESTS, total: 500, failed: 500 }, errors: [{ kind: "other", count: 500 }] }),
    111,
    "INCOMPLETE: 500 of 500 requests failed",
  ],
  [
    healthy({ thresholds: [HELD], unready: ["a", "b"].map((agent) => ({ agent, reason: "no files" })) }),
    0,
    "PASSED: 1 threshold held; the run left out 2 agents",
  ],
  [healthy({ unsentVariables: ["TOKEN"] }), 0, "PASSED: 2 thresholds held; TOKEN did not reach the test"],
  [
    healthy({ refusals: refusalsBy(3, "http://web.monitoring.svc.cluster.local:8080") }),
    111,
    "INCOMPLETE: 3 agents refused the target http://web.monitoring.svc.cluster.local:8080",
  ],
  [saturatedFor(5), 0, "PASSED: 2 thresholds held; the generator was overloaded"],
  [saturatedFor(6), 111, "INCOMPLETE: the generator was overloaded, so its VUs sent less than they should"],
  [
    healthy({
      heldBack: [{ kind: "rate", limit: 20, agent: "a", vuSeconds: 1, missedIterations: 1e12, iterations: 0 }],
    }),
    111,
    "INCOMPLETE: --allow-rate 20 held back 99.99% of the load",
  ],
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
    // A page has the same headline, and gives each whole reason once.
    const [, banner] = /<main>\n<div class="verdict \w+">(.*?)<dl class="facts">/s.exec(summaryPage(summary));
    const said = banner.replace("</p>", "\n").replace(/<.*?>/g, "").replaceAll("&lt;", "<").trim();
    assert.equal(said.split("\n")[0], line);
    for (const reason of verdictOf(summary).reasons) assert.equal(said.split(reason).length, 2, reason);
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

test("a condition that a command has judged stays in the verdict when the summary is shown again", () => {
  const judged = withOutcome(healthy(), { unmet: [{ text: "ensure failed", exitCode: 21 }] });
  const again = readSummary(JSON.stringify(judged), "a.json");
  assert.deepEqual([summaryText(again).split("\n")[0], exitCode(again)], ["FAILED: ensure failed", 21]);
});

test("an outcome that has only sentences keeps its result, its code and its reasons", () => {
  for (const [change, outcome, line] of [
    [{ requests: requests(3) }, { result: "failed", exitCode: 1, reasons: ["a", "b"] }, /^FAILED: a; b\n/],
    [{}, { result: "failed", exitCode: 3, reasons: [] }, /^FAILED: the test set the exit code 3\n/],
    [{ requests: NO_REQUESTS }, { result: "passed", exitCode: 0, reasons: [] }, /^PASSED: 2 thresholds held\n/],
    [{ thresholds: [SLOW] }, { result: "passed", exitCode: 0, reasons: [] }, /^PASSED/],
    [{ requests: NO_REQUESTS }, { result: "incomplete", exitCode: 0, reasons: ["x"] }, /^INCOMPLETE: no request was/],
  ]) {
    const read = upgraded(healthy({ ...change, outcome }));
    assert.match(summaryText(read), line);
    assert.partialDeepStrictEqual(read.outcome, outcome);
  }
});

test("a run without a request has not passed, also if its stop was planned", () => {
  const idle = healthy({ requests: NO_REQUESTS });
  const stopped = withOutcome({ ...idle, state: "stopped" }, { isStopPlanned: true });
  assert.match(summaryText(stopped), /^INCOMPLETE: no request was sent\n/);
  assert.equal(verdictOf({ ...idle, requests: { ...NO_REQUESTS, bytesReceived: 9 } }).word, "PASSED");
});

test("the headline is one line that is never cut off, whatever the length of the names", () => {
  for (const part of ["x", "a b ", "界", "\u001b"]) {
    for (const length of [1, 12, 30, 45, 70, 5000]) {
      const name = part.repeat(length);
      const failures = [{ name, status: 0, kind: "data_exhausted", reason: "", count: 1 }];
      const zone = { agents: 1, requests: { total: 1, failed: 0 }, metrics: {}, withoutAgents: true };
      for (const [change, reason] of [
        [{ refusals: [{ agent: name, target: name }] }, /(1 agent|agent .*) refused the target ./],
        [{ refusals: refusalsBy(10, name) }, /at least 10 agents refused the target ./],
        [{ iterations: counts(1), zones: { [name]: zone } }, /the zone .* lost all its agents/],
        [{ failures, failedIterations: { exception: 0, failed: 0, dataExhausted: 1 } }, /unique rows of .* ran out/],
        [
          { state: "aborted", abort: { cause: "setup", reason: `no login for ${name}` } },
          /^(FAILED: )?setup failed(: no login for .*; no load was sent)?$/s,
        ],
        [{ thresholds: [{ ...SLOW, metric: `m{zone:${name}}` }] }, /threshold.* crossed|<200 crossed/],
        [{ unsentVariables: [name] }, /did not reach the test/],
      ]) {
        const summary = healthy(change);
        const { word, headline } = verdictOf(summary);
        const line = summaryText(summary).trimEnd().split("\n").at(-1);
        assert.match(line, reason);
        assert.match(headline, reason);
        assert.equal(line, printable(`${word}: ${headline}`).trimEnd());
        assert.ok(markdown(summary).split("\n")[0].includes(printable(headline)));
        assert.ok(!line.endsWith("…") && widthOf(line) <= 500, line);
        if (widthOf(printable(name)) <= 80) assert.doesNotMatch(line, /…/);
      }
    }
  }
});

test("agents that replaced others are not counted as if all had run at once", () => {
  const changes = [{}, { joined: 5 }, { left: 5 }, ...Array(6).fill({ joined: 1, left: 1 })];
  const series = changes.map((change, t) => ({ ...healthy().series[0], t, ...change }));
  const summary = healthy({ series, agents: { planned: 14, reported: 14, lost: 0, coverage: 1 } });
  assert.match(summaryText(summary), /on up to 8 agents at once, 14 in all/);
  for (const report of [summaryText(summary, { mode: "full" }), markdown(summary), summaryPage(summary)])
    assert.match(report, /14( reported)? \(up to 8 at once\)/);
  assert.match(summaryText(healthy()), /, on 3 agents\n/);
});

test("a share of failures is the same figure in every place of every report", () => {
  for (const [failed, total, shown] of [
    [214, 4490, "4.76%"],
    [4, 89_776, "0.0044%"],
    [1, 10_000, "0.010%"],
    [999_999, 1_000_000, "99.99%"],
    [476_999, 10_000_000, "4.76%"],
  ]) {
    const rate = Number((failed / total).toFixed(6));
    const step = { ...healthy().steps.search, requests: total, failed };
    const summary = healthy({
      requests: { ...requests(failed), total },
      steps: { a: step, b: step },
      checks: {},
      metrics: { "http_req_failed{name:a}": { type: "rate", rate, passes: failed, fails: total - failed } },
      thresholds: [{ ...FAILING, value: failed / total }],
    });
    const page = summaryPage(summary).replace(/<style>.*?<\/style>|<.*?>/gs, " ");
    const texts = ["compact", "full"].map((mode) => summaryText(summary, { mode }));
    for (const report of [...texts, markdown(summary), page, junit(summary)])
      assert.deepEqual([...new Set(report.match(/[\d.]+%/g))], [shown]);
  }
});

test("a run that has not tested its target has not passed", () => {
  const strained = saturatedFor(1);
  for (const point of strained.series.slice(1, 6)) point.generator = "strained";
  const unreached = ["timeout", "refused", "reset", "dns", "tls"].map((kind) => ({ kind, count: 100 }));
  for (const [name, change, result] of [
    ["no request got a response", { requests: requests(500), errors: unreached }, "incomplete"],
    ["every request was interrupted", { requests: { ...NO_REQUESTS, unanswered: 5, bytesSent: 1 } }, "incomplete"],
    ["a stream stayed open", { requests: { ...NO_REQUESTS, unanswered: 5, bytesReceived: 1 } }, "passed"],
    ["every iteration threw", { failedIterations: { exception: 500, failed: 0 } }, "failed"],
    ["one iteration in a hundred threw", { failedIterations: { exception: 5, failed: 0 } }, "passed"],
    ["overloaded VUs were mostly strained", strained, "incomplete"],
    ["an overloaded generator met its arrival rate", { ...saturatedFor(10), vuTime: undefined }, "passed"],
    ["the end is unknown", { state: "running", partial: true }, "incomplete"],
  ])
    assert.equal(withOutcome(healthy(change)).outcome.result, result, name);
});

test("a crossed threshold hides neither missing load nor the generator's own delay", () => {
  const generator = { verdict: "strained", readDelay: { requests: 50, med: 9, max: 20 } };
  const { reasons } = verdictOf(healthy({ thresholds: [{ ...SLOW, value: 210 }], iterations: counts(50), generator }));
  assert.match(reasons.join("\n"), /crossed.*50 of 500 iterations.*inflated the timings/s);
});

test("load that full agents dropped while the target hung is put down to the target, and no more agents are advised", () => {
  const full = {
    iterations: { scheduled: 1000, started: 500, completed: 500, dropped: { no_connection: 500 }, lost: 0 },
    failures: [{ name: "/", status: 0, kind: "generator", reason: "EMFILE: too many open files", count: 1 }],
    timeline: [],
  };
  const silent = healthy({ ...full, timeline: [{ ...SILENT, missedIterations: 500 }] });
  const { headline, reasons } = verdictOf(silent);
  assert.equal(headline, "50.00% of the load was not sent; the target did not answer for 15s, starting at 4s");
  assert.match(reasons[0], /requests that were waiting for the target pushed them to that limit$/);
  assert.doesNotMatch(summaryText(silent), /add\s+agents/);
  assert.equal(verdictOf(healthy(full)).headline, "agents were at a limit, so 50.00% of the load was not sent");
  assert.match(summaryText(healthy(full)), /add\s+agents/);
});

test("the first line has what decided the run and then its most serious periods, which change no exit code", () => {
  const down = healthy({
    timeline: [{ ...SILENT, atSeconds: 0, seconds: 3 }, SILENT, { ...SILENT, atSeconds: 30, seconds: 5 }],
  });
  const periods =
    "the target did not answer for 15s, starting at 4s; the target did not answer for 5s, starting at 30s; 1 more period of trouble";
  assert.equal(exitCode(down), 0);
  assert.equal(verdictOf(down).headline, `2 thresholds held; ${periods}`);
  assert.equal(verdictOf(down).tone, "warn");
  const failing = { ...down, thresholds: [{ ...SLOW, metric: `m{name:${"/long".repeat(12)}}` }] };
  assert.equal(exitCode(failing), 99);
  assert.equal(
    verdictOf(failing).headline,
    `threshold m{name:${"/long".repeat(12)}} p(95)<200 crossed (9900); ${periods}`,
  );
  const ofTool = withOutcome(healthy({ timeline: [SILENT] }), { unmet: [{ text: "Locust's reason", exitCode: 1 }] });
  assert.deepEqual(ofTool.outcome.reasons, ["Locust's reason", "the target did not answer for 15s, starting at 4s"]);
  assert.equal(verdictOf(ofTool).headline, ofTool.outcome.reasons.join("; "));
});

test("the charts shade an outage as the target's, and its endpoint stays text", () => {
  const outages = [{ atSeconds: 0, seconds: 10, endpoints: ["<b>\x1b[2J"] }];
  const summary = upgraded(healthy({ ...saturatedFor(8), outages }));
  const page = summaryPage(summary);
  assert.match(page, /<rect class="band purple"/);
  assert.doesNotMatch(page, /class="band amber"|<b>/);
  assert.match(summaryPage(upgraded(healthy(saturatedFor(8)))), /class="band amber"/);
  assert.ok(!summaryText(summary).includes("\x1b[2J"));
});

test("a threshold without data has not held in any report, and the run is incomplete", () => {
  const summary = healthy({ thresholds: [{ ...SLOW, ok: true, value: null, noData: true }] });
  assert.equal(exitCode(summary), 111);
  assert.equal(verdictOf(summary).headline, "the threshold on http_req_duration had no data");
  assert.equal(verdictOf(summary).tone, "warn");
  assert.match(summaryText(summary), /\? .*'p\(95\)<200'/);
  assert.match(markdown(summary), /❔.*http_req_duration/);
  assert.match(junit(summary), /<skipped message="the threshold had no data"/);
  assert.match(junit(summary), /name="the thresholds saw the run"><failure/);
  assert.doesNotMatch(summaryPage(summary), /badge good">passed/);
  assert.match(summaryPage(summary), /0 of 1/);
});

test("in a stored summary without an outcome, a threshold on failures excuses only the requests that it judges", () => {
  const result = (failed, unjudged) => {
    const change = { requests: requests(failed), errors: [{ kind: "refused", count: 450 }], checks: {} };
    return upgraded(healthy({ ...change, ...(unjudged && { unjudged }) })).outcome.result;
  };
  assert.equal(result(450, { failed: 450, withoutResponse: 450 }), "incomplete");
  assert.equal(result(450, { failed: 50, withoutResponse: 50 }), "passed");
  assert.equal(result(500, { failed: 50, withoutResponse: 0 }), "incomplete");
  assert.equal(result(500, { failed: 0, withoutResponse: 0 }), "passed");
  assert.equal(result(450), "passed", "a summary before 0.9 does not say what its thresholds selected");
});

test("the share of a script's failed handshakes is a number, although they are no requests", () => {
  for (const kind of ["generator", "blocked"]) {
    const summary = healthy({ requests: NO_REQUESTS, errors: [{ kind, count: 30 }] });
    const metrics = { ws_sessions: { type: "counter", count: 40, rate: 4 } };
    assert.match(summaryText({ ...summary, metrics }), /30 of 40 requests \(75.00%\)/);
    assert.doesNotMatch(summaryText(summary), /Infinity|NaN/);
  }
});

test("a stored summary without an outcome gets the one that 0.10 gave it, with the exit code 0", () => {
  const refused = (count) => ({ requests: requests(count), errors: [{ kind: "refused", count }] });
  const waiting = { requests: { ...requests(0), total: 1, unanswered: 18_999 } };
  const [scenario] = Object.values(healthy().scenarios);
  const throwing = (exceptions) => ({
    failedIterations: { exception: exceptions },
    scenarios: { a: scenario, buy: { ...scenario, iterations: { ...scenario.iterations, completed: 20 }, exceptions } },
  });
  const expected = { thresholds: [{ metric: "http_req_failed", expression: "rate<=1", ok: true, value: 1 }] };
  for (const [change, start] of [
    [refused(499), "INCOMPLETE: 499 of 500 requests got no answer"],
    [refused(250), "PASSED"],
    [{ ...refused(499), ...expected }, "PASSED"],
    [waiting, "INCOMPLETE: 18999 of 19000 requests got no answer"],
    [{ ...waiting, ...expected }, "INCOMPLETE: 18999 of 19000"],
    [{ requests: requests(500), checks: {} }, "INCOMPLETE: 500 of 500 requests failed"],
    [{ requests: requests(500), checks: { "is 404": { passes: 500, fails: 0 } } }, "PASSED"],
    [throwing(20), "INCOMPLETE: every iteration of the scenario buy ended with an exception"],
    [throwing(19), "PASSED"],
    [{ throwingFlows: ["Buyer"] }, "INCOMPLETE: every iteration of Buyer ended with an exception"],
  ]) {
    const summary = upgraded(healthy({ thresholds: [], ...change }));
    const { word, headline } = verdictOf(summary);
    assert.deepEqual([`${word}: ${headline}`.slice(0, start.length), summary.outcome.exitCode], [start, 0]);
  }
});

test("a test that ends within its warm-up exits with 111, whatever its thresholds say", () => {
  const warmUp = { seconds: 10, requests: 500, failed: 0, iterations: 500 };
  const outcomeOf = (change) => withOutcome(healthy({ warmUp, ...change })).outcome;
  for (const change of [{ durationSeconds: 9 }, { requests: NO_REQUESTS, thresholds: [SLOW] }]) {
    const { result, exitCode, reasons } = outcomeOf(change);
    assert.deepEqual([result, exitCode, reasons.length], ["incomplete", 111, 1]);
    assert.match(reasons[0], /^the test ended within its warm-up of 10s/);
  }
  assert.equal(outcomeOf({}).result, "passed");
  const sending = { ws_msgs_sent: { type: "counter", count: 5, rate: 1 } };
  assert.equal(outcomeOf({ requests: { ...NO_REQUESTS, bytesReceived: 1 }, metrics: sending }).result, "passed");
  assert.equal(outcomeOf({ durationSeconds: 9, state: "stopped" }).exitCode, 105);
});
