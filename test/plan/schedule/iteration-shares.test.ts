// Tests that each fixed iteration is assigned exactly once, however the circle is divided into stripes.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  hasFixedIterations,
  assignedIterations,
  iterationsDue,
  IterationPool,
} from "../../../node/plan/schedule/iteration-shares.ts";
import { CIRCLE, cut } from "../../../node/plan/schedule/stripe.ts";
import type { IterationsExecutor } from "../../../node/plan/types.ts";

const shared = (vus: number, iterations: number): IterationsExecutor => ({
  kind: "shared-iterations",
  vus,
  iterations,
  maxDurationMs: 1_000,
});
const perVu = (vus: number, iterations: number): IterationsExecutor => ({
  ...shared(vus, iterations),
  kind: "per-vu-iterations",
});

const WEIGHTS: readonly (readonly number[])[] = [
  [1],
  [1, 1],
  [1, 2, 3],
  [0, 5, 0, 1],
  [7, 1, 1, 4, 2, 9, 3],
  Array<number>(200).fill(1),
];

for (const [vus, iterations] of [
  [1, 1],
  [1, 1_000],
  [3, 3],
  [7, 1_000],
  [10, 12_345],
  [64, 64],
  [500, 9_999],
] as const) {
  test(`each of ${iterations} iterations shared by ${vus} VUs is assigned to one owner, whatever the weights`, () => {
    for (const weights of WEIGHTS) {
      const taken: number[] = [];
      for (const stripe of cut(weights)) {
        const assigned = assignedIterations(shared(vus, iterations), stripe);
        if (assigned === 0) continue;
        const pool = new IterationPool(stripe, vus, 0);
        for (let i = 0; i < assigned; i++) taken.push(pool.take());
      }
      assert.deepEqual(
        taken.sort((a, b) => a - b),
        Array.from({ length: iterations }, (_, k) => k),
      );
    }
  });

  test(`with ${vus} VUs of ${iterations} iterations each, the owners' counts add up to the total`, () => {
    for (const weights of WEIGHTS) {
      const assigned = cut(weights).reduce(
        (sum, stripe) => sum + assignedIterations(perVu(vus, iterations), stripe),
        0,
      );
      assert.equal(assigned, iterationsDue(perVu(vus, iterations)));
    }
  });
}

test("a pool that is resumed partway continues with the next iteration", () => {
  const [, stripe] = cut([2, 3, 1]);
  const whole = new IterationPool(stripe!, 20, 0);
  const numbers = Array.from({ length: 60 }, () => whole.take());
  for (const taken of [0, 1, 7, 8, 9, 31, 59])
    assert.equal(new IterationPool(stripe!, 20, taken).take(), numbers[taken]);
});

test("an empty stripe is assigned no iterations, and the full circle all of them", () => {
  assert.equal(assignedIterations(shared(10, 100), { low: 0, width: 0 }), 0);
  assert.equal(assignedIterations(shared(10, 100), { low: 0, width: CIRCLE }), 100);
});

test("only shared-iterations and per-vu-iterations have fixed iterations", () => {
  assert.ok(hasFixedIterations(shared(1, 1)) && hasFixedIterations(perVu(1, 1)));
  assert.ok(!hasFixedIterations({ kind: "constant-vus", vus: 1, durationMs: 1 }));
});
