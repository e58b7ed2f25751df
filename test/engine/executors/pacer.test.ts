// Tests which arrivals the pacer starts, defers and drops across stalls, share changes, lease lapses and stops.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type ArrivalSink, Pacer } from "../../../node/engine/executors/pacer.ts";
import { RateCurve } from "../../../node/plan/schedule/curve.ts";
import { LATE_LIMIT_MS } from "../../../node/plan/schedule/late-backlog.ts";
import { OwnArrivals, type Segment } from "../../../node/plan/schedule/schedule.ts";
import { cut, owns } from "../../../node/plan/schedule/stripe.ts";
import { ALL } from "../support.ts";

const START = 1_000_000;
const FOREVER = Number.POSITIVE_INFINITY;
const whole: Segment[] = [{ fromMs: 0, stripe: ALL }];

class Recorder implements ArrivalSink {
  readonly started: { k: number; atMs: number; onMs: number }[] = [];
  readonly dropped = { late: 0, stopped: 0 };
  nowMs = 0;
  resumeAtMs = 0;
  isClaimed = false;

  start(k: number, atMs: number): void {
    this.#releaseClaim();
    this.started.push({ k, atMs, onMs: this.nowMs });
  }

  isLate(atMs: number, nowMs: number): boolean {
    return nowMs - atMs > LATE_LIMIT_MS;
  }

  defer(): void {
    this.drop("late");
  }

  drop(reason: "late" | "stopped"): void {
    this.#releaseClaim();
    this.dropped[reason]++;
  }

  taken(nextAtMs: number): void {
    assert.ok(!this.isClaimed);
    this.isClaimed = true;
    this.resumeAtMs = nextAtMs;
  }

  advanced(atMs: number): void {
    this.resumeAtMs = atMs;
  }

  #releaseClaim(): void {
    assert.ok(this.isClaimed, "the arrival was not claimed first, so a crash here would lose or repeat it");
    this.isClaimed = false;
  }

  get ks(): number[] {
    return this.started.map(({ k }) => k);
  }
}

/** Yields the instant half a millisecond after each arrival, at a rate of 1,000 arrivals per second. */
function* ticks(from: number, to: number): Generator<number> {
  for (let atMs = from; atMs < to; atMs++) yield atMs + 0.5;
}

/** Creates a pacer with `perSecond` arrivals per second for `seconds`, and a recorder that receives them. */
function setUp(perSecond: number, seconds: number, segments = whole, endAtMs = FOREVER) {
  const curve = new RateCurve({
    startPerSecond: perSecond,
    stages: [{ durationMs: seconds * 1000, targetPerSecond: perSecond }],
  });
  const pacer = new Pacer(new OwnArrivals(curve, START, segments, START), endAtMs);
  const taken = new Recorder();
  const turn = (atMs: number, limit = 1_000_000): boolean => {
    taken.nowMs = START + atMs;
    return pacer.turn(START + atMs, limit, taken);
  };
  return { pacer, taken, turn };
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

test("no arrival starts before it is due, and due arrivals start in order", () => {
  const { taken, turn, pacer } = setUp(100, 1);
  assert.equal(turn(-1), false);
  assert.deepEqual(taken.ks, []);
  assert.equal(pacer.nextAtMs(), START);
  turn(0);
  assert.deepEqual(taken.ks, [0]);
  turn(9);
  assert.deepEqual(taken.ks, [0]);
  turn(35);
  assert.deepEqual(taken.ks, [0, 1, 2, 3]);
  assert.equal(pacer.nextAtMs(), START + 40);
});

test("every arrival of the curve starts exactly once", () => {
  const { taken, turn, pacer } = setUp(1000, 2);
  for (let atMs = 0.5; atMs < 2_010; atMs += 7) turn(atMs);
  assert.deepEqual(taken.ks, range(0, 2_000));
  assert.equal(pacer.nextAtMs(), FOREVER);
});

for (const { stallMs, late } of [
  { stallMs: 0, late: 0 },
  { stallMs: LATE_LIMIT_MS, late: 0 },
  { stallMs: LATE_LIMIT_MS + 10, late: 10 },
  { stallMs: 700, late: 650 },
  { stallMs: 5_000, late: 4_950 },
]) {
  test(`a stall of ${stallMs} ms defers ${late} arrivals and starts the rest`, () => {
    const { taken, turn } = setUp(1000, 10);
    for (const atMs of ticks(0, 1_000)) turn(atMs);
    const before = taken.started.length;
    turn(999.5 + stallMs);
    assert.equal(taken.dropped.late, late);
    assert.equal(taken.started.length - before, stallMs - late);
  });

  test(`after a stall of ${stallMs} ms, no second exceeds 1.05 times the rate`, () => {
    const { taken, turn } = setUp(1000, 10);
    for (let atMs = 0; atMs <= 10_000; atMs += atMs === 1_000 ? Math.max(1, stallMs) : 1) turn(atMs);
    let first = 0;
    taken.started.forEach(({ onMs }, i) => {
      while (taken.started[first]!.onMs <= onMs - 1_000) first++;
      assert.ok(i - first + 1 <= 1_050, `${i - first + 1} in the second before ${onMs - START}`);
    });
  });
}

test("a turn starts no more than its limit and reports that more arrivals are due", () => {
  const { taken, turn } = setUp(10_000, 1);
  assert.equal(turn(20, 64), true);
  assert.equal(taken.ks.length, 64);
  assert.equal(turn(20, 64), true);
  assert.equal(turn(20, 64), true);
  assert.equal(turn(20, 64), false);
  assert.deepEqual(taken.ks, range(0, 201));
});

test("overdue arrivals follow a change of the share that is learnt late", () => {
  const [left, right] = cut([1, 1]);
  const { taken, turn, pacer } = setUp(1000, 1, [{ fromMs: 0, stripe: left! }]);
  for (const atMs of ticks(0, 100)) turn(atMs);
  // The update comes at 120 ms, when another agent already owns the old share.
  pacer.retarget([{ fromMs: START + 110.5, stripe: right! }], taken);
  for (const atMs of ticks(120, 1_000)) turn(atMs, 5);
  const expected = range(0, 1_000).filter((k) => owns(k <= 110 ? left! : right!, k));
  assert.deepEqual(taken.ks, expected);
  assert.deepEqual(taken.dropped, { late: 0, stopped: 0 });
});

test("arrivals that are too late when the share changes are deferred", () => {
  const { taken, pacer, turn } = setUp(1000, 1);
  pacer.retarget(whole, taken);
  turn(200.5);
  assert.equal(taken.dropped.late, 151);
  assert.deepEqual(taken.ks, range(151, 201));
});

test("shares that change at an agreed instant neither skip nor repeat an arrival", () => {
  const [first, second, third] = cut([3, 1, 2]);
  const [half, other] = cut([1, 1]);
  const change = START + 500.25;
  const owners = [
    setUp(1000, 1, [
      { fromMs: 0, stripe: first! },
      { fromMs: change, stripe: half! },
    ]),
    setUp(1000, 1, [{ fromMs: 0, stripe: second! }]),
    setUp(1000, 1, [
      { fromMs: 0, stripe: third! },
      { fromMs: change, stripe: other! },
    ]),
  ];
  for (let atMs = 0; atMs <= 1_000; atMs += 3) {
    // The second pacer learns of the change only after the run has started.
    if (atMs === 450) {
      const known = [
        { fromMs: 0, stripe: second! },
        { fromMs: change, stripe: { low: 0, width: 0 } },
      ];
      owners[1]!.pacer.retarget(known, owners[1]!.taken);
    }
    for (const { turn } of owners) turn(atMs);
  }
  const all = owners.flatMap(({ taken }) => taken.ks).sort((a, b) => a - b);
  assert.deepEqual(all, range(0, 1_000));
});

/**
 * The lease lapses at 100.5 ms, at 1,000 arrivals per second. Each row holds a label, the end of the lapse, the time of
 * the last turn, the number of deferred arrivals and the first arrival after the lapse.
 */
for (const [what, toMs, takenMs, late, next] of [
  ["unstarted arrivals from before it are deferred", 300.5, 90.5, 10, 301],
  ["arrivals that have started are not deferred", 300.5, 100.5, 0, 301],
  ["an arrival exactly at its end is kept", 300, 100.5, 0, 300],
  ["a length of zero changes nothing", 100.5, 100.5, 0, 101],
  ["an end beyond the curve leaves no arrival", 5_000, 100.5, 0, null],
] as const) {
  test(`a lease lapse skips the arrivals within it, and ${what}`, () => {
    const { taken, turn, pacer } = setUp(1000, 1);
    for (const atMs of ticks(0, takenMs + 0.5)) turn(atMs);
    const before = taken.started.length;
    pacer.lapse(START + 100.5, START + toMs, taken);
    assert.deepEqual(taken.dropped, { late, stopped: 0 });
    assert.equal(pacer.nextAtMs(), next === null ? FOREVER : START + next);
    assert.equal(taken.resumeAtMs, pacer.nextAtMs());
    for (const atMs of ticks(Math.floor(toMs), 1_010)) turn(atMs);
    assert.deepEqual(taken.ks.slice(before), next === null ? [] : range(next, 1_000));
    assert.deepEqual(taken.dropped, { late, stopped: 0 });
  });
}

test("a lapse that is reported in several calls has the same effect as one call", () => {
  const { taken, turn, pacer } = setUp(1000, 1);
  for (const atMs of ticks(0, 90)) turn(atMs);
  for (const toMs of [110.5, 150.5, 150.5, 299.5]) pacer.lapse(START + 100.5, START + toMs, taken);
  turn(320.5);
  assert.equal(taken.dropped.late, 11);
  assert.deepEqual(taken.ks, [...range(0, 90), ...range(300, 321)]);
});

test("arrivals at or after the end are neither started nor dropped", () => {
  const { taken, turn, pacer } = setUp(1000, 1, whole, START + 300);
  for (const atMs of ticks(0, 1_000)) turn(atMs);
  assert.deepEqual(taken.ks, range(0, 300));
  assert.deepEqual(taken.dropped, { late: 0, stopped: 0 });
  assert.equal(pacer.nextAtMs(), FOREVER);
});

test("an arrival that was due before the end still starts just after the end", () => {
  const { taken, turn } = setUp(1000, 1, whole, START + 300);
  for (const atMs of ticks(0, 280)) turn(atMs);
  turn(301);
  assert.deepEqual(taken.ks, range(0, 300));
});

test("a stop in the past starts nothing more and drops the arrivals that were due before it", () => {
  const { taken, turn, pacer } = setUp(1000, 1);
  for (const atMs of ticks(0, 101)) turn(atMs);
  pacer.end(START + 109.5, true, taken);
  turn(120);
  assert.deepEqual(taken.ks, range(0, 101));
  assert.deepEqual(taken.dropped, { late: 0, stopped: 9 });
  assert.equal(pacer.nextAtMs(), FOREVER);
});

test("an end that is no stop leaves the overdue arrivals to start", () => {
  const { taken, turn, pacer } = setUp(1000, 1, whole, START + 300);
  for (const atMs of ticks(0, 290)) turn(atMs);
  pacer.end(START + 300, false, taken);
  turn(301);
  assert.deepEqual(taken.ks, range(0, 300));
});

test("the resume time is the due time of the first unhandled arrival", () => {
  const { taken, turn } = setUp(100, 1);
  turn(35);
  assert.equal(taken.resumeAtMs, START + 40);
  turn(990);
  assert.equal(taken.resumeAtMs, FOREVER);
});

test("at every instant, the arrivals started by all owners equal the area under the rate curve", () => {
  const stages = [
    { durationMs: 2_000, targetPerSecond: 900 },
    { durationMs: 0, targetPerSecond: 300 },
    { durationMs: 1_000, targetPerSecond: 300 },
    { durationMs: 3_000, targetPerSecond: 0 },
  ];
  const curve = new RateCurve({ startPerSecond: 100, stages });
  const area = (s: number): number => {
    const first = Math.min(s, 2);
    const second = Math.min(Math.max(0, s - 2), 1);
    const third = Math.min(Math.max(0, s - 3), 3);
    return 100 * first + 200 * first ** 2 + 300 * second + 300 * third - 50 * third ** 2;
  };
  const owners = cut([1, 5, 2]).map((stripe) => ({
    pacer: new Pacer(new OwnArrivals(curve, START, [{ fromMs: 0, stripe }], START), FOREVER),
    taken: new Recorder(),
  }));
  for (let ms = 0.37; ms < 6_000; ms += 0.73) {
    for (const { pacer, taken } of owners) pacer.turn(START + ms, 1_000, taken);
    const started = owners.reduce((sum, { taken }) => sum + taken.started.length, 0);
    assert.equal(started, Math.floor(area(ms / 1000)) + 1, `${ms} ms`);
  }
});
