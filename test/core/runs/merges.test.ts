// Tests what survives when two versions of a run meet.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MAX_DECISIONS } from "../../../node/core/runs/decision-record.ts";
import { amended } from "../../../node/core/runs/run-record.ts";
import { Runs } from "../../../node/core/runs/runs.ts";
import { NOW, plan, runOf } from "../support.ts";

const RUN = runOf(plan(10, 10), NOW);
const decision = (decidedAtMs, more) => ({ decidedAtMs, fromMs: NOW, ...more });

/** Merges in both orders, which must give the same result. */
function mergedOf(...changes) {
  const [first, second] = [changes, changes.toReversed()].map((order) => {
    const runs = new Runs();
    for (const one of order) runs.merge(amended(RUN, one, "a"), NOW);
    return runs.get("r").control;
  });
  assert.deepEqual(first, second);
  return first;
}

it("keeps the decisions of both sides, even those of the same instant", () => {
  const all = [{}, { spreads: true }, { rate: { factor: 2 } }, { rate: { factor: 3 } }, { fromMs: NOW + 1 }];
  assert.equal(mergedOf(...all.map((more) => ({ decisions: [decision(1, more)] }))).decisions.length, all.length);
});

it("never reopens a decision, and agrees on what was missed", () => {
  const miss = (untilMs) => ({ memberHash: 1, stripe: { low: 0, width: 1 }, fromMs: 0, untilMs });
  const versions = [undefined, [miss(1), miss(2)], [miss(3)], [miss(4)], undefined];
  assert.deepEqual(
    mergedOf(...versions.map((misses) => ({ decisions: [decision(1, { misses })] }))).decisions[0].misses,
    [miss(3)],
  );
});

it("keeps the decision to spread and the newest others when there are too many", () => {
  const spread = decision(0, { spreads: true });
  const later = Array.from({ length: MAX_DECISIONS }, (_, i) => decision(i + 1));
  assert.deepEqual(mergedOf({ decisions: [spread] }, { decisions: later }).decisions, [spread, ...later.slice(1)]);
});

it("keeps the earliest start and the earliest end of an absence", () => {
  const absent = (fromMs, untilMs) => ({ absences: [{ member: "b", fromMs, untilMs }] });
  assert.deepEqual(mergedOf(absent(1, Infinity), absent(2, 9)).absences, absent(1, 9).absences);
});

for (const phase of ["setup", "teardown"]) {
  it(`prefers a ${phase} that passed, then one that ended, then the later attempt`, () => {
    const of = (attempt, result) => ({ [phase]: { attempt, member: "a", beganAtMs: NOW, result } });
    const ranked = [of(1, { outcome: "passed" }), of(2, { outcome: "failed" }), of(4), of(3)];
    for (let i = 1; i < ranked.length; i++)
      assert.deepEqual(mergedOf(ranked[i - 1], ranked[i])[phase], ranked[i - 1][phase]);
  });
}

it("takes the reason for an abort from the stop that wins", () => {
  const abort = { cause: "script", reason: "x" };
  const aborted = { stopAtMs: NOW + 2, stopReason: "aborted", abort };
  assert.equal(mergedOf(aborted, { stopAtMs: NOW + 1, stopReason: "stopped" }).abort, undefined);
  assert.equal(mergedOf(aborted, { ...aborted, abort: { ...abort, exception: true } }).abort.exception, true);
});

it("gives a repeated request that may join a run its first run, even after that has ended", () => {
  const runs = new Runs();
  const idFor = (key, ms) => runs.idFor("p", "h", key, NOW + ms, true);
  const id = idFor("key", 0);
  runs.merge(runOf(plan(10, 10), NOW, id), NOW);
  assert.deepEqual([idFor("other", 1), idFor("key", 20_000)], [id, id]);
  assert.notEqual(idFor("other", 20_000), id);
});

it("ends the waiting one of two duplicates, whichever id it has", () => {
  for (const [waiting, started] of [
    ["p-h-1", "p-h-2"],
    ["p-h-2", "p-h-1"],
  ]) {
    const runs = new Runs();
    runs.merge(runOf(plan(10, 10), null, waiting), NOW);
    runs.merge(runOf(plan(10, 10), NOW, started), NOW);
    for (const run of runs.all()) assert.equal(runs.duplicateToEnd(run, NOW).spec.id, waiting);
    assert.deepEqual([runs.preferredTo(waiting, NOW).spec.id, runs.preferredTo(started, NOW)], [started, null]);
  }
});

it("binds its agents to their swarm from the preparation on, and keeps them awake for the last iterations", () => {
  const runs = new Runs();
  runs.lineage = "ours";
  const run = runOf(plan(10, 10, { scenarios: [{ ...RUN.spec.plan.scenarios[0], gracefulStopMs: 5000 }] }), null);
  runs.merge(amended(run, { lineage: "ours" }, "a"), NOW);
  assert.deepEqual([runs.activity(NOW), runs.hasStarted(NOW)], [2, false]);
  runs.merge(amended(run, { lineage: "ours", startAtMs: NOW }, "a"), NOW);
  assert.deepEqual([runs.hasWork(NOW + 14_999), runs.hasWork(NOW + 15_000)], [true, false]);
});
