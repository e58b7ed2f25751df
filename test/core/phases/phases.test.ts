// Tests the phases of a run on one agent. The simulator's scenarios test them in a swarm.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LATE_REPORT_MS, NOT_AFTER_GRACE_MS, PHASE_SLACK_MS } from "../../../node/core/limits.ts";
import { MAX_SETUP_DATA_BYTES } from "../../../node/plan/phase-limits.ts";
import { exitCode, lenientExitCode } from "../../../node/summary/judging/judge.ts";
import { NOW, plan, point } from "../support.ts";
import { scriptPlan, series, Solo } from "./solo.ts";

const counted = (sum) => [series("logins", {}, { type: "counter", sum })];
const phasesOf = (solo) => solo.of("runPhase").map(({ phase }) => phase);
const statesOf = (solo) => solo.of("emit").flatMap(({ event }) => (event.type === "run" ? [event.state] : []));

describe("a run with phases", () => {
  it("goes through files, setup, load and teardown, and waits for nothing but the lead of its start", () => {
    const solo = new Solo();
    assert.deepEqual([solo.of("prepare").length, phasesOf(solo), solo.summary().phase], [1, [], "files"]);
    solo.input({ kind: "prepared", refusal: null });
    assert.deepEqual([phasesOf(solo), solo.of("assign"), solo.summary().phase], [["setup"], [], "setup"]);
    assert.equal(solo.machine.isInPhase(), true);
    solo.ended("setup", { data: '{"token":1}', series: counted(1) });
    assert.equal(solo.machine.isInPhase(), false);
    const { assignment } = solo.of("assign")[0];
    assert.equal(assignment.setupData, '{"token":1}');
    assert.ok(assignment.startAtMs < NOW + 51);
    solo.wait(55);
    solo.report({ series: counted(10) });
    assert.equal(solo.of("runPhase")[1].setupData, '{"token":1}');
    const { state, phase, endedAt } = solo.summary();
    assert.deepEqual([state, phase, endedAt, solo.of("release")], ["running", "teardown", null, []]);
    assert.deepEqual(statesOf(solo), ["scheduled", "running"]);
    solo.ended("teardown", { series: counted(100) });
    const summary = solo.summary();
    assert.deepEqual([summary.state, summary.metrics.logins.count, lenientExitCode(summary)], ["finished", 111, 0]);
    assert.deepEqual([statesOf(solo).at(-1), solo.of("release").length], ["finished", 1]);
    assert.ok(solo.nowMs < NOW + 56);
    assert.ok(!JSON.stringify(summary).includes("token"), "the summary shows the result of setup");
  });

  it("is released in the instant of its last report if it has no teardown", () => {
    const solo = new Solo(scriptPlan({ setupTimeoutMs: undefined, teardownTimeoutMs: undefined })).start();
    solo.report();
    assert.deepEqual([statesOf(solo).at(-1), solo.of("release").length], ["finished", 1]);
  });

  it("waits for the late last report of a living agent, but not forever", () => {
    const [slow, stuck] = [new Solo(plan(2, 1)), new Solo(plan(2, 1))];
    const outcomeOf = (solo) => [solo.summary().state, solo.summary().agents.lost];
    for (const solo of [slow, stuck]) {
      solo.wait(500);
      solo.report({ done: false, started: 1 });
      solo.wait(LATE_REPORT_MS);
      assert.deepEqual(outcomeOf(solo), ["running", 0]);
    }
    slow.report();
    stuck.wait(10_000);
    assert.deepEqual([...outcomeOf(slow), ...outcomeOf(stuck)], ["finished", 0, "finished", 1]);
  });

  it("waits for the last report after a pause that is longer than the run, and stays finished after a later one", () => {
    const [paused, stuck] = [new Solo(plan(2, 1)), new Solo(plan(2, 1))];
    for (const solo of [paused, stuck]) {
      solo.wait(500);
      solo.nowMs += 60_000;
      assert.equal(solo.summary().state, "running");
      solo.wait(1000);
    }
    paused.report();
    const { state, agents, iterations } = paused.summary();
    assert.deepEqual([state, agents.lost, iterations.started], ["finished", 0, 2]);
    stuck.wait(5000);
    assert.equal(stuck.summary().state, "finished");
    stuck.nowMs += 60_000;
    assert.equal(stuck.summary().state, "finished");
  });

  it("is incomplete if the test reads a variable that stayed with its user, although it has reported nothing", () => {
    const solo = new Solo();
    solo.input({ kind: "abort", reason: "add --include-env SHOP_URL", why: "unsent" });
    solo.wait(LATE_REPORT_MS);
    const summary = solo.summary();
    assert.deepEqual([summary.state, summary.abort.cause, exitCode(summary)], ["aborted", "unsent", 111]);
  });

  it("leaves a plan that needs no preparation alone", () => {
    const solo = new Solo(plan(1, 1));
    assert.deepEqual([solo.of("prepare"), solo.of("assign").length], [[], 1]);
  });

  for (const [name, result, cause, code] of [
    ["fails", { outcome: "failed", error: "no login" }, "setup", 107],
    ["times out", { outcome: "failed", error: "too slow", timedOut: true }, "setup", 100],
    [
      "throws words that sound like a timeout",
      { outcome: "failed", error: "setup timed out after 60 s" },
      "setup",
      107,
    ],
    ["calls test.abort()", { outcome: "aborted", error: "no" }, "script", 108],
    ["reads a variable that was not sent", { outcome: "incomplete", error: "add --include-env A" }, "unsent", 111],
    ["returns too many bytes", { data: `"${"é".repeat(MAX_SETUP_DATA_BYTES / 2)}"` }, "setup", 107],
  ])
    it(`has neither load nor teardown if its setup ${name}`, () => {
      const solo = new Solo();
      solo.input({ kind: "prepared", refusal: null });
      solo.ended("setup", { ...result, series: counted(1) });
      const summary = solo.summary();
      assert.deepEqual([summary.state, summary.abort.cause, exitCode(summary)], ["aborted", cause, code]);
      assert.deepEqual([solo.of("assign"), phasesOf(solo), summary.metrics.logins.count], [[], ["setup"], 1]);
      assert.equal(statesOf(solo).at(-1), "aborted");
    });

  for (const [result, code] of [
    [{ outcome: "failed", error: "no logout" }, 107],
    [{ outcome: "failed", error: "too slow", timedOut: true }, 101],
    [{ outcome: "failed", error: "teardown timed out after 60 s" }, 107],
    [{ outcome: "aborted", error: "no" }, 108],
    [{ outcome: "incomplete", error: "add --include-env A" }, 111],
  ])
    it(`exits with ${code} if its teardown ends with "${result.error}"`, () => {
      const solo = new Solo().start();
      solo.report();
      solo.ended("teardown", result);
      assert.equal(exitCode(solo.summary()), code);
    });

  it("ends when a phase gives no result within its timeout", () => {
    const [inSetup, inTeardown] = [new Solo(), new Solo().start()];
    inSetup.input({ kind: "prepared", refusal: null });
    inTeardown.report();
    for (const solo of [inSetup, inTeardown]) {
      solo.wait(60_000 + PHASE_SLACK_MS - 100);
      assert.ok(solo.summary().phase);
      solo.wait(200);
      assert.deepEqual([exitCode(solo.summary()), solo.of("cancelPhase").length], [107, 1]);
    }
  });

  it("gets all of its load after a setup that outlasts the usual limit of a run's start", () => {
    const solo = new Solo(scriptPlan({ setupTimeoutMs: 2 * NOT_AFTER_GRACE_MS }));
    solo.input({ kind: "prepared", refusal: null });
    solo.nowMs += 1.5 * NOT_AFTER_GRACE_MS;
    solo.ended("setup");
    const { startAtMs, endAtMs } = solo.of("assign")[0].assignment;
    assert.equal(endAtMs - startAtMs, 600_000);
  });

  it("cancels its setup when it is stopped", () => {
    const solo = new Solo();
    solo.input({ kind: "prepared", refusal: null });
    solo.input({ kind: "stop", token: 3 });
    assert.equal(solo.of("cancelPhase").length, 1);
    solo.ended("setup");
    const { state, setup, teardown } = solo.summary();
    assert.deepEqual([state, setup.outcome, teardown, solo.of("assign")], ["stopped", "cancelled", undefined, []]);
  });

  it("interrupts its iterations at test.abort(), and runs its teardown once they have ended", () => {
    const solo = new Solo().start();
    solo.input({ kind: "abort", reason: "out of stock" });
    const { endAtMs, graceMs } = solo.of("assign").at(-1).assignment;
    assert.deepEqual([endAtMs <= solo.nowMs, graceMs], [true, 0]);
    solo.wait(500);
    assert.deepEqual(phasesOf(solo), ["setup"]);
    solo.report({ completed: 0 });
    solo.ended("teardown");
    const summary = solo.summary();
    assert.deepEqual([summary.abort, exitCode(summary)], [{ cause: "script", reason: "out of stock" }, 108]);
  });

  it("is aborted with the agent's reason if no agent can run it", () => {
    const solo = new Solo();
    solo.input({ kind: "prepared", refusal: "the secret key is missing" });
    const summary = solo.summary();
    assert.deepEqual(summary.unready, [{ agent: "a", reason: "the secret key is missing" }]);
    assert.deepEqual([exitCode(summary), phasesOf(solo), solo.of("assign")], [104, [], []]);
  });
});

it("a plan without phases reports its busy VUs too", () => {
  const solo = new Solo(plan(2, 10));
  solo.wait(500);
  solo.report({ done: false, started: 5, completed: 2, points: [point(0, 5)] });
  assert.equal(solo.summary().series[0].vus, 3);
});
