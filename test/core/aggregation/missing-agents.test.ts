// Tests how long a summary waits for agents that have not finished, and what it says of those that never do.

import assert from "node:assert/strict";
import { it } from "node:test";
import { NOTHING_ADDED_UP } from "../../../node/core/aggregation/merge-reports.ts";
import { mayBeMoving } from "../../../node/core/aggregation/moving-work.ts";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { unreportedOf } from "../../../node/core/aggregation/unreported.ts";
import { emptyZoneSeries } from "../../../node/core/aggregation/zones.ts";
import { DRAIN_MS, LATE_DRAIN_MS, LATE_REPORT_MS } from "../../../node/core/limits.ts";
import { closedAtMs } from "../../../node/core/runs/run-record.ts";
import { member, membersOf, NOW, plan, runOf, scenarioTotals, snapshot, totals } from "../support.ts";

const RUN = runOf(plan(10, 10), NOW);
const END = NOW + 10_000;
const OVERDUE = closedAtMs(RUN) + LATE_REPORT_MS;
const DONE = snapshot("a", 1, { done: true });
const left = (untilMs) => [member("b", { state: "left", untilMs })];

for (const [name, others, nowMs, ageMs, living, isAwaited] of [
  ["a slow member that is alive", [member("b")], OVERDUE - 1, 9000, ["b"], true],
  ["a member whose report is overdue", [member("b")], OVERDUE, 0, ["b"], false],
  ["a leaver that still reports", left(END - DRAIN_MS), END, 2999, [], true],
  ["a leaver that has fallen silent", left(END - DRAIN_MS), END, 3000, [], false],
  ["a leaver that never finishes", left(END), END + LATE_DRAIN_MS, 0, [], false],
  ["an agent of a former swarm that still reports", [], END, 2999, [], true],
  ["an agent of a former swarm that has fallen silent", [], END, 3000, [], false],
]) {
  it(`${name} is ${isAwaited ? "awaited" : "lost"}`, () => {
    const reports = [DONE, snapshot("b", 1, { atMs: nowMs - ageMs })];
    const rest = { ...NOTHING_ADDED_UP, living: new Set(living) };
    const { state, agents } = summarise(RUN, membersOf(member("a"), ...others), reports, nowMs, rest);
    assert.equal(state, isAwaited ? "running" : "finished");
    if (!isAwaited) assert.equal(agents.lost, 1);
  });
}

it("an agent whose report came as part of a sum is awaited too", () => {
  const rest = { ...NOTHING_ADDED_UP, reported: new Set(["b"]) };
  assert.equal(summarise(RUN, membersOf(member("a")), [DONE], END, rest).state, "running");
  const living = { ...rest, living: rest.reported };
  assert.equal(summarise(RUN, membersOf(member("a"), member("b")), [DONE], OVERDUE - 1, living).state, "running");
});

it("an agent that is not ready is awaited only if it has had load", () => {
  const stateOf = (untilMs, ...reports) => {
    const run = { ...RUN, control: { ...RUN.control, absences: [{ member: "b", untilMs }] } };
    return summarise(run, membersOf(member("a"), member("b")), [DONE, ...reports], END).state;
  };
  assert.deepEqual(
    [stateOf(Infinity), stateOf(NOW), stateOf(Infinity, snapshot("b", 1))],
    ["finished", "running", "running"],
  );
});

it("missing fixed iterations are awaited for 3 s after the last report or leave, as they may be changing hands", () => {
  const scenario = { executor: { kind: "shared-iterations", vus: 2, iterations: 10 } };
  const isAwaited = (scheduled, leftMs, reportedMs, atMs) =>
    mayBeMoving(
      RUN,
      membersOf(member("a"), ...left(NOW + leftMs)),
      { scenarios: [{ scenario, totals: { scheduled } }] },
      NOW + reportedMs,
      NOW + atMs,
    );
  assert.deepEqual([isAwaited(9, 2000, 1000, 4999), isAwaited(9, 1000, 2000, 4999)], [true, true]);
  assert.deepEqual([isAwaited(9, 2000, 2000, 5000), isAwaited(10, 2000, 2000, 2001)], [false, false]);
});

it("the drops and losses of all scenarios add up, and a late scenario owes only what was due before the stop", () => {
  const [first] = RUN.spec.plan.scenarios;
  const run = runOf(plan(10, 10, { scenarios: [first, { ...first, name: "late", startTimeMs: 3000 }] }), NOW);
  const stopped = { ...run, control: { ...run.control, stopAtMs: NOW + 5000, stopReason: "stopped" } };
  const each = scenarioTotals({ scheduled: 10, started: 8, completed: 7, dropped: [2] });
  const reports = [{ ...DONE, totals: totals({ scenarios: [each, each] }) }];
  const { iterations } = summarise(stopped, membersOf(member("a")), reports, OVERDUE);
  assert.deepEqual(iterations, { scheduled: 70, started: 16, completed: 14, dropped: { late: 4 }, lost: 50 });
});

it("an unreported period lies within both the run and the agent's membership", () => {
  const silent = [
    member("late", { state: "lost", fromMs: NOW + 7000, untilMs: END + 5000 }),
    member("too-old", { state: "lost" }),
    ...left(NOW + 4000),
  ];
  const at = (isFinal) => unreportedOf(silent, [DONE], { startAtMs: NOW, endAtMs: END, isFinal }).unreported;
  const late = { agent: "late", afterSeconds: 7, maxSeconds: 3 };
  assert.deepEqual(at(false), [late]);
  assert.deepEqual(at(true), [{ agent: "b", afterSeconds: 0, maxSeconds: 4 }, late]);
});

it("a planned zone is without agents if none of them finished, or if it was empty for a while", () => {
  const zones = ["eu", "us"].map((name) => ({ name, weight: 1 }));
  const members = Object.entries({ a: "eu", b: "us", c: "us", d: "unplanned" }).map(([id, zone]) =>
    member(id, { zone }),
  );
  const emptyOf = (report, nowMs = OVERDUE, taking = members) => {
    const summary = summarise(
      runOf(plan(10, 10, { zones }), NOW),
      membersOf(...taking),
      [DONE, snapshot("b", 1, report)],
      nowMs,
    );
    return Object.keys(summary.zones).filter((zone) => summary.zones[zone].withoutAgents);
  };
  assert.deepEqual(emptyOf({ done: true }), []);
  assert.deepEqual(emptyOf({}, NOW + 5000), []);
  assert.deepEqual(emptyOf({}), ["us"]);
  assert.deepEqual(emptyOf({}, OVERDUE, members.slice(0, 1)), ["us"]);
  assert.deepEqual(emptyOf({ done: true, totals: totals({ series: [emptyZoneSeries("us")] }) }), ["us"]);
});

it("the lost agents of a former swarm keep their names", () => {
  const members = membersOf(member("a"), member("b", { name: "pod-b" }));
  members.leaveLineage("a");
  const { unreported } = summarise(RUN, members.withoutRecords(), [DONE, snapshot("b", 1, { atMs: NOW })], OVERDUE);
  assert.equal(unreported[0].agent, "pod-b");
});

it("no results are missing of an agent that ran the setup and left before the load", () => {
  const reports = [{ ...DONE, atMs: END }, snapshot("b", 1, { atMs: NOW - 2000 })];
  const { agents, unreported } = summarise(RUN, membersOf(member("a"), ...left(NOW - 500)), reports, OVERDUE);
  assert.deepEqual([agents.lost, unreported], [0, undefined]);
});
