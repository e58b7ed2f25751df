// Tests that each arrival goes to exactly one owner, whatever the shares and however often they change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RateCurve } from "../../../node/plan/schedule/curve.ts";
import {
  losesPositions,
  OwnArrivals,
  type Segment,
  stripeAt,
  withLaterGains,
} from "../../../node/plan/schedule/schedule.ts";
import { CIRCLE, cut } from "../../../node/plan/schedule/stripe.ts";
import type { RateCurveSpec } from "../../../node/plan/types.ts";
import { type Random, forSeeds } from "../../support/random.ts";

const START_MS = 1_700_000_000_000;

function curveOf(random: Random): RateCurve {
  const rate = (): number => random.pick([0, 50, 500, 1000 * random.next()]);
  const spec: RateCurveSpec = {
    startPerSecond: rate(),
    stages: Array.from({ length: random.integer(1, 4) }, () => ({
      durationMs: random.pick([0, 500, 1000, 2000 * random.next()]),
      targetPerSecond: rate(),
    })),
  };
  return new RateCurve(spec);
}

/** Returns random instants for share changes: at arrivals, close to them, before the start and anywhere else. */
function changesOf(random: Random, curve: RateCurve): number[] {
  const times = Array.from({ length: random.integer(0, 5) }, () => {
    const anyMs = START_MS + random.next() * curve.durationMs;
    if (curve.total === 0) return anyMs;
    const dueMs = START_MS + curve.timeOfMs(random.integer(0, curve.total - 1));
    return random.pick([anyMs, Math.round(anyMs), dueMs, dueMs + 0.001, START_MS - 1]);
  });
  return times.sort((a, b) => a - b);
}

function shares(random: Random, owners: number): number[] {
  const weights = Array.from({ length: owners }, () => random.pick([0, 1, 1, 3, 1000]));
  weights[random.integer(0, owners - 1)] = 1;
  return weights;
}

/** Returns the segments of every owner. All owners change at the same instants, and each change draws new shares. */
function segmentsOf(random: Random, owners: number, changes: readonly number[]): Segment[][] {
  const all: Segment[][] = Array.from({ length: owners }, () => []);
  for (const fromMs of [Number.NEGATIVE_INFINITY, ...changes]) {
    for (const [i, stripe] of cut(shares(random, owners)).entries()) all[i]!.push({ fromMs, stripe });
  }
  return all;
}

function drain(arrivals: OwnArrivals, count: Uint8Array, untilMs = Number.POSITIVE_INFINITY): void {
  let lastMs = 0;
  for (let next = arrivals.peek(); next !== null && next.atMs < untilMs; next = arrivals.peek()) {
    count[next.k]!++;
    assert.ok(next.atMs >= lastMs, "arrivals are in time order");
    lastMs = next.atMs;
    arrivals.advance();
  }
}

function assertAllOnce(count: Uint8Array): void {
  const wrong = count.findIndex((owners) => owners !== 1);
  assert.equal(wrong, -1, `arrival ${wrong} of ${count.length} has ${count[wrong]} owners`);
}

test("every arrival has exactly one owner when the shares change several times", () => {
  forSeeds(300, (random) => {
    const curve = curveOf(random);
    const count = new Uint8Array(curve.total);
    const owners = random.pick([1, 2, 5, 20]);
    for (const segments of segmentsOf(random, owners, changesOf(random, curve))) {
      drain(new OwnArrivals(curve, START_MS, segments, START_MS), count);
    }
    assertAllOnce(count);
  });
});

test("every arrival has exactly one owner when the owners learn of changes during the run", () => {
  forSeeds(300, (random) => {
    const curve = curveOf(random);
    const count = new Uint8Array(curve.total);
    const owners = random.pick([1, 2, 5]);
    const changes = changesOf(random, curve).filter((atMs) => atMs > START_MS);
    const segments = segmentsOf(random, owners, changes);
    for (const own of segments) {
      const arrivals = new OwnArrivals(curve, START_MS, own.slice(0, 1), START_MS - 1000);
      for (const [i, changeMs] of changes.entries()) {
        // Each owner learns of the change at a different time, but before the change takes effect.
        const nowMs = Math.max(changes[i - 1] ?? 0, changeMs - random.next() * 300);
        drain(arrivals, count, nowMs);
        arrivals.retarget(own.slice(0, i + 2));
      }
      drain(arrivals, count);
    }
    assertAllOnce(count);
  });
});

test("an owner that starts late skips exactly the arrivals that were due earlier", () => {
  forSeeds(200, (random) => {
    const curve = curveOf(random);
    const nowMs = START_MS + random.next() * curve.durationMs;
    const count = new Uint8Array(curve.total);
    const segments = segmentsOf(random, 3, changesOf(random, curve));
    for (const own of segments) drain(new OwnArrivals(curve, START_MS, own, nowMs), count);
    assert.ok(count.every((owners, k) => owners === (START_MS + curve.timeOfMs(k) < nowMs ? 0 : 1)));
  });
});

test("skipping to an instant skips exactly the arrivals due before it, whatever the shares", () => {
  forSeeds(200, (random) => {
    const curve = curveOf(random);
    const count = new Uint8Array(curve.total);
    const fromMs = START_MS + random.next() * curve.durationMs;
    const dueMs = curve.total === 0 ? fromMs : START_MS + curve.timeOfMs(random.integer(0, curve.total - 1));
    const toMs = random.pick([fromMs + random.next() * 1000, dueMs, fromMs - 100]);
    for (const own of segmentsOf(random, 3, changesOf(random, curve))) {
      const arrivals = new OwnArrivals(curve, START_MS, own, START_MS);
      drain(arrivals, count, fromMs);
      arrivals.skipUntil(toMs);
      arrivals.skipUntil(toMs);
      drain(arrivals, count);
    }
    const isSkipped = (k: number) => START_MS + curve.timeOfMs(k) >= fromMs && START_MS + curve.timeOfMs(k) < toMs;
    assert.ok(count.every((owners, k) => owners === (isSkipped(k) ? 0 : 1)));
  });
});

test("receiving the same segments repeatedly changes nothing", () => {
  const curve = new RateCurve({ startPerSecond: 1000, stages: [{ durationMs: 1000, targetPerSecond: 1000 }] });
  const segments = [{ fromMs: 0, stripe: { low: 0, width: CIRCLE } }];
  const arrivals = new OwnArrivals(curve, START_MS, segments, START_MS);
  const count = new Uint8Array(curve.total);
  for (let nowMs = START_MS; nowMs <= START_MS + 1000; nowMs += 10) {
    drain(arrivals, count, nowMs);
    arrivals.retarget(segments);
  }
  assertAllOnce(count);
});

test("an owner with no segments or only empty stripes has no arrivals", () => {
  const curve = new RateCurve({ startPerSecond: 10, stages: [{ durationMs: 1000, targetPerSecond: 10 }] });
  for (const segments of [[], [{ fromMs: 0, stripe: { low: 0, width: 0 } }]]) {
    const arrivals = new OwnArrivals(curve, START_MS, segments, START_MS);
    assert.equal(arrivals.peek(), null);
    arrivals.advance();
    assert.equal(arrivals.peek(), null);
  }
});

test("a rate change that arrives late neither repeats nor skips a number, whether it is lower or higher", () => {
  const constant = (perSecond: number) => [{ durationMs: 100_000, targetPerSecond: perSecond }];
  const curveAt = (perSecond: number) =>
    new RateCurve({
      startPerSecond: 100,
      stages: [
        { durationMs: 1000, targetPerSecond: 100 },
        { durationMs: 0, targetPerSecond: perSecond },
        ...constant(perSecond),
      ],
    });
  for (const perSecond of [10, 100, 1000]) {
    const arrivals = new OwnArrivals(curveAt(100), START_MS, [{ fromMs: 0, stripe: cut([1])[0]! }], START_MS);
    const takenBy = (elapsedMs: number): number => {
      let taken = 0;
      for (; (arrivals.peek()?.atMs ?? Number.POSITIVE_INFINITY) < START_MS + elapsedMs; taken++) arrivals.advance();
      return taken;
    };
    assert.equal(takenBy(2000), 200);
    arrivals.retarget([{ fromMs: 0, stripe: cut([1])[0]! }], curveAt(perSecond));
    assert.equal(arrivals.peek().k, 200);
    assert.equal(200 + takenBy(21_000), 100 + 20 * perSecond);
  }
});

test("repeated changes to the past add no arrivals, so a peer cannot raise the rate that way", () => {
  const all = [{ fromMs: 0, stripe: cut([1])[0]! }];
  const pausedAt = (atMs: number) =>
    new RateCurve({
      startPerSecond: 1,
      stages: [
        [atMs, 1],
        [0, 0],
        [500, 0],
        [0, 1],
        [60_000, 1],
      ].map(([durationMs, targetPerSecond]) => ({ durationMs: durationMs!, targetPerSecond: targetPerSecond! })),
    });
  const arrivals = new OwnArrivals(pausedAt(1000), START_MS, all, START_MS);
  let taken = 0;
  for (let i = 1; i <= 500; i++) {
    for (; arrivals.peek()!.atMs <= START_MS + 20 * i; taken++) arrivals.advance();
    arrivals.retarget(all, pausedAt(i % 2 === 0 ? 1000 : 1000 + 20 * i));
  }
  assert.ok(taken <= 11, `${taken} in 10 s`);
});

const MOVING = [0, 1000].map((fromMs, i) => ({ fromMs, stripe: { low: 10 * i, width: 20 } }));

test("an owner that lags gives up positions on time and gains them late", () => {
  assert.deepEqual(
    [999, 1000, 1299, 1300].map((atMs) => Object.values(stripeAt(withLaterGains(MOVING, 300), atMs))),
    [
      [0, 20],
      [10, 10],
      [10, 10],
      [10, 20],
    ],
  );
});

test("a loss of positions counts only within the given period", () => {
  assert.deepEqual(
    [999, 1000].map((toMs) => losesPositions(MOVING.slice(0, 1), MOVING, 0, toMs)),
    [false, true],
  );
  assert.equal(losesPositions(withLaterGains(MOVING, 300), MOVING, 0, 2000), false);
});
