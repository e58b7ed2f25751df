// Tests the ledger of VU time while reports are under way, and with reports that carry no VU time.

import assert from "node:assert/strict";
import { it } from "node:test";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { FOREVER_MS } from "../../../node/plan/syntax/forever.ts";
import { member, membersOf, NOW, plan, point, runOf, scenarioTotals, snapshot, totals } from "../support.ts";

const BASE = plan(1, 5);
const executor = { kind: "constant-vus", vus: 10, durationMs: 5000 };
const RUN = runOf({ ...BASE, scenarios: [{ ...BASE.scenarios[0], executor }] }, NOW);

/** Returns the report of an agent that owns five VUs and ran `running[i]` of them in second i. */
function report(of: string, running: number[], { done = true } = {}) {
  const points = running.map((vus, i) => ({
    ...point(i, vus),
    vuMs: 1000 * vus,
    missedVuMs: 1000 * (5 - vus),
  }));
  const started = running.reduce((sum, vus) => sum + vus, 0);
  const scenario = scenarioTotals({ scheduled: started, started });
  return snapshot(of, 1, { done, points, totals: totals({ scenarios: [scenario] }) });
}

function lostVus(snapshots, atMs = 60_000) {
  const { series, vuTime } = summarise(RUN, membersOf(member("a"), member("b")), snapshots, NOW + atMs);
  const lost = series.map(({ lostVUs = 0 }) => lostVUs);
  assert.equal(
    vuTime.lostSeconds,
    lost.reduce((sum, vus) => sum + vus, 0),
  );
  return lost;
}

it("the VUs of an agent are lost after its last report, and so are all VUs in a second without any report", () => {
  assert.deepEqual(lostVus([report("a", [5, 5, 5, 0]), report("b", [5, 5], { done: false })]), [0, 0, 5, 10, 10]);
});

it("a running run shows a loss only for the seconds whose reports must have arrived", () => {
  const reports = [report("a", [5, 5, 5, 5], { done: false }), report("b", [5], { done: false })];
  assert.deepEqual(lostVus(reports, 4500), [0, 5, 0, 0]);
});

it("counts the VUs of a lost agent as lost although only the agents know how many were planned", () => {
  const live = { ...BASE, hasLiveVus: true, scenarios: [{ ...BASE.scenarios[0], executor }] };
  const members = membersOf(member("a"), member("b", { state: "lost", untilMs: NOW + 3000 }));
  const lostWith = (running) => {
    const survivor = report("a", running);
    const reports = [
      { ...survivor, points: survivor.points.map((each) => ({ ...each, missedVuMs: 0 })) },
      { ...report("b", [5, 5], { done: false }), atMs: NOW + 2100 },
    ];
    return summarise(runOf(live, NOW), members, reports, NOW + 60_000).series.map(({ lostVUs = 0 }) => lostVUs);
  };
  assert.deepEqual(lostWith([5, 5, 5, 10, 10]), [0, 0, 5, 0, 0]);
  assert.deepEqual(lostWith([5, 5, 5, 5, 10]), [0, 0, 5, 5, 0], "the takeover is late");
  assert.deepEqual(lostWith([5, 5, 3, 6, 2]), [0, 0, 3, 0, 0], "the planned VUs fall");
  assert.deepEqual(lostWith([5, 5, 5, 12, 20]), [0, 0, 5, 0, 0], "the planned VUs rise");
});

it("a surplus in one second does not hide a loss in another", () => {
  assert.deepEqual(lostVus([report("a", [5, 10, 5, 5, 5]), report("b", [5, 5, 0, 5, 5])]), [0, 0, 5, 0, 0]);
});

it("a plan without VU executors has no VU time, and a run that was never scaled has an empty list of changes", () => {
  const summary = summarise(runOf(BASE, NOW), membersOf(), [], NOW + 60_000);
  assert.deepEqual(["vuTime" in summary, summary.changes], [false, []]);
});

it("a run without an end keeps 900 points after a year, loses nothing, and is finished by its stop", () => {
  const yearMs = 365 * 86_400_000;
  const endless = { kind: "constant-vus", vus: 10, durationMs: FOREVER_MS };
  const run = runOf({ ...BASE, scenarios: [{ ...BASE.scenarios[0], executor: endless }] }, NOW);
  const control = { ...run.control, stopAtMs: NOW + yearMs, stopReason: "stopped" };
  const points = Array.from({ length: 901 }, (_, i) => ({
    ...point(i, 1),
    vuMs: 10 * (i < 900 ? 10_000 : yearMs - 9e6),
  }));
  const reports = [snapshot("a", 1, { done: true, points })];
  const stopped = { ...run, spec: { ...run.spec, notAfterMs: NOW + FOREVER_MS }, control };
  const { series, vuTime, state } = summarise(stopped, membersOf(member("a")), reports, NOW + yearMs + 3_600_000);
  assert.deepEqual([series.length, vuTime, state], [900, { plannedSeconds: yearMs / 100, lostSeconds: 0 }, "finished"]);
});

it("each point has the VUs that ran and that were planned, and the members that came and went", () => {
  const members = membersOf(
    member("a"),
    member("b", { state: "lost", untilMs: NOW + 2500 }),
    member("c", { state: "left", fromMs: NOW + 1000, untilMs: NOW + 4000 }),
    member("after-the-end", { fromMs: NOW + 5000 }),
  );
  const reports = [report("a", [5, 5, 5, 5, 5]), report("b", [5, 5], { done: false })];
  const { series } = summarise(RUN, members, reports, NOW + 60_000);
  assert.deepEqual(
    series.map(({ vus, plannedVUs, joined = 0, lost = 0, left = 0 }) => [vus, plannedVUs, joined, lost, left]),
    [
      [10, 10, 0, 0, 0],
      [10, 10, 1, 0, 0],
      [5, 10, 0, 1, 0],
      [5, 10, 0, 0, 0],
      [5, 10, 0, 0, 1],
    ],
  );
});

it("the planned VU time follows every scenario, a change of the load, and a stop within a second", () => {
  const [first] = RUN.spec.plan.scenarios;
  const scenarios = [first, { ...first, name: "late", startTimeMs: 2000 }, { ...BASE.scenarios[0], name: "rate" }];
  for (const [run, control, seconds] of [
    [runOf({ ...BASE, scenarios }, NOW), {}, 100],
    [RUN, { scaling: { factors: [{ fromMs: 3000, factor: 2 }] } }, 70],
    [RUN, { stopAtMs: NOW + 2500, stopReason: "stopped" }, 25],
  ]) {
    const { vuTime } = summarise({ ...run, control: { ...run.control, ...control } }, membersOf(), [], NOW + 60_000);
    assert.deepEqual(vuTime, { plannedSeconds: seconds, lostSeconds: seconds });
  }
});

it("if only the agents know the planned VUs, those that they missed are lost, as are those that nobody took over", () => {
  const run = runOf({ ...RUN.spec.plan, hasLiveVus: true }, NOW);
  const vuTimeOf = (members, ...reports) => summarise(run, membersOf(...members), reports, NOW + 60_000).vuTime;
  assert.deepEqual(vuTimeOf([member("a")], report("a", [5, 3, 5, 5, 4])), { plannedSeconds: 25, lostSeconds: 3 });
  // The last report of the lost agent lacks a part of the second before it.
  const last = { ...report("b", [5, 5, 3], { done: false }), atMs: NOW + 3100 };
  last.points[2].missedVuMs = 0;
  const members = [member("a"), member("b", { state: "lost", untilMs: NOW + 4500 })];
  assert.deepEqual(vuTimeOf(members, report("a", [5, 5, 5, 5, 5]), last), { plannedSeconds: 50, lostSeconds: 12 });
});
