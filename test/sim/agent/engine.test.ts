// Tests that the simulated engine behaves like the real one: it respects its lease, uses its own clock and drops late
// arrivals.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Assignment } from "../../../node/plan/schedule/schedule.ts";
import { CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { EPOCH_MS, LocalClock } from "../../../sim/agent/clock.ts";
import { SimulatedEngine } from "../../../sim/agent/engine.ts";
import { Target } from "../../../sim/agent/target.ts";
import { constantRate } from "../../../sim/world/plan.ts";

const RATE = 100;

function assignment(more: Partial<Assignment> = {}): Assignment {
  const segments = [{ fromMs: 0, stripe: { low: 0, width: CIRCLE } }];
  return {
    run: "r",
    plan: constantRate("p", RATE, 10),
    startAtMs: EPOCH_MS,
    endAtMs: EPOCH_MS + 10_000,
    segments,
    ...more,
  };
}

/** Creates an engine that owns the whole rate from second 0 to second 10. */
function engine(
  more: Partial<Assignment> = {},
  skewMs = 0,
): { engine: SimulatedEngine; target: Target; at: (ms: number) => number } {
  const clock = new LocalClock(skewMs, 0);
  const target = new Target();
  const engine = new SimulatedEngine({ member: "a", index: 0, users: 0, clock, target, needsLease: true });
  engine.clock(-skewMs, clock.at(-5000));
  engine.assign(assignment(more), clock.at(-5000));
  return { engine, target, at: (ms) => clock.at(ms) };
}

function secondsOf(target: Target): number[] {
  return Array.from({ length: 10 }, (_, s) => target.between(EPOCH_MS + 1000 * s, EPOCH_MS + 1000 * (s + 1)));
}

describe("the simulated engine", () => {
  it("offers nothing before its first lease or after a lease has ended", () => {
    const { engine: one, target, at } = engine();
    one.lease(at(4000), at(1999));
    one.run(at(10_000));
    assert.deepEqual(
      secondsOf(target),
      [0, 0, 100, 100, 1, 0, 0, 0, 0, 0],
      "an arrival due at the very end of the lease is sent",
    );
  });

  it("skips the arrivals that were due between two leases and does not count them as its own", () => {
    const { engine: one, target, at } = engine();
    one.lease(at(3000), at(-1));
    one.lease(at(9000), at(5999));
    one.run(at(10_000));
    assert.deepEqual(secondsOf(target), [100, 100, 100, 1, 0, 0, 100, 100, 100, 1]);
    assert.equal(one.reports(at(10_000))[0]?.totals.scenarios[0]?.scheduled, target.timesMs.length);
  });

  it("makes up the arrivals of a pause at 4 % of the rate, and counts the rest as late", () => {
    const { engine: one, target, at } = engine();
    one.lease(Infinity, at(-1));
    one.run(at(2000));
    one.thaw(at(4000));
    one.run(at(10_000));
    assert.deepEqual(secondsOf(target), [100, 100, 1, 0, 102, 103, 104, 104, 104, 104]);
    const [scenario] = one.reports(at(10_000))[0]!.totals.scenarios;
    assert.deepEqual(
      [scenario?.scheduled, scenario?.started, scenario?.madeUp, scenario?.dropped[0]],
      [1000, 822, 19, 178],
    );
  });

  it("sends nothing on resuming if its lease ended during the pause", () => {
    const { engine: one, target, at } = engine();
    one.lease(at(3000), at(-1));
    one.run(at(2000));
    one.thaw(at(8000));
    assert.equal(target.timesMs.length, 201);
    one.run(at(10_000));
    assert.equal(one.reports(at(10_000))[0]?.totals.scenarios[0]?.dropped[0], 100, "due before the lease ended");
  });

  it("does not resume an ended run when swarm time steps back", () => {
    const { engine: one, target, at } = engine();
    one.lease(Infinity, at(-1));
    one.assign(assignment({ endAtMs: EPOCH_MS + 3000 }), at(2000));
    one.run(at(4000));
    one.clock(-5000, at(4000));
    one.run(at(9000));
    assert.deepEqual(secondsOf(target), [100, 100, 100, 0, 0, 0, 0, 0, 0, 0]);
    let shares = 0;
    one.shares(at(7000), () => shares++);
    assert.deepEqual([shares, one.reports(at(9000))[0]?.done], [0, true]);
  });

  it("derives swarm time from its own clock and the given offset", () => {
    const { engine: one, target, at } = engine({}, 300_000);
    one.lease(Infinity, at(-1));
    one.run(at(10_000));
    assert.deepEqual(secondsOf(target), new Array(10).fill(100));
  });

  it("ignores the lease for a plan with onMinority: hold", () => {
    const { engine: one, target, at } = engine({ ignoresLease: true });
    one.run(at(10_000));
    assert.equal(target.timesMs.length, 1000);
  });

  it("reports the share that it holds and the share that it offers at each instant", () => {
    const segments = [
      { fromMs: 0, stripe: { low: 0, width: CIRCLE / 4 } },
      { fromMs: EPOCH_MS + 5000, stripe: { low: 0, width: CIRCLE / 2 } },
    ];
    const { engine: one, at } = engine({ segments });
    const shares = (ms: number): number[] => {
      const found: number[] = [];
      one.shares(at(ms), (_, held, offered) => found.push(held, offered));
      return found;
    };
    one.lease(at(7000), at(-1000));
    assert.deepEqual([-1, 0, 4999, 5000, 7000, 7001].map(shares), [
      [],
      [0.25, 0.25],
      [0.25, 0.25],
      [0.5, 0.5],
      [0.5, 0.5],
      [0.5, 0],
    ]);
    one.saturate(0.5, at(7001));
    one.lease(Infinity, at(7001));
    assert.deepEqual([7002, 10_000].map(shares), [[0.5, 0.25], []]);
  });
});
