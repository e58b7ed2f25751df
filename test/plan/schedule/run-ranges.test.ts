// Tests that orders neither duplicate nor lose a range, and are confirmed when the core waits for that.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RunRanges } from "../../../node/plan/schedule/run-ranges.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";

const range = (vu, from, to, pool = 0) => ({ pool, vu, from, to });
const order = (sequence, more) => ({
  orders: [{ sequence, release: [], limits: [Infinity], add: [], ...more }],
  handsOver: false,
  isInSwarm: true,
});

/** Returns the ranges of an agent that has the ten iterations of VU 0, and not those of VU 1. */
function setUp(applied) {
  const executor = { kind: "shared-iterations", vus: 2, iterations: 20 };
  const ranges = new RunRanges({ scenarios: [{ executor }], data: {} }, 2, applied);
  ranges.tables[0].deal(0, cut([1, 1])[0]);
  return { ranges, table: ranges.tables[0] };
}

for (const [what, more, held, released] of [
  ["a release", { release: [{ pool: 0, vu: 0 }] }, [], [range(0, 1, 10)]],
  ["a release of an absent VU", { release: [{ pool: 0, vu: 1 }] }, [range(0, 1, 10)], []],
  ["a loan", { lend: [range(0, 5, 7)] }, [range(0, 3, 10)], [range(0, 1, 3)]],
  ["a loan of too much", { lend: [range(0, 0, 5)] }, [range(0, 1, 10)], []],
  ["a new range", { add: [range(1, 4, 6)] }, [range(0, 1, 10), range(1, 4, 6)], []],
  ["a second range of a VU", { add: [range(0, 12, 14)] }, [range(0, 1, 10)], [range(0, 12, 14)]],
]) {
  test(`${what} is applied once, and every unused number is given back once`, () => {
    const { ranges, table } = setUp();
    table.take();
    assert.deepEqual([ranges.apply(order(1, more)), ranges.apply(order(1, more))], [true, false]);
    assert.deepEqual(ranges.report("busy"), { applied: 1, held, released, isLimited: [false], isIdle: false });
    assert.deepEqual([ranges.report("done").released, table.hasAny()], [held, false]);
  });
}

test("an order is skipped if an earlier process may have applied it", () => {
  const { ranges, table } = setUp(1);
  for (const sequence of [1, 2]) ranges.apply(order(sequence, { add: [range(1, sequence, 5)] }));
  assert.deepEqual(table.roundsOf(1), { from: 2, to: 5 });
});

test("a lower limit is confirmed, and without a lease only the numbers below it count as dropped", () => {
  for (const hadLease of [true, false]) {
    const { ranges, table } = setUp();
    assert.deepEqual(
      [5, 6, 6, 3].map((limit, i) => ranges.apply(order(i + 1, { limits: [limit] }))),
      [true, false, false, true],
    );
    table.take();
    assert.deepEqual([table.drop(0, hadLease), table.drop(0, hadLease)], [hadLease ? 9 : 2, 0]);
  }
});

test("a VU without iterations of its own is reported, even while there are no others to take", () => {
  const { ranges, table } = setUp();
  ranges.apply(order(1, { add: [range(1, 9, 10)] }));
  table.takeOf(1);
  assert.deepEqual(
    [ranges.report("busy").usedUp, ranges.hasIterationsFor(0), ranges.hasIterationsFor(1)],
    [[range(1, 10, 10)], true, false],
  );
  table.release(0);
  assert.deepEqual(
    [ranges.report("idle").usedUp, ranges.hasIterationsFor(0), ranges.expectsMore],
    [[range(1, 10, 10)], false, true],
  );
});

test("a VU that gets more iterations keeps its thread, even if it was released meanwhile", () => {
  for (const release of [[], [{ pool: 0, vu: 1 }]]) {
    const { ranges, table } = setUp();
    ranges.apply(order(1, { add: [range(1, 0, 1)] }));
    table.takeOf(1);
    ranges.apply(order(2, { release, add: [range(1, 5, 9)] }));
    assert.deepEqual([table.threadOf(1), table.left(1)], [0, 4]);
  }
});
