// Virtual users in real load threads: how many at once, each one at a time, with numbers of their own.

import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { cut, owns } from "../../../node/plan/schedule/stripe.ts";
import type { ConstantVusExecutor, RampingVusExecutor } from "../../../node/plan/types.ts";
import { assignmentOf, planOf, run, scenario, startEngine, startTarget, step } from "../support.ts";

const constant = (vus: number, durationMs: number): ConstantVusExecutor => ({ kind: "constant-vus", vus, durationMs });
const COUNTED = step("/{{ vu }}/{{ iterationInTest }}");

/** An answer after a while, so that iterations overlap; keeps count of those open at the same time, by user. */
function slowly(afterMs: number) {
  const open = new Map<string, number>();
  const most = { users: 0, perUser: 0 };
  const answer: Parameters<typeof startTarget>[0] = (request, response) => {
    const vu = request.url!.split("/")[1]!;
    open.set(vu, (open.get(vu) ?? 0) + 1);
    most.users = Math.max(most.users, open.size);
    most.perUser = Math.max(most.perUser, open.get(vu)!);
    setTimeout(() => {
      open.set(vu, open.get(vu)! - 1);
      if (open.get(vu) === 0) open.delete(vu);
      response.end();
    }, afterMs);
  };
  return { answer, most };
}

const usersOf = (urls: readonly string[]) => new Set(urls.map((url) => Number(url.split("/")[1])));
const numbersOf = (urls: readonly string[]) => urls.map((url) => Number(url.split("/")[2]));

suite("closed model", { concurrency: 3 }, () => {
  test("users take the rows of a table in turn, over several workers", async () => {
    await using target = await startTarget();
    const rows = Array.from({ length: 12 }, (_, i) => [String(i)]);
    const plan = planOf(target.url, scenario(constant(3, 500), [step("/{{ vu }}/{{ id }}")]));
    await run({ ...plan, data: { ids: { fields: ["id"], rows } } }, { workers: 2 });
    for (const vu of [0, 1, 2]) {
      const taken = numbersOf(target.seen.filter((url) => url.startsWith(`/${vu}/`)));
      assert.deepEqual(
        taken,
        taken.map((_, n) => (vu + 3 * n) % 12),
      );
      assert.ok(taken.length > 1, `user ${vu} started ${taken.length}`);
    }
  });

  test("a number of users each have one iteration in flight, over several workers", async () => {
    const { answer, most } = slowly(20);
    await using target = await startTarget(answer);
    const { last } = await run(planOf(target.url, scenario(constant(6, 800), [COUNTED])), { workers: 2 });
    const { scheduled, started, completed, interrupted } = last.totals.scenarios[0]!;
    assert.deepEqual(usersOf(target.seen), new Set([0, 1, 2, 3, 4, 5]));
    assert.deepEqual(most, { users: 6, perUser: 1 });
    assert.equal(started, target.seen.length);
    assert.equal(scheduled, started);
    assert.equal(completed, started);
    assert.equal(interrupted, 0);
    assert.equal(new Set(numbersOf(target.seen)).size, target.seen.length);
  });

  test("a user that moves to another agent lives in one place at a time and repeats no number", async () => {
    const { answer, most } = slowly(5);
    await using target = await startTarget(answer);
    await using left = startEngine({ member: "left" });
    await using right = startEngine({ member: "right" });
    await Promise.all([left.warmUp(), right.warmUp()]);
    const base = assignmentOf(planOf(target.url, scenario(constant(8, 1_500), [COUNTED])), 100);
    const [all, none] = cut([1, 0]);
    const [half, other] = cut([1, 1]);
    const segments = (first: typeof all, then: typeof all) => [
      { fromMs: base.startAtMs, stripe: first! },
      { fromMs: base.startAtMs + 700, stripe: then! },
    ];
    left.engine.assign({ ...base, segments: segments(all, half) });
    right.engine.assign({ ...base, segments: segments(none, other) });
    const [kept, moved] = (await Promise.all([left.done, right.done])).map(({ totals }) => totals.scenarios[0]!);
    assert.equal(kept!.started + moved!.started, target.seen.length);
    assert.ok(moved!.started > 0, "nobody moved");
    assert.ok([...usersOf(target.seen)].some((v) => owns(half!, v)));
    assert.equal(new Set(numbersOf(target.seen)).size, target.seen.length);
    // The last iteration on the old agent may overlap with the first on the new one.
    assert.ok(most.perUser <= 2, `${most.perUser} at once`);
  });

  test("users whose target is blocked start again, but do not take the thread for themselves", async () => {
    await using target = await startTarget();
    const plan = planOf(target.url, scenario(constant(3, 1_500), [COUNTED]));
    const { last, faults } = await run(plan, { guard: { allow: [] } });
    const { started, completed } = last.totals.scenarios[0]!;
    assert.equal(completed, started);
    assert.ok(started > 3 && started <= 3 * 1_500, `${started} iterations`);
    assert.deepEqual([faults, target.seen], [[], []]);
  });

  test("iterations still running after the graceful stop are interrupted", async () => {
    await using target = await startTarget(() => {});
    const plan = planOf(target.url, scenario(constant(4, 300), [COUNTED], { gracefulStopMs: 100 }));
    const { last } = await run(plan);
    const { started, completed, interrupted } = last.totals.scenarios[0]!;
    assert.deepEqual([started, completed, interrupted], [4, 0, 4]);
  });

  test("users that are ramped away are interrupted when their time is over, the others go on", async () => {
    await using target = await startTarget(() => {});
    const executor: RampingVusExecutor = {
      kind: "ramping-vus",
      startVUs: 5,
      stages: [
        { durationMs: 0, target: 5 },
        { durationMs: 200, target: 5 },
        { durationMs: 0, target: 2 },
        { durationMs: 500, target: 2 },
      ],
      gracefulRampDownMs: 50,
    };
    await using harness = startEngine();
    await harness.warmUp();
    const plan = planOf(target.url, scenario(executor, [COUNTED], { gracefulStopMs: 800 }));
    harness.engine.assign(assignmentOf(plan, 100));
    const last = await harness.done;
    assert.deepEqual(usersOf(target.seen), new Set([0, 1, 2, 3, 4]));
    assert.equal(last.totals.scenarios[0]!.interrupted, 5);
    const early = harness.snapshots.find(({ done }) => !done)!.totals.scenarios[0]!;
    assert.deepEqual([early.started, early.interrupted], [5, 3]);
  });
});
