// Tests the series with which Grafana shows a run's summary, and which of two reports replaces the other.
// Kind: simulated, because the times are given.

import assert from "node:assert/strict";
import { it } from "node:test";
import {
  loadRatioOf,
  reportReadings,
  revisionOf,
  waitingReadings,
} from "../../../node/agent/metrics/report-readings.ts";
import { REPORT_METERS as M } from "../../../node/metrics/catalogue/report-meters.ts";
import { fullSummary } from "../../summary/summaries.ts";

const iso = (seconds) => new Date(1000 * seconds).toISOString();
const at = (seconds, noQuorumSinceMs = null) => ({ nowMs: 1000 * seconds, pushMs: 5000, noQuorumSinceMs });
const RECORD = { spec: { id: "r", plan: { name: "shop" }, publishedAtMs: 90_000 }, control: {} };
const ENDED = fullSummary({ startedAt: iso(100), endedAt: iso(250), thresholds: [] });
const LIVE = { ...ENDED, state: "running", endedAt: null };
const FAILURES = { metric: "iterations", expression: "count<5", ok: false, value: 12 };

/** Returns the labels after the run's id and start, and then the value, of each series of a meter. */
const rowsIn = (readings, meter) =>
  readings.filter((one) => one.meter === meter).map(({ labels, value }) => [...labels.slice(2), value]);
const rowsOf = (summary, meter) => rowsIn(reportReadings(RECORD, summary, at(260)), meter);

it("of two reports, the one that knows more has the higher revision", () => {
  const withResults = (total, reported, more) => ({ ...ENDED, requests: { total }, agents: { reported }, ...more });
  const rising = [
    ["a report before the quorum was lost", LIVE, at(200)],
    ["one long after that", LIVE, at(260, 200_000)],
    ["one of a majority", LIVE, at(201)],
    ["a final one whose clock is behind", withResults(0, 0), at(200)],
    ["a later one", withResults(0, 0), at(251)],
    ["a much later one", withResults(0, 0), at(1e6)],
    ["one with a further agent", withResults(0, 1), at(200)],
    ["one with a further request", withResults(1, 1), at(250)],
    ["one with very many requests", withResults(1e12, 1), at(1e6)],
    ["one that a command has judged", withResults(0, 0, { outcome: { byCommand: true } }), at(250)],
  ];
  let last = 0;
  for (const [name, summary, moment] of rising) {
    assert.ok(revisionOf(summary, moment) > last, name);
    last = revisionOf(summary, moment);
  }
  assert.equal(revisionOf(LIVE, at(200.5)), 200.5);
});

for (const [name, summary, expected] of [
  ["a final report spans all pushes of the run", ENDED, { from: 95, to: 265, start: 100 }],
  ["a live report lasts for 30 s and three pushes", LIVE, { from: 95, to: 305, start: 100 }],
  ["a run that has not started counts from when it was published", { ...LIVE, startedAt: null }, { from: 90, to: 305 }],
])
  it(name, () => assert.deepEqual(Object.fromEntries(rowsOf(summary, M.time)), expected));

for (const [waiting, noQuorumSinceMs, state] of [
  [{}, null, "scheduled"],
  [{}, 95_000, "no quorum"],
])
  it(`a waiting run is reported as "${state}"`, () => {
    const readings = waitingReadings(RECORD, waiting, at(95, noQuorumSinceMs));
    assert.deepEqual(rowsIn(readings, M.info)[0].slice(0, 4), ["shop", "", "", state]);
    assert.deepEqual(Object.fromEntries(rowsIn(readings, M.time)), { from: 90, to: 140 });
  });

it("a report has the summary's figures, with times in seconds", () => {
  const summary = { ...LIVE, requests: { total: 100, failed: 12 }, iterations: { scheduled: 10, started: 9 } };
  const figures = [M.requests, M.pushInterval, M.load, M.lostAgents].flatMap((meter) => rowsOf(summary, meter));
  assert.deepEqual(figures, [["ok", 88], ["fail", 12], [5], [0.9], [1]]);
  const { med, "p(95)": p95, "p(99)": p99 } = ENDED.metrics.http_req_duration;
  assert.deepEqual(rowsOf(ENDED, M.duration), [
    ["0.5", med / 1000],
    ["0.95", p95 / 1000],
    ["0.99", p99 / 1000],
  ]);
});

it("without a quorum, the load and the lost agents are unknown", () => {
  assert.deepEqual(
    [M.load, M.lostAgents].flatMap((meter) => rowsOf({ ...LIVE, noQuorum: true }, meter)),
    [[NaN], [NaN]],
  );
});

for (const [name, scheduled, started, vuTime, expected] of [
  ["is whole while nothing was due", 0, 0, { plannedSeconds: 0, lostSeconds: 0 }, 1],
  ["follows the iterations if more of those are missing", 10, 5, { plannedSeconds: 100, lostSeconds: 25 }, 0.5],
  ["follows the VUs' time if more of that is missing", 10, 9, { plannedSeconds: 100, lostSeconds: 25 }, 0.75],
])
  it(`the load ${name}`, () => assert.equal(loadRatioOf({ iterations: { scheduled, started }, vuTime }), expected));

for (const [summary, threshold, value, result] of [
  [ENDED, {}, "12", "crossed"],
  [ENDED, { level: "warn" }, "12", "warning"],
  [ENDED, { ok: true, value: 123 }, "123", "held"],
  [LIVE, { ok: true, value: 123 }, "about 120", "held so far"],
  [LIVE, {}, "12", "crossed so far"],
  [LIVE, { ok: true, value: null }, "no data", "no data so far"],
])
  it(`a threshold is shown as ${value}, ${result}`, () => {
    const [row] = rowsOf({ ...summary, thresholds: [{ ...FAILURES, ...threshold }] }, M.threshold);
    assert.deepEqual(row.slice(1, 3), [value, result]);
  });

it("a report has 100 thresholds, the crossed ones first", () => {
  const thresholds = [...new Array(100).fill({ ...FAILURES, ok: true }), FAILURES];
  const rows = rowsOf({ ...ENDED, thresholds }, M.threshold);
  assert.deepEqual([rows.length, rows[0][2]], [100, "crossed"]);
});

const period = (atSeconds, seconds, more) => ({
  kind: "errors",
  side: "target",
  detail: "503",
  atSeconds,
  seconds,
  ...more,
});

it("a live headline names the current period and each crossed metric once, and no verdict", () => {
  const thresholds = [FAILURES, FAILURES, { ...FAILURES, metric: "checks", level: "warn" }];
  const [row] = rowsOf({ ...LIVE, thresholds, timeline: [period(5, 2, { ongoing: true })] }, M.info);
  assert.deepEqual(row.slice(3, 8), ["running", "", "", "now: 503; iterations is crossed so far", "strained"]);
});

it("the warm-up is marked before the periods, each from its start to its end", () => {
  const summary = { ...LIVE, warmUp: { seconds: 10 }, timeline: [period(20, 5)] };
  assert.deepEqual(
    rowsOf(summary, M.period).map(([number, side]) => `${number} ${side}`),
    ["1 test", "2 target"],
  );
  assert.equal(rowsOf(summary, M.period)[1][2], "503");
  assert.deepEqual(
    rowsOf(summary, M.periodTime).map((row) => row.join(" ")),
    ["1 start 100", "1 end 110", "2 start 120", "2 end 125"],
  );
});

it("the 20 most serious periods are marked, in the order of time", () => {
  const timeline = Array.from({ length: 21 }, (_, i) => period(i, i + 1));
  const starts = rowsOf({ ...LIVE, timeline }, M.periodTime).filter(([, edge]) => edge === "start");
  assert.deepEqual([starts.length, starts[0][2], starts[19][2]], [20, 101, 120]);
});

it("a label is cut after 600 characters", () => {
  assert.equal(rowsOf({ ...LIVE, label: "a".repeat(601) }, M.info)[0][1], `${"a".repeat(600)}…`);
});
