// Tests the VU executors in real load threads: concurrency, moves between agents and unique iteration numbers.

import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { cut, owns } from "../../../node/plan/schedule/stripe.ts";
import type { ConstantVusExecutor, RampingVusExecutor } from "../../../node/plan/types.ts";
import { until } from "../../support/until.ts";
import {
  assignmentOf,
  ENDLESS_MS,
  planOf,
  runUntil,
  scenario,
  startEngine,
  startTarget,
  step,
  swarmNow,
} from "../support.ts";

const constant = (vus: number, durationMs: number): ConstantVusExecutor => ({ kind: "constant-vus", vus, durationMs });
const COUNTED = step("/{{ vu }}/{{ iterationInTest }}", { timeoutMs: ENDLESS_MS });

/**
 * Returns a handler that delays its responses so that iterations overlap, and tracks peak concurrency overall and per
 * VU.
 */
function slowly(afterMs: number) {
  const open = new Map<string, number>();
  const peak = { users: 0, perUser: 0 };
  const handler: Parameters<typeof startTarget>[0] = (request, response) => {
    const vu = request.url!.split("/")[1]!;
    open.set(vu, (open.get(vu) ?? 0) + 1);
    peak.users = Math.max(peak.users, open.size);
    peak.perUser = Math.max(peak.perUser, open.get(vu)!);
    setTimeout(() => {
      open.set(vu, open.get(vu)! - 1);
      if (open.get(vu) === 0) open.delete(vu);
      response.end();
    }, afterMs);
  };
  return { handler, peak };
}

const usersOf = (urls: readonly string[]) => new Set(urls.map((url) => Number(url.split("/")[1])));
const numbersOf = (urls: readonly string[]) => urls.map((url) => Number(url.split("/")[2]));

suite("closed model", { concurrency: 3 }, () => {
  test("VUs take the rows of a data table in round-robin order across several workers", async () => {
    await using target = await startTarget();
    const rows = Array.from({ length: 12 }, (_, i) => [String(i)]);
    const plan = planOf(target.url, scenario(constant(3, ENDLESS_MS), [step("/{{ vu }}/{{ id }}")]));
    const takenBy = (vu) => numbersOf(target.seen.filter((url) => url.startsWith(`/${vu}/`)));
    const haveWrapped = () => [0, 1, 2].every((vu) => takenBy(vu).length > 4);
    await runUntil(
      "each VU has used up its rows",
      haveWrapped,
      { ...plan, data: { ids: { fields: ["id"], rows } } },
      { workers: 2 },
    );
    for (const vu of [0, 1, 2]) {
      const taken = takenBy(vu);
      assert.deepEqual(
        taken,
        taken.map((_, n) => (vu + 3 * n) % 12),
      );
    }
  });

  test("each VU has one iteration in flight at a time, across several workers", async () => {
    const { handler, peak } = slowly(20);
    await using target = await startTarget(handler);
    const plan = planOf(target.url, scenario(constant(6, ENDLESS_MS), [COUNTED], { gracefulStopMs: 60_000 }));
    const isEnough = () => peak.users >= 6 && target.seen.length >= 120;
    const { last } = await runUntil("all VUs iterate", isEnough, plan, { workers: 2 });
    const { scheduled, started, completed, interrupted } = last.totals.scenarios[0]!;
    assert.deepEqual(usersOf(target.seen), new Set([0, 1, 2, 3, 4, 5]));
    assert.deepEqual(peak, { users: 6, perUser: 1 });
    assert.equal(started, target.seen.length);
    assert.equal(scheduled, started);
    assert.equal(completed, started);
    assert.equal(interrupted, 0);
    assert.ok(!last.totals.series.some(({ metric }) => metric === "vus_moved"), "no VU counts as moved");
    assert.equal(new Set(numbersOf(target.seen)).size, target.seen.length);
  });

  test("a VU that moves to another agent overlaps by at most one iteration and repeats no iteration number", async () => {
    const { handler, peak } = slowly(5);
    await using target = await startTarget(handler);
    await using left = startEngine({ member: "left" });
    await using right = startEngine({ member: "right" });
    await Promise.all([left.startThreads(), right.startThreads()]);
    const base = assignmentOf(
      planOf(target.url, scenario(constant(8, ENDLESS_MS), [COUNTED], { gracefulStopMs: 60_000 })),
      100,
    );
    const [all, none] = cut([1, 0]);
    const [half, other] = cut([1, 1]);
    const assign = (moveAtMs: number, endAtMs = base.endAtMs) => {
      const segments = (first: typeof all, then: typeof all) => [
        { fromMs: base.startAtMs, stripe: first! },
        { fromMs: moveAtMs, stripe: then! },
      ];
      left.engine.assign({ ...base, endAtMs, segments: segments(all, half) });
      right.engine.assign({ ...base, endAtMs, segments: segments(none, other) });
    };
    assign(base.endAtMs);
    await until("all VUs iterate", () => usersOf(target.seen).size === 8);
    // Both threads must know of the move before it is due.
    const moveAtMs = swarmNow() + 2500;
    assign(moveAtMs);
    await until("the second agent iterates", () =>
      right.snapshots.some(({ totals }) => totals.scenarios[0].started > 0),
    );
    // A VU moves when its iteration ends, and one that is still in it at the end of the run has not moved.
    const sentSoFar = target.seen.length;
    await until("all VUs iterate again", () => usersOf(target.seen.slice(sentSoFar + 100)).size === 8);
    assign(moveAtMs, swarmNow());
    const [kept, moved] = (await Promise.all([left.done, right.done])).map(({ totals }) => totals.scenarios[0]!);
    assert.equal(kept!.started + moved!.started, target.seen.length);
    assert.ok(moved!.started > 0, "no VU moved");
    const counted = (await left.done).totals.series.find(({ metric }) => metric === "vus_moved");
    assert.equal(counted.value.sum, [...usersOf(target.seen)].filter((v) => owns(other!, v)).length);
    assert.ok([...usersOf(target.seen)].some((v) => owns(half!, v)));
    assert.equal(new Set(numbersOf(target.seen)).size, target.seen.length);
    // A VU's last iteration on the old agent may overlap with its first on the new agent.
    assert.ok(peak.perUser <= 2, `${peak.perUser} at once`);
  });

  test("VUs whose URL is blocked keep iterating without monopolizing the thread", async () => {
    await using target = await startTarget();
    await using other = await startTarget();
    await using harness = startEngine();
    const { engine, engineErrors, snapshots } = harness;
    await harness.startThreads();
    const assignment = assignmentOf(planOf(target.url, scenario(constant(3, ENDLESS_MS), [step(other.url)])), 0);
    engine.assign(assignment);
    await until("the VUs iterate again", () => snapshots.at(-1)?.totals.scenarios[0].started > 3);
    engine.assign({ ...assignment, endAtMs: swarmNow() });
    const { started, completed } = (await harness.done).totals.scenarios[0]!;
    assert.equal(completed, started);
    assert.ok(started <= 3 * (swarmNow() - assignment.startAtMs), `${started} iterations`);
    assert.deepEqual([engineErrors, target.seen, other.seen], [[], [], []]);
  });

  test("iterations still running after the graceful stop are interrupted", async () => {
    await using target = await startTarget(() => {});
    const plan = planOf(target.url, scenario(constant(4, ENDLESS_MS), [COUNTED], { gracefulStopMs: 100 }));
    const { last } = await runUntil("all VUs wait", () => target.seen.length >= 4, plan);
    const { started, completed, interrupted } = last.totals.scenarios[0]!;
    assert.deepEqual([started, completed, interrupted], [4, 0, 4]);
  });

  test("ramped-down VUs are interrupted after gracefulRampDown, and the remaining VUs continue", async () => {
    await using target = await startTarget(() => {});
    const executor: RampingVusExecutor = {
      kind: "ramping-vus",
      startVUs: 5,
      stages: [
        { durationMs: 0, target: 5 },
        { durationMs: 600_000, target: 5 },
        { durationMs: 0, target: 2 },
        { durationMs: 600_000, target: 2 },
      ],
      gracefulRampDownMs: 50,
    };
    await using harness = startEngine();
    await harness.startThreads();
    const plan = planOf(target.url, scenario(executor, [COUNTED], { gracefulStopMs: 800 }));
    harness.engine.assign(assignmentOf(plan, 100));
    await until("all VUs wait", () => target.seen.length === 5);
    // The test moves the swarm's clock into the second stage, and then past the end.
    harness.engine.setClockOffset(600_000);
    const totals = () => harness.snapshots.at(-1)?.totals.scenarios[0];
    await until("VUs are interrupted", () => totals()?.interrupted > 0);
    assert.deepEqual([totals().started, totals().interrupted], [5, 3]);
    harness.engine.setClockOffset(1_200_000);
    const last = await harness.done;
    assert.deepEqual(usersOf(target.seen), new Set([0, 1, 2, 3, 4]));
    assert.equal(last.totals.scenarios[0]!.interrupted, 5);
  });
});
