// Tests stops, aborts and changes of the rate at the edges of a run.

import assert from "node:assert/strict";
import { it } from "node:test";
import { AbortMonitor } from "../../../node/core/control/abort-monitor.ts";
import { Publisher } from "../../../node/core/control/publisher.ts";
import { amended } from "../../../node/core/runs/run-record.ts";
import { Runs } from "../../../node/core/runs/runs.ts";
import { MembershipFixture, outsider } from "../membership/single-agent.ts";
import { NOW, plan, runOf, threshold } from "../support.ts";

const ABORTING = threshold("count<10", "iterations", { abortOnFail: true });
const FAILING = { state: "running", thresholds: [{ ok: false }], requests: { total: 1 } };

/** Returns the control of a run of 10 s whose iterations may take another 30 s. */
function controlOf(more = {}, control = {}, { membership } = new MembershipFixture("a")) {
  const scenarios = [0, 30_000].map((gracefulStopMs) => ({ ...plan(10, 10).scenarios[0], gracefulStopMs }));
  const run = amended(runOf(plan(10, 10, { scenarios, thresholds: [ABORTING], ...more }), NOW), control, "a");
  const runs = new Runs();
  runs.merge(run, NOW);
  return { run, monitor: new AbortMonitor(runs, membership), publisher: new Publisher(2000, runs, membership) };
}

it("a threshold interrupts iterations, also after the planned end, but not while the final reports are due", () => {
  const { run, monitor } = controlOf();
  assert.deepEqual(
    [5000, 10_999, 11_000, 40_000].map((ms) => monitor.verdict(run, FAILING, NOW + ms)?.control.interruptedAtMs),
    [NOW + 5000, undefined, NOW + 11_000, undefined],
  );
  assert.equal(monitor.due(NOW + 12_000).length, 1);
});

it("a threshold does not abort a run whose load is complete", () => {
  for (const over of [{ state: "finished" }, { phase: "teardown" }]) {
    const { run, monitor } = controlOf();
    assert.equal(monitor.verdict(run, { ...FAILING, ...over }, NOW + 5000).control.stopReason, "finished");
    assert.equal(monitor.verdict(run, { ...FAILING, ...over }, NOW + 12_000), null);
  }
});

it("a threshold that only warns, or has no verdict yet, aborts nothing", () => {
  for (const [more, ok] of [
    [{ level: "warn" }, false],
    [{}, null],
  ]) {
    const { run, monitor } = controlOf({ thresholds: [{ ...ABORTING, ...more }] });
    assert.equal(monitor.verdict(run, { ...FAILING, thresholds: [{ ok }] }, NOW + 5000), null);
  }
});

it("a run of another swarm is neither monitored nor scaled", () => {
  const { monitor, publisher } = controlOf({}, { lineage: "theirs" });
  assert.deepEqual([monitor.due(NOW + 5000), publisher.scale("r", 2, NOW).kind], [[], "unknownRun"]);
});

it("a stop after the planned end interrupts unless it is graceful, and marks the run only if iterations were left", () => {
  for (const [more, expected] of [
    [{}, [null, NOW + 12_000]],
    [{ hadIterations: true }, ["stopped", NOW + 12_000]],
    [{ isGraceful: true }, [undefined, undefined]],
  ]) {
    const control = controlOf().publisher.stop({ run: "r", ...more }, NOW + 12_000).draining[0]?.control;
    assert.deepEqual([control?.stopReason, control?.interruptedAtMs], expected);
  }
});

it("each change of the rate must be acknowledged and names the one before it, even within a millisecond", () => {
  const { publisher } = controlOf();
  publisher.scale("r", 2, NOW);
  assert.deepEqual(publisher.scale("r", 3, NOW).run.control.decisions, [
    { decidedAtMs: NOW, fromMs: NOW + 1000, rate: { factor: 2, previousMs: 0 } },
    { decidedAtMs: NOW + 1, fromMs: NOW + 1000, rate: { factor: 3, previousMs: NOW } },
  ]);
  assert.equal(controlOf({ onMinority: "hold" }).publisher.scale("r", 2, NOW).run.control.decisions, undefined);
});

it("a run gets its whole lead after a long wait, and no start from an agent that will not carry it", () => {
  const input = { plan: plan(10, 10), document: "{}", planHash: "new", keyHash: null };
  const startBy = (agent, waitedMs) =>
    controlOf({}, {}, agent).publisher.draft(input, NOW + 5000, true, waitedMs).run.control.startAtMs;
  const a = new MembershipFixture("a");
  assert.deepEqual([startBy(a, 1000), startBy(a, 1001)], [NOW + 6000, NOW + 7000]);
  a.membership.leave();
  assert.deepEqual([startBy(a), startBy(outsider())], [null, null]);
  assert.deepEqual(controlOf({}, { startAtMs: null }, a).publisher.decide(NOW + 5000), []);
});
