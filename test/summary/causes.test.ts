// Tests that the verdict names a cause only if it is large enough for its effect, and calls the rest unexplained.

import assert from "node:assert/strict";
import { it } from "node:test";
import { histogramOf } from "../../node/core/aggregation/histograms.ts";
import { bucketOf } from "../../node/metrics/sketch.ts";
import { withOutcome } from "../../node/summary/judging/judge.ts";
import { inflatedTimings } from "../../node/summary/judging/own-delay.ts";
import { verdictOf } from "../../node/summary/judging/verdict.ts";
import { upgraded } from "../../node/summary/upgrade.ts";
import { fullSummary } from "./summaries.ts";

const period = (kind, missedIterations, more = {}) => ({
  kind,
  side: "generator",
  atSeconds: 20,
  seconds: 5,
  count: 3,
  share: 0.1,
  missedIterations,
  ...more,
});
const KILLED = period("agent_lost", 100);

function run(change) {
  const requests = { ...fullSummary().requests, total: 1000, failed: 0 };
  return fullSummary({ requests, errors: [], thresholds: [], generator: { verdict: "ok" }, timeline: [], ...change });
}

const missing = (lost, timeline, more = {}) =>
  run({ iterations: { scheduled: 1000, started: 1000 - lost, completed: 1, dropped: {}, lost }, timeline, ...more });

it("missing load belongs to the periods that account for it, and two causes are both named", () => {
  const reasonOf = (...args) => verdictOf(missing(...args)).reasons[0];
  assert.match(reasonOf(100, [KILLED]), /lost, because agents crashed [^,]*$/);
  assert.match(
    reasonOf(400, [KILLED, period("no_quorum", 300)]),
    /75% of them because agents had no quorum.*25% of them because agents crashed/,
  );
  assert.doesNotMatch(reasonOf(104, [KILLED, period("overloaded", 4)]), /CPU/);
  const hung = period("no_answer", 500, { side: "target", withoutVu: 500 });
  assert.doesNotMatch(reasonOf(100, [KILLED, hung]), /target/);
});

it("load that no period accounts for is unexplained", () => {
  const headlineOf = (...args) => verdictOf(missing(...args)).headline;
  assert.equal(headlineOf(500, []), "50.00% of the load was not sent, which is unexplained");
  assert.equal(
    headlineOf(500, [KILLED]),
    "50.00% of the load was not sent, and 80.00% of that is unexplained; 3 agents were lost at 20s",
  );
  assert.doesNotMatch(headlineOf(500, [KILLED], { timelineOmitted: 7 }), /unexplained/);
});

it("the likely cause of unexplained load is an agent that was left out, if there is one", () => {
  const reasonOf = (more) => verdictOf(missing(500, [], more)).reasons.join();
  assert.doesNotMatch(reasonOf({}), /left out/);
  const reason = reasonOf({ unready: [{ agent: "b", reason: "no files" }] });
  assert.match(reason, /may have been left out only after the start/);
});

it("names --late-limit only if most of the missing load was late", () => {
  const reasonOf = (late) =>
    verdictOf(run({ iterations: { scheduled: 1000, started: 900, dropped: { late }, lost: 100 - late } })).reasons[0];
  assert.match(reasonOf(60), /--late-limit/);
  assert.doesNotMatch(reasonOf(40), /--late-limit/);
});

it("a summary of 0.9 keeps its outcome and its cause of missing load", () => {
  const outcome = { result: "incomplete", exitCode: 111, reasons: ["100 were lost, because the agents had no quorum"] };
  const unreported = [{ agent: "b", afterSeconds: 7, maxSeconds: 3 }];
  const read = upgraded(missing(100, undefined, { outcome, unreported }));
  const { word, headline, reasons } = verdictOf(read);
  assert.deepEqual([word, reasons], ["INCOMPLETE", outcome.reasons]);
  assert.equal(headline, "10.00% of the load was not sent; agent b was lost at 7s");
});

it("a teardown that nobody began does not hide the loss of the quorum", () => {
  const verdictAfter = (attempts) =>
    verdictOf(missing(500, [period("no_quorum", 500, { total: true })], { teardown: { outcome: "failed", attempts } }));
  assert.deepEqual([verdictAfter(0).word, verdictAfter(1).word], ["INCOMPLETE", "FAILED"]);
  assert.match(verdictAfter(0).headline, /^50.00% of the load was not sent;.*without a quorum/);
});

it("the generator's delay explains a crossed threshold only if it is at least half of the excess", () => {
  const isBlamed = (expression, value, requests, ms) => {
    const addedDelay = { requests, "p(95)": ms, "p(99)": ms, max: ms };
    const readDelay = { requests, med: ms, max: ms };
    const thresholds = [{ metric: "http_req_duration", expression, ok: false, value }];
    const { outcome } = withOutcome(run({ thresholds, generator: { verdict: "strained", addedDelay, readDelay } }));
    return /generator/.test(outcome.reasons.join());
  };
  assert.equal(isBlamed("p(95)<200", 300, 100, 50), true);
  assert.equal(isBlamed("p(95)<200", 300, 100, 49), false);
  assert.equal(isBlamed("p(95)<200", 2000, 0, 0), false);
  assert.equal(isBlamed("med<200", 300, 100, 500), false, "a tenth of the requests cannot move the median");
  assert.equal(isBlamed("p(95)>200", 100, 100, 500), false);
});

it("the first line names the endpoint that is most to blame, unless all are alike", () => {
  const row = (ms, failed) => ({
    ...fullSummary().steps.search,
    requests: 500,
    failed,
    histogram: histogramOf({ index: [bucketOf(ms)], count: [500] }),
  });
  const headlineOf = (metric, expression, a, b) => {
    const steps = { "http://shop.test/a": a, "http://shop.test/b": b };
    return verdictOf(run({ steps, thresholds: [{ metric, expression, ok: false, value: 1 }] })).headline;
  };
  assert.match(headlineOf("http_req_duration", "p(95)<200", row(20, 0), row(2000, 0)), /, mostly by \/b$/);
  assert.match(headlineOf("http_req_failed", "rate<0.01", row(20, 90), row(2000, 3)), /, mostly by \/a$/);
  assert.doesNotMatch(headlineOf("http_req_duration", "p(95)<200", row(900, 0), row(2000, 0)), /mostly/);
  assert.doesNotMatch(headlineOf("http_req_duration{scenario:x}", "p(95)<200", row(20, 0), row(2000, 0)), /mostly/);
});

it("a run of only WebSockets is not said to have delayed some of 0 requests", () => {
  const generator = { verdict: "strained", readDelay: { requests: 17, med: 9, max: 20 } };
  const [text] = inflatedTimings(run({ requests: { total: 0 }, generator }));
  assert.match(text, /held up 17 responses/);
});
