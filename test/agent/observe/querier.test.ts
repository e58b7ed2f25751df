// Tests in virtual time what a threshold on a query sees of a run, from the store's answers to the exit code.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Querier } from "../../../node/agent/observe/querier.ts";
import { endAtMs } from "../../../node/core/runs/run-record.ts";
import { withOutcome } from "../../../node/summary/judging/judge.ts";
import { series, Solo } from "../../core/phases/solo.ts";
import { plan, sketch, threshold } from "../../core/support.ts";

const SECONDS = 60;
const DOWN = "could not reach Prometheus";
const ONE = sketch(1);
const COUNTS = { count: 1, unanswered: 0, bytesSent: 1, bytesReceived: 1, duration: ONE, latency: ONE, waiting: ONE };
const SERVED = [
  series("http_reqs", { name: "hit", status: "200", expected_response: "true" }, { type: "requests", ...COUNTS }),
];

/**
 * The store scrapes every `scrapeS`, one second after each multiple, and has a sample `lagS` later. `valueAt` gives the sample
 * of a time, and `fault` may replace the answer for a time. All times are seconds of the run.
 */
async function observed({ valueAt = () => 0, fault = () => null, scrapeS = 5, lagS = 0, limit = {}, ...more }) {
  const { query = "max(restarts)", timesOf = (sampleS) => [sampleS, sampleS], stopAtS = Infinity } = more;
  const queries = { a: query };
  const thresholds = limit === null ? [] : [threshold("max<1", "target_a", { isQueried: true, ...limit })];
  const observe = { prometheus: { url: "http://127.0.0.1:1", queries }, intervalMs: 1000 };
  const solo = new Solo(plan(1, SECONDS, { observe, thresholds }));
  const run = () => solo.machine.runs.get(solo.run);
  const { startAtMs } = run().control;
  const secondsAt = (atMs) => (atMs - startAtMs) / 1000;
  let isDone = false;
  const pass = (ms) => {
    solo.wait(ms);
    solo.input({ kind: "wake" });
    if (secondsAt(solo.nowMs) >= stopAtS) solo.input({ kind: "stop", token: 3 });
    if (isDone) return;
    isDone = solo.nowMs >= endAtMs(run());
    const started = Math.min(SECONDS, Math.ceil(secondsAt(Math.min(solo.nowMs, endAtMs(run())))));
    solo.report({ done: isDone, started, series: SERVED });
  };
  const answerTo = (name, atS) => {
    const nowS = secondsAt(solo.nowMs);
    const sampleS = 1 + scrapeS * Math.floor((Math.min(atS, nowS - lagS) - 1) / scrapeS);
    const [oldest, newest] = timesOf(sampleS).map((timeS) => startAtMs / 1000 + timeS);
    return fault(atS, nowS) ?? { a: valueAt(sampleS), oldest, newest }[name];
  };
  pass(startAtMs - solo.nowMs);
  await new Querier({
    queries,
    judged: limit === null ? [] : ["a"],
    intervalMs: 1000,
    startAtMs,
    endAtMs: () => endAtMs(run()),
    nowMs: () => solo.nowMs,
    isObserver: () => solo.machine.isObserver(solo.run),
    sleep: async (ms) => pass(ms),
    ask: async (asked, atMs) => Object.keys(asked).map((name) => [name, answerTo(name, secondsAt(atMs))]),
    observed(observation) {
      if (observation.role === "last") assert.equal(solo.summary().phase, "queries");
      solo.input({ kind: "observed", ...observation });
    },
  }).run(0);
  return { summary: withOutcome(solo.summary()), endS: secondsAt(solo.nowMs) };
}

const from =
  (fromS, value, before = 0) =>
  (atS) =>
    atS >= fromS ? value : before;
const absent = (fromS, toS) => (atS) => (atS >= fromS && atS < toS ? "gives no series" : null);
const down = (fromS, toS) => (_, nowS) => (nowS >= fromS && nowS < toS ? DOWN : null);
const GUARD = { abortOnFail: true };

/** Each row has the exit code, and the second at which the run ends, give or take two. */
for (const [name, options, code, endS, headline = /./] of [
  ["a healthy run ends with the next scrape", {}, 0, 62],
  ["without a threshold nothing is awaited", { limit: null, scrapeS: 58 }, 0, 60],
  ["a query without series needs no scrape", { query: "time()", scrapeS: 58 }, 0, 60],
  ["a stopped run does not wait", { stopAtS: 30, scrapeS: 58 }, 105, 30],
  ["a stop ends the wait", { stopAtS: 70, scrapeS: 58 }, 111, 70],
  ["a restart in the last second", { valueAt: from(59.5, 1), scrapeS: 58 }, 99, 118],
  ["a peak that a store shows only after the end", { valueAt: (atS) => Number(atS === 51), lagS: 30 }, 99, 92],
  ["an idle target after the end is not judged", { valueAt: from(62, 1) }, 0, 62],
  ["a store without times of samples", { valueAt: from(70, 1), timesOf: () => [NaN, NaN] }, 99, 76],
  ["one series has ended long ago", { timesOf: (sampleS) => [10, sampleS] }, 0, 151],
  ["the store never gets the end", { timesOf: () => [55, 55] }, 111, 151, /lacks the end of the run/],
  ["the store is away for a third of the run", { fault: down(20, 40) }, 0, 62],
  ["a peak while the store is away", { fault: down(20, 40), valueAt: (atS) => Number(atS === 31) }, 99, 62],
  ["the store is away around the end", { fault: down(40, 70) }, 0, 71],
  ["the store stays away", { fault: down(59, Infinity) }, 111, 76, /lacks 1 of its 60 readings and the end/],
  ["a tenth of the readings has no series", { fault: absent(20, 26) }, 0, 62],
  ["more of them have none", { fault: absent(20, 27) }, 111, 62, /target_a lacks 7 of its 60 readings/],
  ["a blind threshold is crossed", { fault: absent(20, 40), valueAt: from(50, 1) }, 99, 62],
  ["infinity is a value", { valueAt: from(50, Infinity) }, 99, 62, /crossed \(\+Inf\)/],
  ["a ratio is NaN until its first value", { valueAt: from(30, 0, NaN), limit: GUARD }, 0, 62],
  ["it is NaN later", { valueAt: (atS) => (atS > 20 && atS < 40 ? NaN : 0) }, 111, 62],
  ["abortOnFail goes blind", { fault: absent(20, Infinity), limit: GUARD }, 111, 34, /no more readings/],
  ["abortOnFail outlasts a short gap", { fault: down(20, 30), limit: GUARD }, 0, 62],
  ["abortOnFail is crossed", { valueAt: from(20, 1), limit: GUARD }, 108, 23],
])
  it(`exit code ${code}: ${name}`, async () => {
    const { summary, endS: actualS } = await observed(options);
    const about = JSON.stringify([actualS, summary.state, summary.outcome, summary.thresholds]);
    assert.deepEqual([summary.outcome?.exitCode, Math.abs(actualS - endS) <= 2], [code, true], about);
    assert.match(summary.outcome.headline, headline);
  });

it("readings that succeed when they are repeated are no failures", async () => {
  const { failed, error } = (await observed({ fault: down(20, 40) })).summary.observed;
  assert.deepEqual([failed, error], [0, undefined]);
});
