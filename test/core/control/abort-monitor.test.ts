// Tests the abort monitor: a few members check a run every two seconds, and a failing threshold ends it for all
// members.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { AbortMonitor } from "../../../node/core/control/abort-monitor.ts";
import type { Frame } from "../../../node/core/frame.ts";
import {
  QUERY_TIMEOUT_MS,
  GATHER_TIMEOUT_MS,
  ABORT_CHECK_EVERY_MS,
  ABORT_MONITORS,
} from "../../../node/core/limits.ts";
import { Membership } from "../../../node/core/membership/membership.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { Runs } from "../../../node/core/runs/runs.ts";
import { firstInHashOrder } from "../../../node/core/view/rings.ts";
import { change, commitOf } from "../agreement/support.ts";
import {
  member,
  membersOf,
  NOW,
  plan,
  runOf,
  scenarioTotals,
  sketch,
  snapshot,
  threshold,
  totals,
} from "../support.ts";
import { Swarm } from "../swarm.ts";

const FEWER = (delayAbortEvalMs = 0) => threshold("count<10", "iterations", { abortOnFail: true, delayAbortEvalMs });
const counted = (of: string, completed: number, run = "r") =>
  snapshot(of, 1, {
    run,
    totals: totals({ scenarios: [scenarioTotals({ scheduled: completed, started: completed, completed })] }),
  });

/** Returns the abort monitor of a single-agent swarm and a run that starts at NOW by default. */
function abortMonitor(of = plan(10, 60, { thresholds: [FEWER()] }), startAtMs: number | null = NOW) {
  const runs = new Runs();
  const run = runOf(of, startAtMs);
  runs.merge(run, NOW);
  const membership = new Membership(member("a", { incarnation: 0, fromMs: Infinity }), new Outbox(), NOW);
  return { run, abortMonitor: new AbortMonitor(runs, membership) };
}

describe("an abort monitor", () => {
  it("checks a run every two seconds from its start to its end", () => {
    const { abortMonitor: one } = abortMonitor();
    const checks: number[] = [];
    for (let ms = 0; ms <= 70_000; ms += 100) if (one.due(NOW + ms).length > 0) checks.push(ms);
    assert.deepEqual(
      checks,
      Array.from({ length: 29 }, (_, i) => (i + 1) * ABORT_CHECK_EVERY_MS),
    );
  });

  it("reports when its next check is due", () => {
    const { abortMonitor: one } = abortMonitor();
    assert.equal(one.nextDueMs(NOW), NOW + ABORT_CHECK_EVERY_MS);
    one.due(NOW + ABORT_CHECK_EVERY_MS + 30);
    assert.equal(one.nextDueMs(NOW + ABORT_CHECK_EVERY_MS + 30), NOW + 2 * ABORT_CHECK_EVERY_MS + 30);
  });

  const idle: readonly [string, ReturnType<typeof plan>, number | null][] = [
    ["that has no aborting threshold", plan(10, 60, { thresholds: [threshold("count<10", "iterations")] }), NOW],
    ["that has no threshold", plan(10, 60), NOW],
    ["that is waiting for agents", plan(10, 60, { thresholds: [FEWER()] }), null],
  ];
  for (const [name, of, startAtMs] of idle) {
    it(`does not check a run ${name}`, () => {
      const { abortMonitor: one } = abortMonitor(of, startAtMs);
      assert.deepEqual([one.due(NOW + 10_000), one.nextDueMs(NOW + 10_000)], [[], Infinity]);
    });
  }

  const verdicts: readonly [string, number, number, number, boolean][] = [
    ["aborts a run whose threshold fails", 10, 0, 5000, true],
    ["does not abort a run whose threshold passes", 9, 0, 5000, false],
    ["does not abort before delayAbortEval has elapsed", 10, 5001, 5000, false],
    ["aborts as soon as delayAbortEval has elapsed", 10, 5000, 5000, true],
    ["does not abort a run that has ended", 10, 0, 60_000, false],
  ];
  for (const [name, completed, delayMs, atMs, aborts] of verdicts) {
    it(name, () => {
      const { run, abortMonitor: one } = abortMonitor(plan(10, 60, { thresholds: [FEWER(delayMs)] }));
      const summary = summarise(run, membersOf(member("a")), [counted("a", completed)], NOW + atMs);
      const aborted = one.verdict(run, summary, NOW + atMs);
      if (!aborts) return assert.equal(aborted, null);
      const { sequence, author, stopAtMs, stopReason, startAtMs } = aborted!.control;
      assert.deepEqual([sequence, author, stopAtMs, stopReason, startAtMs], [1, "a", NOW + atMs, "aborted", NOW]);
    });
  }

  // The plan schedules 10 iterations per second, and the threshold requires nearly all of them.
  const rates: readonly [string, number, number, boolean][] = [
    ["does not abort a healthy run of which only one second has been reported", 2000, 10, false],
    ["does not abort a healthy run whose last two seconds are not reported yet", 20_000, 180, false],
    ["aborts a run whose rate is too low even allowing for unreported iterations", 20_000, 160, true],
  ];
  for (const [name, atMs, completed, aborts] of rates) {
    it(name, () => {
      const { run, abortMonitor: one } = abortMonitor(
        plan(10, 60, { thresholds: [threshold("rate>=9.5", "iterations", { abortOnFail: true })] }),
      );
      const summary = summarise(run, membersOf(member("a")), [counted("a", completed)], NOW + atMs);
      assert.equal(one.verdict(run, summary, NOW + atMs)?.control.stopReason, aborts ? "aborted" : undefined);
    });
  }

  it("judges only after the warm-up, from whose end delayAbortEval counts", () => {
    const { run, abortMonitor: one } = abortMonitor(plan(10, 60, { thresholds: [FEWER(2000)], warmUpMs: 5000 }));
    const summary = { state: "running", requests: { total: 1 }, thresholds: [{ ok: false }] };
    const reasons = [6999, 7000].map((atMs) => one.verdict(run, summary, NOW + atMs)?.control.stopReason);
    assert.deepEqual(reasons, [undefined, "aborted"]);
  });

  it("ignores a failing threshold that has no abortOnFail", () => {
    const { run, abortMonitor: one } = abortMonitor(
      plan(10, 60, { thresholds: [threshold("count>99", "iterations"), FEWER()] }),
    );
    const summary = summarise(run, membersOf(member("a")), [counted("a", 9)], NOW + 5000);
    assert.deepEqual(
      summary.thresholds.map(({ ok }) => ok),
      [false, true],
    );
    assert.equal(one.verdict(run, summary, NOW + 5000), null);
  });
});

describe("the monitors of a run", () => {
  it("ends a script whose every request is refused, and no other", () => {
    const script = { ...plan(10, 60), hasCode: true as const };
    const reasonOf = (change, of = script) => {
      const { run, abortMonitor: one } = abortMonitor(of);
      const refusals = [{ agent: "a", target: "shop.test" }];
      const summary = { refusals, requests: { total: 0 }, iterations: { started: 0 }, agents: { reported: 2 } };
      assert.equal(one.due(NOW + ABORT_CHECK_EVERY_MS).length, 1);
      return one.verdict(run, { ...summary, ...change }, NOW + ABORT_CHECK_EVERY_MS)?.control.stopReason;
    };
    assert.equal(reasonOf({}), "finished");
    assert.equal(reasonOf({ iterations: { started: 3 }, agents: { reported: 1 } }), "finished");
    for (const change of [{ refusals: undefined }, { requests: { total: 1 } }, { iterations: { started: 3 } }])
      assert.equal(reasonOf(change), undefined);
    const later = { ...script.scenarios[0], startTimeMs: 30_000 };
    assert.equal(reasonOf({}, { ...script, scenarios: [...script.scenarios, later] }), undefined);
  });

  it("are chosen from the members of the view that are not excluded", () => {
    const membership = new Membership(member("a", { incarnation: 0, fromMs: Infinity }), new Outbox(), NOW);
    const { agreement } = membership;
    const before = agreement.view;
    agreement.take({ commits: [commitOf(before, change(before, "", "bcdef"))] }, NOW);
    const { view } = agreement;
    const of = plan(10, 60, { thresholds: [FEWER()] });
    // This picks a run id for which agent a is not a monitor.
    const id = Array.from({ length: 99 }, (_, i) => `r${i}`).find(
      (one) => !firstInHashOrder(one, view.ids, ABORT_MONITORS).includes("a"),
    )!;
    const runs = new Runs();
    runs.merge(runOf(of, NOW, id), NOW);
    const one = new AbortMonitor(runs, membership);
    assert.deepEqual(one.due(NOW + ABORT_CHECK_EVERY_MS), []);
    const monitors = firstInHashOrder(id, view.ids, ABORT_MONITORS).map((monitor) => view.positionOf(monitor));
    const suspicions = monitors.flatMap((target) =>
      view.neighboursOf(target).map((observer) => ({ view: 2, target, observer, version: 1, kind: "silent" as const })),
    );
    agreement.take({ suspicions: suspicions.filter(({ observer }) => !monitors.includes(observer)) }, NOW);
    assert.deepEqual(
      monitors.map((position) => agreement.isExcluded(view.ids[position]!)),
      [true, true, true],
    );
    assert.equal(one.due(NOW + 2 * ABORT_CHECK_EVERY_MS).length, 1);
  });
});

describe("a swarm", () => {
  function withRun(ids: string, aborting = FEWER()): { swarm: Swarm; run: string } {
    const swarm = Swarm.of(ids);
    const of = plan(10, 60, { thresholds: [aborting] });
    swarm.input("a", { kind: "publish", token: 1, plan: of, document: "{}", planHash: "hash", keyHash: null });
    swarm.pass(2100);
    return { swarm, run: swarm.of("a").assignment!.run };
  }

  it("aborts a run on all members when their combined results fail a threshold", () => {
    const { swarm, run } = withRun("abcde");
    for (const id of "abcde") swarm.input(id, { kind: "report", snapshot: counted(id, 2, run) });
    swarm.pass(ABORT_CHECK_EVERY_MS + 500);
    const controls = [..."abcde"].map((id) => swarm.of(id).machine.runs.get(run)!.control);
    assert.deepEqual(
      controls.map(({ stopReason }) => stopReason),
      Array(5).fill("aborted"),
    );
    assert.equal(new Set(controls.map(({ stopAtMs }) => stopAtMs)).size, 1);
    assert.equal(swarm.offered(), 0);
  });

  // An unresponsive member costs the remaining monitors one gather timeout. If all three are gone, their loss must be
  // detected first.
  const losses: readonly [string, number, (swarm: Swarm, id: string) => void, number][] = [
    ["one monitor has crashed", 1, (swarm, id) => swarm.crash(id), ABORT_CHECK_EVERY_MS + GATHER_TIMEOUT_MS],
    ["two monitors have crashed", 2, (swarm, id) => swarm.crash(id), ABORT_CHECK_EVERY_MS + GATHER_TIMEOUT_MS],
    ["two monitors are silent", 2, () => {}, ABORT_CHECK_EVERY_MS + GATHER_TIMEOUT_MS],
    [
      "all three monitors have crashed",
      3,
      (swarm, id) => swarm.crash(id),
      2 * ABORT_CHECK_EVERY_MS + GATHER_TIMEOUT_MS,
    ],
  ];
  for (const [name, count, lose, withinMs] of losses) {
    it(`aborts a run at the same instant on all remaining members when ${name}`, () => {
      const { swarm, run } = withRun("abcdefghi");
      const gone = firstInHashOrder(run, [..."abcdefghi"], ABORT_MONITORS).slice(0, count);
      const left = [..."abcdefghi"].filter((id) => !gone.includes(id));
      swarm.partition(gone.join(""));
      for (const id of gone) lose(swarm, id);
      for (const id of left) swarm.input(id, { kind: "report", snapshot: counted(id, 2, run) });
      swarm.pass(withinMs + 100);
      const controls = left.map((id) => swarm.of(id).machine.runs.get(run)!.control);
      assert.deepEqual(
        controls.map(({ stopReason }) => stopReason),
        left.map(() => "aborted"),
      );
      assert.equal(new Set(controls.map(({ stopAtMs }) => stopAtMs)).size, 1);
    });
  }

  it("continues a run when only a partitioned monitor sees a threshold fail", () => {
    const { swarm, run } = withRun("abcde", threshold("avg<50", "iteration_duration", { abortOnFail: true }));
    const [monitor] = firstInHashOrder(run, [..."abcde"], ABORT_MONITORS);
    swarm.partition(monitor!);
    for (const id of "abcde") {
      const scenarios = [scenarioTotals({ iterationDuration: sketch(id === monitor ? 100 : 1) })];
      swarm.input(id, { kind: "report", snapshot: snapshot(id, 1, { run, totals: totals({ scenarios }) }) });
    }
    swarm.pass(ABORT_CHECK_EVERY_MS + GATHER_TIMEOUT_MS + 100);
    swarm.heal();
    swarm.pass(1000);
    const controls = [..."abcde"].map((id) => swarm.of(id).machine.runs.get(run)!.control);
    assert.deepEqual(
      controls.map(({ stopReason }) => stopReason),
      Array(5).fill(null),
    );
  });

  it("has a fixed number of monitors and replaces those that crash", () => {
    const { swarm } = withRun("abcdef");
    // A forwarded query has a shorter timeout, so the full timeout identifies the monitor that started it.
    const gathers = (frame: Frame) => (frame.query?.scope?.timeoutMs ?? 0) >= QUERY_TIMEOUT_MS;
    const monitors = () => [...swarm.agents.values()].filter((agent) => agent.sent().some(gathers));
    swarm.pass(ABORT_CHECK_EVERY_MS + 100);
    const first = monitors().map(({ id }) => id);
    assert.equal(first.length, ABORT_MONITORS);
    for (const id of first.slice(0, 2)) swarm.crash(id);
    for (const agent of swarm.agents.values()) agent.effects.length = 0;
    swarm.pass(10_000);
    assert.equal(monitors().filter(({ isUp }) => isUp).length, ABORT_MONITORS);
  });
});
