// Tests the rare inputs that the machine must pass on to the right part.

import assert from "node:assert/strict";
import { it } from "node:test";
import { windowOf } from "../../node/core/limits.ts";
import { amended } from "../../node/core/runs/run-record.ts";
import { change, commitOf, viewOf } from "./agreement/support.ts";
import { NOW, plan, runOf, scenarioTotals, snapshot, threshold, totals } from "./support.ts";
import { Swarm } from "./swarm.ts";

const PUBLISH = { kind: "publish", token: 1, document: "{}", planHash: "hash", keyHash: null };

it("takes a view from a link that has closed, but only from its own swarm", () => {
  const swarm = Swarm.of("ab");
  const a = swarm.of("a");
  const view = viewOf("ab", { number: a.machine.view().number });
  const { peerStatus } = swarm
    .of("b")
    .sent("a")
    .findLast((frame) => frame.peerStatus);
  const commits = [commitOf(view, change(view, "b", "", { fromWindow: windowOf(swarm.nowMs) }))];
  swarm.input("a", { kind: "linkDown", peer: "b" });
  for (const [lineage, members] of [
    ["other", "ab"],
    [peerStatus.lineage, "a"],
  ]) {
    swarm.input("a", { kind: "frame", from: "b", frame: { peerStatus: { ...peerStatus, lineage }, commits } });
    assert.equal(a.machine.view().members.join(""), members);
  }
});

it("refuses a plan without a quorum, stores no run, and shows whom it does not hear", () => {
  const swarm = Swarm.of("ab");
  const b = swarm.of("b");
  swarm.partition("b");
  swarm.input("b", { ...PUBLISH, plan: plan(10, 60), needsQuorum: true });
  swarm.pass(2500);
  assert.deepEqual(
    [b.effects.find(({ kind }) => kind === "reply").reply, b.machine.runs.all()],
    [{ kind: "noQuorum" }, []],
  );
  swarm.pass(2500);
  assert.deepEqual(
    [b.machine.hasQuorum(), ...b.machine.memberShares().map(({ state }) => state)],
    [false, "unreachable", "alive"],
  );
});

it("lets a threshold abort the load that a minority holds", () => {
  const swarm = Swarm.of("ab");
  const thresholds = [threshold("count<10", "iterations", { abortOnFail: true })];
  swarm.input("a", { ...PUBLISH, plan: plan(10, 60, { thresholds, onMinority: "hold" }) });
  swarm.pass(2100);
  swarm.partition("b");
  const { run } = swarm.of("b").assignment;
  const scenarios = [scenarioTotals({ scheduled: 10, started: 10, completed: 10 })];
  swarm.input("b", { kind: "report", snapshot: snapshot("b", 1, { run, totals: totals({ scenarios }) }) });
  swarm.pass(4000);
  assert.equal(swarm.of("b").machine.runs.get(run).control.stopReason, "aborted");
});

it("gives no summary of another swarm's run of which it has no report", () => {
  const swarm = Swarm.of("a");
  const runs = [amended(runOf(plan(10, 1), NOW), { lineage: "theirs" }, "x")];
  swarm.input("a", { kind: "frame", from: "x", frame: { runs } });
  swarm.input("a", { kind: "summarise", token: 1, run: "r" });
  swarm.pass(2000);
  assert.deepEqual(swarm.of("a").effects.find(({ kind }) => kind === "reply").reply, { kind: "unknownRun" });
});

it("stays in a swarm that has no quorum for as long as its run lasts", () => {
  const swarm = Swarm.of("ab");
  swarm.input("a", { ...PUBLISH, plan: plan(10, 45) });
  swarm.pass(2100);
  swarm.crash("a");
  swarm.pass(44_000);
  assert.deepEqual(swarm.views(), ["2:ab"]);
  swarm.pass(3000);
  assert.deepEqual(swarm.views(), ["1:b"]);
});
