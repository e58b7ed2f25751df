// Tests in virtual time that no row of a `unique` table is used twice, and that few rows are wasted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RowSupply } from "../../../node/engine/data/row-supply.ts";
import { UniqueRows } from "../../../node/engine/data/unique-rows.ts";
import { ScriptNumbers } from "../../../node/engine/executors/script-numbers.ts";
import { UNBOUNDED } from "../../../node/plan/schedule/lease.ts";
import { Ownership } from "../../../node/plan/schedule/ownership.ts";
import { allocateRanges, RangeTable } from "../../../node/plan/schedule/range-table.ts";
import { rowRangesOf } from "../../../node/plan/schedule/row-ranges.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import { forSeeds } from "../../support/random.ts";
import { ALL, planOf, rate, scenario } from "../support.ts";

const DURATION_MS = 10_000;
const constant = (vus) => ({ kind: "constant-vus", vus, durationMs: DURATION_MS });
const shared = (iterations) => ({ kind: "shared-iterations", vus: 2, iterations, maxDurationMs: DURATION_MS });
const reading = (executor, key = "tables") => scenario(executor, [], { [key]: ["t"] });
const upTo = (count) => Array.from({ length: count }, (_, i) => i);
const sorted = (numbers) => numbers.toSorted((a, b) => a - b);

function planWith(rowCount, ...scenarios) {
  const data = { t: { fields: ["id"], rows: [], file: "t", rowCount, order: "unique" } };
  return { ...planOf("http://127.0.0.1", ...scenarios), data };
}

/** Returns one load thread, which owns the whole circle unless `more` gives it segments. */
function threadOf(plan, clock, more = {}, index = 0) {
  const options = { startMs: 0, fromMs: -1, segments: [{ fromMs: 0, stripe: ALL }], lease: () => UNBOUNDED, ...more };
  const ownership = new Ownership(options);
  const rows = new UniqueRows(plan, index, ownership, () => clock.nowMs);
  const takeUpTo = (count) =>
    upTo(count)
      .map(() => rows.take("t", 0, 0))
      .filter((row) => row >= 0);
  return { ownership, rows, takeUpTo };
}

test("scenarios get what they are known to need, and the rest goes to those that may need more", () => {
  const counts = (...args) => rowRangesOf(planWith(...args), "t").map((range) => range?.count ?? null);
  assert.deepEqual(counts(12, reading(shared(6)), scenario(shared(6), []), reading(shared(6))), [6, null, 6]);
  assert.deepEqual(counts(12, reading(shared(2)), reading(shared(10))), [2, 10]);
  assert.deepEqual(counts(6, reading(shared(2)), reading(shared(10))), [1, 5]);
  assert.deepEqual(counts(100, reading(shared(10)), reading(rate(5, 5, DURATION_MS))), [10, 90]);
  assert.deepEqual(counts(114, reading(shared(10)), reading(constant(1)), reading(constant(3))), [10, 26, 78]);
  assert.deepEqual(counts(12, reading(shared(1_000), "vuTables"), reading(shared(10))), [2, 10]);
});

test("numbered iterations use the rows of their scenario, and none beyond them", () => {
  const plan = planWith(12, reading(shared(6)), reading(rate(6, 6, 1_000)));
  const taken = [0, 1].flatMap((index) => upTo(7).map((k) => threadOf(plan, {}, {}, index).rows.take("t", k, 0)));
  assert.deepEqual(taken, [0, 1, 2, 3, 4, 5, -1, 6, 7, 8, 9, 10, 11, -1]);
});

test("a small table is used up at once by the threads that have VUs", () => {
  const plan = planWith(50, reading(constant(2)));
  const threads = cut([1, 1, 1, 1]).map((stripe) =>
    threadOf(plan, { nowMs: 0 }, { segments: [{ fromMs: 0, stripe }] }),
  );
  const taken = threads.map(({ takeUpTo }) => takeUpTo(50));
  assert.deepEqual(
    taken.map(({ length }) => length),
    [25, 0, 25, 0],
  );
  assert.deepEqual(sorted(taken.flat()), upTo(50));
});

test("no row is used twice while threads join, leave and are replaced, and none is wasted if all stay", () => {
  forSeeds(60, (random, seed) => {
    const isCalm = seed % 3 === 0;
    const count = random.integer(1, 3_000);
    const plan = planWith(count, reading(constant(random.integer(1, 30))));
    const clock = { nowMs: 0 };
    const history = upTo(5).map(() => []);
    const threads = upTo(5).map(() => threadOf(plan, clock, { segments: [] }));
    const taken = [];
    for (; clock.nowMs < DURATION_MS; clock.nowMs += 250) {
      if (clock.nowMs === 0 || random.next() < 0.2) {
        cut(threads.map((_, i) => random.integer(i === 0 ? 1 : 0, 2))).forEach((stripe, i) => {
          history[i].push({ fromMs: clock.nowMs, stripe });
          threads[i].ownership.retarget(history[i].slice(-1));
        });
      }
      for (const { takeUpTo } of threads) taken.push(...takeUpTo(random.integer(0, 40)));
      if (isCalm || random.next() > 0.1) continue;
      const i = random.integer(0, 4);
      threads[i] = threadOf(plan, clock, { segments: history[i], fromMs: clock.nowMs + 1 });
    }
    for (const { takeUpTo } of threads) taken.push(...takeUpTo(count));
    assert.equal(new Set(taken).size, taken.length);
    assert.ok(taken.every((row) => row < count));
    if (isCalm) assert.equal(taken.length, count);
  });
});

test("a thread takes no row that was released while it had no lease, even if it missed a lapse", () => {
  const plan = planWith(1_800, reading(constant(1)));
  const clock = { nowMs: 0 };
  let lease = { ...UNBOUNDED, untilMs: 1_000 };
  const { takeUpTo } = threadOf(plan, clock, { lease: () => lease });
  // From row 900 on, one row is released every 10 ms.
  clock.nowMs = 5_000;
  assert.deepEqual(takeUpTo(1_800), upTo(1_001));
  lease = { ...UNBOUNDED, generation: 2, lapsedAtMs: 4_000, renewedAtMs: 4_980, untilMs: 6_000 };
  assert.deepEqual(takeUpTo(1_800), [1_398, 1_399, 1_400]);
});

test("a thread keeps the rows that were released in a lapse if its share has not changed", () => {
  const lease = { generation: 1, lapsedAtMs: -10, renewedAtMs: 500, untilMs: 1_500, shareKeptSinceMs: -900 };
  const { takeUpTo } = threadOf(planWith(1_800, reading(constant(1))), { nowMs: 1_000 }, { lease: () => lease });
  assert.deepEqual(takeUpTo(1_800), upTo(1_001));
});

test("the VUs of a thread that joins wait for its first rows, and running out is noted once", () => {
  const clock = { nowMs: 1_001 };
  const { rows } = threadOf(planWith(1_800, reading(constant(1))), clock, { fromMs: 1_001 });
  assert.equal(rows.mustWait(7, true), true);
  clock.nowMs = 1_010;
  assert.deepEqual([rows.mustWait(7, true), rows.mustWait(8, true)], [false, true]);
  assert.deepEqual([rows.take("t", 0, 8), rows.take("t", 0, 7)], [-1, 1_001]);
  assert.deepEqual([rows.wasStarved(8), rows.wasStarved(8), rows.wasStarved(7)], [true, false, false]);
});

test("a script's VU waits for numbers that may be on their way, and then uses spare ones", () => {
  const pool = { kind: "numbers", scenario: 0, vus: 4, total: 2 ** 40, isMovable: true } as const;
  const table = new RangeTable(pool, allocateRanges(pool, 1));
  const numbers = new ScriptNumbers(table);
  assert.deepEqual(
    [-9_000, 500, 1_000, 1_500, 1_999, 2_000].map((nowMs) => numbers.mustWait(nowMs)),
    [true, true, true, true, true, false],
    "a pause does not use up the wait",
  );
  assert.equal(numbers.take(0), 1e7);
  table.add({ pool: 0, vu: 1, from: 5, to: 100 }, 0);
  assert.deepEqual(
    [numbers.mustWait(2_001), numbers.take(0), numbers.mustWait(2_002), numbers.take(0)],
    [false, 21, false, 25],
  );
  table.setLimit(7);
  assert.deepEqual([numbers.mustWait(3_000), numbers.mustWait(9_000)], [true, true], "the backup has yet to answer");
});

test("a range never hands out a spare number, and both kinds still reach every row of a table", () => {
  const pool = { kind: "numbers", scenario: 0, vus: 1, total: 2 ** 40, isMovable: true } as const;
  const [held, lost] = [0, 1].map(() => new RangeTable(pool, allocateRanges(pool, 1)));
  held.add({ pool: 0, vu: 0, from: 1e7, to: 2e7 }, 0);
  const lists = [held, lost].map((table) => {
    const numbers = new ScriptNumbers(table);
    return Array.from({ length: 500 }, (_, i) => {
      numbers.mustWait(0);
      return numbers.take(i);
    });
  });
  assert.deepEqual([new Set(lists.flat()).size, Math.max(...lists.flat())], [1000, 1e7 + 999]);
  for (const list of lists) assert.equal(new Set(list.map((number) => number % 10)).size, 10);
});

for (const key of ["tables", "vuTables"]) {
  test(`a row of ${key} that was set aside for a VU is neither replaced nor given out twice`, () => {
    const { rows } = threadOf(planWith(1_800, reading(constant(1), key)), { nowMs: 1_020 }, { fromMs: 1_001 });
    assert.deepEqual([rows.mustWait(7, true), rows.mustWait(7, true)], [false, false]);
    assert.deepEqual(
      upTo(3).map((k) => rows.take("t", k, 7)),
      [1_001, 1_002, -1],
    );
    assert.equal(rows.mustWait(7, false), key === "tables", "a VU needs its own row only for its first iteration");
  });
}

test("a VU keeps its row with fixed iterations, and otherwise gets a new one each time that it starts afresh", () => {
  const taken = [shared(9), constant(2), rate(5, 5, DURATION_MS, 2)].map((executor) => {
    const { rows } = threadOf(planWith(10, reading(executor, "vuTables")), { nowMs: 0 });
    return [rows.take("t", 5, 1), rows.take("t", 7, 1)].join();
  });
  assert.deepEqual(taken, ["1,1", "0,1", "0,1"]);
});

test("the rows of scenarios do not overlap, whether there are too few or some to spare", () => {
  for (const count of [7, 500]) {
    const plan = planWith(count, reading(constant(3)), reading(shared(6)), reading(rate(1, 1, DURATION_MS)));
    assert.deepEqual(
      rowRangesOf(plan, "t").flatMap((range) => upTo(range.count).map((i) => range.first + i)),
      upTo(count),
    );
  }
});

test("a pause does not use up the wait for rows, and a thread that has had rows waits anew", () => {
  let [nowMs, vus] = [0, []];
  const supply = new RowSupply(10, { executor: constant(2) }, null, () => nowMs, { vus: () => vus });
  const waitsAt = (atMs) => {
    nowMs = atMs;
    return supply.isFillingUp;
  };
  assert.deepEqual([0, 5000, 5500, 6000, 6500].map(waitsAt), [true, true, true, true, false]);
  vus = [0];
  assert.equal(waitsAt(7000), false);
  vus = [];
  assert.equal(waitsAt(8000), true);
});
