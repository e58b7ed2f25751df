// Tests runs with a fixed number of iterations: the scheduled and lost counts, and that they end when no work is left.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { ABORT_CHECK_EVERY_MS, ABORT_MONITORS } from "../../../node/core/limits.ts";
import type { MemberRecord } from "../../../node/core/records.ts";
import { firstInHashOrder } from "../../../node/core/view/rings.ts";
import type { Snapshot } from "../../../node/metrics/results.ts";
import type { IterationsExecutor, Plan } from "../../../node/plan/types.ts";
import { member, membersOf, NOW, plan, runOf, scenarioTotals, snapshot, threshold, totals } from "../support.ts";
import { Swarm } from "../swarm.ts";

const shared: IterationsExecutor = { kind: "shared-iterations", vus: 10, iterations: 100, maxDurationMs: 60_000 };

function planOf(executor: IterationsExecutor = shared, more: Partial<Plan> = {}): Plan {
  const timed = plan(10, 10);
  return { ...timed, scenarios: [{ ...timed.scenarios[0]!, executor, startTimeMs: 5_000 }], ...more };
}

function counted(of: string, started: number, done: boolean, run = "r"): Snapshot {
  const scenario = scenarioTotals({ scheduled: started, started, completed: started });
  return snapshot(of, 1, { run, done, atMs: NOW + 8_000, totals: totals({ scenarios: [scenario] }) });
}

const summary = (of: Plan, snapshots: Snapshot[], ms: number, members: MemberRecord[] = [member("a"), member("b")]) =>
  summarise(runOf(of, NOW), membersOf(...members), snapshots, NOW + ms);

describe("the summary of a run with fixed iterations is correct", () => {
  const b = member("b");
  const lost = member("b", { state: "lost", untilMs: NOW + 8_000 });
  const left = member("a", { incarnation: 2, state: "left", untilMs: NOW + 8_000 });
  for (const [name, snapshots, ms, members, expected] of [
    ["before the scenario begins", [counted("a", 0, false)], 4_000, [b], ["running", 0, 0, 0]],
    [
      "while both agents are busy",
      [counted("a", 30, false), counted("b", 20, false)],
      9_000,
      [b],
      ["running", 50, 0, 0.5],
    ],
    ["while one agent is busy", [counted("a", 60, true), counted("b", 20, false)], 9_000, [b], ["running", 80, 0, 0.8]],
    ["while one agent has not reported", [counted("a", 60, true)], 9_000, [b], ["running", 60, 0, 0.6]],
    [
      "when both agents are done",
      [counted("a", 60, true), counted("b", 40, true)],
      9_000,
      [b],
      ["finished", 100, 0, 1],
    ],
    [
      "when one agent has died with iterations left",
      [counted("a", 60, true), counted("b", 30, false)],
      11_000,
      [lost],
      ["finished", 100, 10, 0.9],
    ],
    [
      "while a backup may still take over from a dead agent",
      [counted("a", 60, true)],
      10_999,
      [lost],
      ["running", 60, 0, 0.6],
    ],
    ["when one agent has died without reporting", [counted("a", 60, true)], 11_000, [lost], ["finished", 100, 40, 0.6]],
    ["when the busy agent has just left", [counted("a", 60, true)], 9_000, [left], ["running", 60, 0, 0.6]],
    ["long after the end", [counted("a", 60, false)], 95_000, [b], ["finished", 100, 40, 0.6]],
  ] as const) {
    it(name, () => {
      const found = summary(planOf(), [...snapshots], ms, [member("a"), ...members]);
      const { scheduled, lost: gone } = found.iterations;
      assert.deepEqual([found.state, scheduled, gone, found.scenarios["hits"]!.progress], expected);
    });
  }

  it("when per-vu-iterations schedules the iterations of every VU", () => {
    const perVu: IterationsExecutor = { ...shared, kind: "per-vu-iterations" };
    assert.equal(
      summary(planOf(perVu), [counted("a", 0, true), counted("b", 0, true)], 11_000).iterations.scheduled,
      1_000,
    );
  });

  it("when the run ends early: it lasts until the last agent was done, whenever it is queried and even after it was stopped", () => {
    const run = runOf(planOf(), NOW);
    const stopped = { ...run, control: { ...run.control, stopAtMs: NOW + 10_000, stopReason: "finished" as const } };
    const snapshots = [{ ...counted("a", 60, true), atMs: NOW + 7_000 }, counted("b", 40, true)];
    for (const [asked, ms] of [
      [run, 8_100],
      [run, 9_900],
      [stopped, 10_100],
      [stopped, 99_000],
      [run, 99_000],
    ] as const) {
      const { durationSeconds, endedAt } = summarise(asked, membersOf(member("a"), member("b")), snapshots, NOW + ms);
      assert.deepEqual([durationSeconds, Date.parse(endedAt!)], [8, NOW + 8_000]);
    }
  });

  it("when an agent never reports that it is done: the run lasts until its planned end", () => {
    assert.equal(summary(planOf(), [counted("a", 60, true), counted("b", 30, false)], 99_000).durationSeconds, 65);
  });

  it("when another scenario has a fixed duration: the run does not end before that scenario", () => {
    const timed = plan(10, 20).scenarios[0]!;
    const of = planOf(shared, {
      scenarios: [
        { ...timed, executor: shared },
        { ...timed, name: "timed" },
      ],
    });
    const snapshots = [counted("a", 60, true), counted("b", 40, true)];
    assert.deepEqual(
      [19_000, 20_001].map((ms) => summary(of, snapshots, ms).state),
      ["running", "finished"],
    );
  });

  it("when all agents are done early in a run of fixed duration: the run does not end", () => {
    assert.equal(summary(plan(10, 60), [counted("a", 60, true), counted("b", 40, true)], 9_000).state, "running");
  });
});

describe("a run with fixed iterations in a swarm", () => {
  const publish = {
    kind: "publish",
    token: 1,
    plan: planOf(),
    document: "{}",
    planHash: "hash",
    keyHash: null,
  } as const;
  function withRun(ids: string, more: Partial<Plan> = {}): { swarm: Swarm; run: string; states: () => unknown[] } {
    const swarm = Swarm.of(ids);
    swarm.input("a", { ...publish, plan: planOf(shared, more) });
    swarm.pass(7_500);
    const run = swarm.of("a").assignment!.run;
    const states = () => [...ids].map((id) => swarm.of(id).machine.runs.get(run)!.control.stopReason);
    return { swarm, run, states };
  }

  it("ends at the same instant on all agents when the last agent is done", () => {
    const { swarm, run, states } = withRun("abcde");
    for (const id of "abcd") swarm.input(id, { kind: "report", snapshot: counted(id, 20, true, run) });
    swarm.input("e", { kind: "report", snapshot: counted("e", 19, false, run) });
    swarm.pass(ABORT_CHECK_EVERY_MS + 500);
    assert.deepEqual(states(), Array(5).fill(null), "one agent is still busy");
    swarm.input("e", { kind: "report", snapshot: { ...counted("e", 20, true, run), sequence: 2 } });
    swarm.pass(ABORT_CHECK_EVERY_MS + 500);
    assert.deepEqual(states(), Array(5).fill("finished"));
    const ends = [..."abcde"].map((id) => swarm.of(id).machine.runs.get(run)!.control.stopAtMs);
    assert.equal(new Set(ends).size, 1);
  });

  it("also ends when a busy agent has died", () => {
    const { swarm, run, states } = withRun("abc");
    for (const id of "ab") swarm.input(id, { kind: "report", snapshot: counted(id, 40, true, run) });
    swarm.crash("c");
    swarm.pass(15_000);
    assert.deepEqual(states().slice(0, 2), ["finished", "finished"]);
  });

  it("is finished, not aborted, when all work is done, even if an abortOnFail threshold fails at the final check", () => {
    const { swarm, run, states } = withRun("a", {
      thresholds: [threshold("count<100", "iterations", { abortOnFail: true })],
    });
    swarm.input("a", { kind: "report", snapshot: counted("a", 100, true, run) });
    assert.deepEqual(states(), ["finished"]);
  });

  it("ends immediately if there is only one agent", () => {
    const { swarm, run, states } = withRun("a");
    swarm.input("a", { kind: "report", snapshot: counted("a", 100, true, run) });
    assert.deepEqual(states(), ["finished"]);
  });

  it("has ended once a summary says so, and publishing its plan again starts a new run", () => {
    const { swarm, run } = withRun("abcde");
    const monitors = firstInHashOrder(run, [..."abcde"], ABORT_MONITORS);
    const others = [..."abcde"].filter((id) => !monitors.includes(id));
    // The abort monitors finish first, so the check that each makes on finishing finds other agents still busy.
    for (const id of [...monitors, ...others]) {
      swarm.input(id, { kind: "report", snapshot: counted(id, 20, true, run) });
      swarm.pass(20);
    }
    const asked = swarm.of(others[0]!);
    asked.effects.length = 0;
    swarm.input(asked.id, { kind: "summarise", token: 2, run });
    swarm.pass(20);
    swarm.input(asked.id, publish);
    const [summary, again] = asked.effects.flatMap((effect) => (effect.kind === "reply" ? [effect.reply] : []));
    assert.ok(summary?.kind === "summary" && again?.kind === "published");
    assert.deepEqual([summary.summary.state, again.created], ["finished", true]);
  });
});
