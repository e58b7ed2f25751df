// Tests that the event queue returns events in time order, and that simulated clocks drift and pause correctly.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { EPOCH_MS, LocalClock } from "../../../sim/agent/clock.ts";
import { EventQueue } from "../../../sim/base/queue.ts";
import { Random } from "../../../sim/base/random.ts";

function taken(queue: EventQueue, untilMs = Infinity): unknown[] {
  const found: unknown[] = [];
  while (queue.take(untilMs)) found.push(queue.payload);
  return found;
}

describe("the event queue", () => {
  for (const seed of [1, 2, 3]) {
    it(`returns 4,000 events ordered by time and then by insertion (seed ${seed})`, () => {
      const random = new Random(seed);
      const queue = new EventQueue();
      const waiting: { atMs: number; order: number }[] = [];
      const found: unknown[] = [];
      const expected: unknown[] = [];
      // The loop alternates pushes and takes, with a few distinct delays both within and beyond the buckets' horizon.
      for (let order = 0; order < 4000; order++) {
        const atMs = queue.nowMs + random.pick([0, 0.1, 1, 1, 3.7, 50, 700, 20_000]) * random.below(4);
        queue.push(atMs, 0, null, order);
        waiting.push({ atMs, order });
        if (random.next() < 0.6) {
          waiting.sort((a, b) => a.atMs - b.atMs || a.order - b.order);
          expected.push(waiting.shift()!.order);
          queue.take(Infinity);
          found.push(queue.payload);
        }
      }
      waiting.sort((a, b) => a.atMs - b.atMs || a.order - b.order);
      assert.deepEqual([...found, ...taken(queue)], [...expected, ...waiting.map(({ order }) => order)]);
    });
  }

  it("returns events up to and including the given time", () => {
    const queue = new EventQueue();
    for (const atMs of [5, 10, 10.001]) queue.push(atMs, 0, null, atMs);
    assert.deepEqual(taken(queue, 10), [5, 10]);
    assert.equal(queue.nowMs, 10);
    assert.deepEqual(taken(queue, 11), [10.001]);
  });

  it("treats an event in the past as due now", () => {
    const queue = new EventQueue();
    queue.take(100);
    queue.push(50, 0, null, "late");
    assert.deepEqual(taken(queue), ["late"]);
    assert.equal(queue.nowMs, 100);
  });
});

describe("a local clock", () => {
  /** Pauses the clock twice, as if its virtual machine were migrated and then migrated back. */
  function stopped(clock: LocalClock): LocalClock {
    clock.pause(1000, 500);
    clock.pause(3000.5, 100_000);
    return clock;
  }
  const clocks = [
    new LocalClock(0, 0),
    new LocalClock(-300_000, 200),
    new LocalClock(17.123, -200),
    stopped(new LocalClock(5, 100)),
  ];
  for (const clock of clocks) {
    it(`with a skew of ${clock.skewMs} ms and a drift of ${clock.driftPpm} ppm fires timers neither early nor noticeably late`, () => {
      const random = new Random(5);
      for (let i = 0; i < 10_000; i++) {
        const localMs = clock.at(random.between(0, 1e6)) + random.between(0, 1000);
        const late = clock.at(clock.fires(localMs)) - localMs;
        assert.ok(late >= 0 && late < 0.01, `${late} ms late`);
      }
    });
  }

  it("pauses with its host and resumes from the same time", () => {
    const clock = stopped(new LocalClock(0, 0));
    const times = [
      [999, 999],
      [1000, 1000],
      [1499, 1000],
      [1500, 1000],
      [3000.5, 2500.5],
      [100_000, 2500.5],
      [103_001, 2501],
    ] as const;
    for (const [virtualMs, expected] of times)
      assert.equal(clock.at(virtualMs) - EPOCH_MS, expected, String(virtualMs));
    assert.deepEqual(
      [1000, 2500.5, 2501].map((ms) => clock.virtual(EPOCH_MS + ms)),
      [1000, 3000.5, 103_001],
      "the first virtual time at which the clock shows each value",
    );
  });

  it("stays paused until the later end of two overlapping pauses", () => {
    const until = (...stops: readonly [number, number][]) => {
      const clock = new LocalClock(0, 0);
      for (const [fromMs, forMs] of stops) clock.pause(fromMs, forMs);
      return [1400, 1600, 3000].map((ms) => clock.at(ms) - EPOCH_MS);
    };
    assert.deepEqual(until([1000, 500], [1200, 800]), [1000, 1000, 2000]);
    assert.deepEqual(until([1000, 500], [1200, 100]), [1000, 1100, 2500]);
  });

  it("starts with its skew and gains time at its drift rate", () => {
    const clock = new LocalClock(1000, 200);
    assert.equal(clock.at(0) - new LocalClock(0, 0).at(0), 1000);
    assert.ok(Math.abs(clock.at(1e6) - clock.at(0) - 1_000_200) < 0.001);
  });
});
