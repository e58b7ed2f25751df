// Tests what a load thread sees of the clock and the lease through shared memory.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SharedClock } from "../../node/timing/clock.ts";

const BASE = 1_700_000_000_000;
const HOUR = 3_600_000;

/** Returns two clocks on the same memory, one for the main thread and one for a load thread. */
function setUp(): { main: SharedClock; thread: SharedClock } {
  const main = new SharedClock(BASE);
  return { main, thread: new SharedClock(BASE, main.memory) };
}

/**
 * Each row holds a label, the successive lease ends relative to now, whether the lease is then valid, and the gap
 * count.
 */
const ROWS: readonly (readonly [string, readonly number[], boolean, number])[] = [
  ["no lease was ever set", [], false, 0],
  ["the first lease is set", [HOUR], true, 1],
  ["the lease is unlimited", [Number.POSITIVE_INFINITY], true, 1],
  ["the lease had already expired when it was set", [-1], false, 0],
  ["the lease is renewed in time", [HOUR, 2 * HOUR], true, 1],
  ["the lease is shortened but still ends in the future", [2 * HOUR, HOUR], true, 1],
  ["the lease lapses", [HOUR, -1000], false, 1],
  ["the lease lapses and is renewed", [HOUR, -1000, HOUR], true, 2],
  ["the lease lapses and its renewal has already expired", [HOUR, -1000, -500], false, 1],
  ["the lease lapses and is renewed twice", [HOUR, -1000, HOUR, -700, HOUR], true, 3],
];

for (const [what, ends, leased, generation] of ROWS) {
  test(`${what}: ${leased ? "load may be sent" : "no load may be sent"}, ${generation} gaps`, () => {
    const { main, thread } = setUp();
    for (const end of ends) main.setLease(main.localMs() + end);
    assert.equal(thread.isLeased(), leased);
    assert.equal(thread.nowMs() <= thread.lease().untilMs, leased);
    assert.equal(thread.lease().generation, generation);
  });
}

test("a thread sees a gap from the end of the lapsed lease to the moment of its renewal", () => {
  const { main, thread } = setUp();
  main.setLease(Number.POSITIVE_INFINITY);
  const lapsedAtMs = main.localMs() - 20_000;
  main.setLease(lapsedAtMs);
  main.setLease(main.localMs() - 10_000);
  const beforeMs = main.localMs();
  main.setLease(main.localMs() + HOUR);
  const lease = thread.lease();
  assert.equal(lease.lapsedAtMs, lapsedAtMs);
  assert.ok(lease.renewedAtMs >= beforeMs && lease.renewedAtMs <= main.localMs());
});

test("a step in swarm time shifts the lease's swarm time, but not the real moment at which it ends", () => {
  const { main, thread } = setUp();
  main.setLease(main.localMs() + HOUR);
  const before = thread.lease();
  for (const offsetMs of [5 * HOUR, -5 * HOUR, 0.25]) {
    main.setOffset(offsetMs);
    assert.ok(thread.isLeased());
    assert.equal(thread.lease().untilMs, before.untilMs + offsetMs);
    assert.equal(thread.lease().generation, before.generation);
    assert.ok(Math.abs(thread.nowMs() - thread.localMs() - offsetMs) < 1000);
    assert.ok(Math.abs(thread.monotonicOf(thread.swarmOf(12_345.5)) - 12_345.5) < 0.01);
  }
});

test("a revoked lease ends at that moment, and a thread sees all times of the gap in swarm time", (t) => {
  const { main, thread } = setUp();
  let nowMs = 100;
  t.mock.method(main, "localMs", () => nowMs);
  main.setOffset(5);
  main.setLease(900);
  nowMs = 200;
  main.setLease(-Infinity);
  assert.deepEqual(
    [thread.isLeased(200 - BASE), thread.isLeased(201 - BASE), thread.lease().shareKeptSinceMs],
    [true, false, Infinity],
  );
  nowMs = 201;
  main.setLease(1_000, 150);
  assert.deepEqual(thread.lease(), {
    generation: 2,
    lapsedAtMs: 205,
    renewedAtMs: 206,
    shareKeptSinceMs: 155,
    untilMs: 1_005,
  });
});
