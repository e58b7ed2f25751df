// Tests that late arrivals are made up within the allowed excess of the rate, and before their deadline.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LateBacklog } from "../../../node/plan/schedule/late-backlog.ts";
import { cut, WHOLE_CIRCLE } from "../../../node/plan/schedule/stripe.ts";

const constant = (rate) => ({
  curve: { startPerSecond: rate, stages: [{ durationMs: 10_000, targetPerSecond: rate }] },
});
const SCHEDULE = {
  executor: constant(1_000),
  factors: [],
  segments: [{ fromMs: 0, stripe: WHOLE_CIRCLE }],
  startMs: 0,
  endMs: 10_000,
  hardEndMs: 20_000,
  gracefulStopMs: 10_000,
};
const HALF_SHARE = { segments: [{ fromMs: 0, stripe: cut([1, 1])[0] }] };
const HALF_RATE = { factors: [{ fromMs: 0, factor: 0.5 }] };

function backlogOf(count, more = {}) {
  const backlog = new LateBacklog({ ...SCHEDULE, ...more });
  for (let k = 0; k < count; k++) backlog.add({ k, atMs: k }, k + 100);
  return backlog;
}

function startsInSecond(backlog, fromMs) {
  const { size } = backlog;
  for (let nowMs = fromMs; nowMs < fromMs + 1_000; nowMs++) while (backlog.claimSlot(nowMs)) backlog.shift();
  return size - backlog.size;
}

for (const [when, fromMs, perSecond] of [
  ["during the scenario", 3_000, 40],
  ["after the scenario's end", 10_000, 1_000],
]) {
  test(`a stall ${when} is followed by no burst of late arrivals`, () => {
    const backlog = backlogOf(2_000);
    backlog.claimSlot(fromMs);
    const starts = startsInSecond(backlog, fromMs + 400);
    assert.ok(starts >= perSecond && starts <= 1.03 * perSecond, `${starts}`);
  });

  test(`half the share or half the rate makes up half as much ${when}`, () => {
    for (const change of [HALF_SHARE, HALF_RATE]) {
      const backlog = backlogOf(2_000);
      backlog.claimSlot(fromMs);
      backlog.retarget({ ...SCHEDULE, ...change });
      const starts = startsInSecond(backlog, fromMs);
      assert.ok(Math.abs(starts - perSecond / 2) <= 2, `${starts}`);
    }
  });
}

test("the longest delay uses up its part of the excess for a whole second, and is then forgotten", () => {
  for (const [lateMs, starts] of [
    [2, 40],
    [22, 20],
    [45, 0],
    [900, 0],
  ]) {
    const backlog = backlogOf(200);
    backlog.onDelay(3_240, lateMs);
    backlog.onDelay(3_240, Math.min(lateMs, 3));
    assert.deepEqual([startsInSecond(backlog, 3_240), startsInSecond(backlog, 4_272)], [starts, 40]);
  }
});

test("an arrival is late after 50 ms, and such a stall halves the limit and pauses the making up", () => {
  const backlog = backlogOf(10);
  assert.deepEqual(
    [50, 51, 26, 25].map((lateMs) => backlog.isLate(3_000 - lateMs, 3_000)),
    [false, true, true, false],
  );
  assert.equal(startsInSecond(backlog, 3_000), 0);
});

test("only a low rate lets an arrival be later, by what rounding up to a whole arrival allows", () => {
  for (const [rate, limitMs] of [
    [1, 1_000],
    [4, 250],
    [21, 50],
  ]) {
    const backlog = backlogOf(0, { executor: constant(rate) });
    assert.deepEqual([backlog.isInTime(0, limitMs - 1), backlog.isInTime(0, limitMs + 1)], [true, false]);
  }
});

test("a backlog holds two seconds of its own share, and adopted arrivals beyond that", () => {
  for (const [more, size] of [
    [HALF_SHARE, 1_000],
    [HALF_RATE, 1_000],
    [{ executor: constant(1) }, 4],
  ]) {
    const backlog = backlogOf(1_100, more);
    assert.deepEqual([backlog.size, backlog.adopt(4_000, 2_000)], [size, { atMs: 2_000, isKept: true }]);
  }
});

test("a backlog keeps its size after the rate is lowered, until its older arrivals are made up", () => {
  const backlog = backlogOf(600, { factors: [{ fromMs: 3_000, factor: 0.1 }] });
  let k = 3_000;
  while (backlog.add({ k, atMs: 4_000 }, 4_100)) k++;
  assert.equal(backlog.size, 2_000);
  backlog.remove(({ atMs }) => atMs < 3_000);
  assert.equal(backlog.add({ k, atMs: 4_000 }, 4_100), false);
});

test("a change of the rate after the scenario's end applies to what is still made up", () => {
  const factors = [
    { fromMs: 11_000, factor: 0 },
    { fromMs: 12_000, factor: 0.1 },
  ];
  const backlog = backlogOf(2_000, { factors });
  const starts = [10_000, 11_001, 12_001].map((fromMs) => startsInSecond(backlog, fromMs));
  assert.ok(
    [1_000, 0, 100].every((wanted, i) => Math.abs(starts[i] - wanted) <= 1),
    `${starts}`,
  );
});

for (const [what, more, closesMs, acceptsUntilMs, openUntilMs] of [
  ["halfway through the graceful stop", {}, 15_000, 15_000, 10_000],
  ["at a stop", { endMs: 9_900 }, 9_900, 9_900, 9_900],
  [
    "when its agent leaves, but collects arrivals to hand over",
    { endMs: 5_000, late: { handsOver: true, expectsUntilMs: 0 } },
    5_000,
    15_000,
    5_000,
  ],
  [
    "on time although a leaver may hand over more",
    { late: { handsOver: false, expectsUntilMs: 60_000 } },
    15_000,
    15_000,
    15_000,
  ],
]) {
  test(`a backlog closes ${what}`, () => {
    const backlog = backlogOf(1, more);
    assert.deepEqual([backlog.isClosed(closesMs - 5), backlog.isClosed(closesMs)], [false, true]);
    assert.deepEqual(
      [backlog.adopt(1, acceptsUntilMs - 1).isKept, backlog.adopt(2, acceptsUntilMs).isKept],
      [true, false],
    );
    assert.equal(backlog.openUntilMs, openUntilMs);
  });
}

test("an arrival that has started is neither handed over nor queued again", () => {
  const backlog = backlogOf(6);
  backlog.shift();
  backlog.shift();
  assert.deepEqual(
    backlog.remove(({ k }) => k % 2 === 0).map(({ k }) => k),
    [2, 4],
  );
  assert.deepEqual([backlog.shift().k, backlog.shift().k, backlog.size], [3, 5, 0]);
});
