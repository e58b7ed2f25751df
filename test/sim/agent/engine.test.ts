// Tests that the engine of a simulated agent follows that agent's lease, clock and pauses.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Assignment } from "../../../node/plan/schedule/schedule.ts";
import { CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { EPOCH_MS, LocalClock } from "../../../sim/agent/clock.ts";
import { SimulatedEngine } from "../../../sim/agent/engine.ts";
import { Target } from "../../../sim/agent/target.ts";
import { KIND } from "../../../sim/base/event-kinds.ts";
import { EventQueue } from "../../../sim/base/queue.ts";
import { constantRate, withVus } from "../../../sim/world/plan.ts";

const RATE = 100;

function assignment(more: Partial<Assignment> = {}): Assignment {
  const segments = [{ fromMs: 0, stripe: { low: 0, width: CIRCLE } }];
  return {
    run: "r",
    plan: constantRate("p", RATE, 10),
    startAtMs: START_MS,
    endAtMs: START_MS + 10_000,
    segments,
    ...more,
  };
}

/** Times count from the start of the run, which is this long after that of the simulation. */
const LEAD_MS = 5000;
const START_MS = EPOCH_MS + LEAD_MS;

/** Creates an engine that owns the whole rate from second 0 to second 10, or with null has no run. */
function engine(more: Partial<Assignment> | null = {}, skewMs = 0) {
  const clock = new LocalClock(skewMs, 0);
  const target = new Target();
  const queue = new EventQueue();
  const reports = [];
  const later = (call, delayMs) => queue.push(queue.nowMs + delayMs, KIND.call, null, call);
  const input = ({ snapshot }) => snapshot && reports.push(snapshot);
  const threading = { threads: 1, iterationMs: [1] };
  const parts = { clock, target, queue, later, input, threading };
  const one = new SimulatedEngine({ member: "a", index: 0, users: 0, needsLease: true, ...parts });
  one.setClockOffset(-skewMs);
  if (more !== null) one.assign(assignment(more));
  const runUntil = (ms) => {
    while (queue.take(LEAD_MS + ms)) queue.payload();
  };
  return { one, target, runUntil, at: (ms) => clock.at(LEAD_MS + ms), report: () => reports.at(-1) };
}

function secondsOf(target: Target): number[] {
  return Array.from({ length: 10 }, (_, s) => target.between(START_MS + 1000 * s, START_MS + 1000 * (s + 1)));
}

describe("the simulated engine", () => {
  it("offers nothing before its first lease or after a lease has ended", () => {
    const { one, target, at, runUntil } = engine();
    runUntil(1999);
    one.setLease(at(4000));
    runUntil(15_000);
    assert.deepEqual(
      secondsOf(target),
      [0, 0, 100, 100, 1, 0, 0, 0, 0, 0],
      "an arrival due at the very end of the lease is sent",
    );
  });

  it("skips the arrivals that were due between two leases and does not count them as its own", () => {
    const { one, target, at, runUntil, report } = engine();
    one.setLease(at(3000));
    runUntil(5999);
    one.setLease(at(9000));
    runUntil(15_000);
    assert.deepEqual(secondsOf(target), [100, 100, 100, 1, 0, 0, 100, 100, 100, 1]);
    assert.equal(report().totals.scenarios[0]?.scheduled, target.timesMs.length);
  });

  it("starts the last second of a pause at once, and counts the rest as late", () => {
    const { one, target, runUntil, report } = engine();
    one.setLease(Infinity);
    runUntil(2000);
    one.pause(LEAD_MS + 4000);
    runUntil(4000);
    runUntil(15_000);
    assert.deepEqual(secondsOf(target), [100, 100, 1, 0, 200, 100, 100, 100, 100, 100]);
    const [scenario] = report().totals.scenarios;
    assert.deepEqual(
      [scenario?.scheduled, scenario?.started, scenario?.madeUp, scenario?.dropped[0]],
      [1000, 901, 95, 99],
    );
  });

  it("sends nothing on resuming if its lease ended during the pause", () => {
    const { one, target, at, runUntil, report } = engine();
    one.setLease(at(3000));
    runUntil(2000);
    one.pause(LEAD_MS + 8000);
    runUntil(8000);
    assert.equal(target.timesMs.length, 201);
    runUntil(15_000);
    assert.equal(report().totals.scenarios[0]?.dropped[0], 100, "due before the lease ended");
  });

  it("does not resume an ended run when swarm time steps back", () => {
    const { one, target, at, runUntil, report } = engine();
    one.setLease(Infinity);
    runUntil(2000);
    one.assign(assignment({ endAtMs: START_MS + 3000 }));
    runUntil(4000);
    one.setClockOffset(-5000);
    runUntil(9000);
    assert.deepEqual(secondsOf(target), [100, 100, 100, 0, 0, 0, 0, 0, 0, 0]);
    let shares = 0;
    one.shares(at(7000), () => shares++);
    assert.deepEqual([shares, report().done], [0, true]);
  });

  it("derives swarm time from its own clock and the given offset", () => {
    const { one, target, runUntil } = engine({}, 300_000);
    one.setLease(Infinity);
    runUntil(15_000);
    assert.deepEqual(secondsOf(target), new Array(10).fill(100));
  });

  it("ignores the lease for a plan with onMinority: hold", () => {
    const { target, runUntil } = engine({ ignoresLease: true });
    runUntil(15_000);
    assert.equal(target.timesMs.length, 1000);
  });

  it("reports the share that it holds and the share that it offers at each instant", () => {
    const segments = [
      { fromMs: 0, stripe: { low: 0, width: CIRCLE / 4 } },
      { fromMs: START_MS + 5000, stripe: { low: 0, width: CIRCLE / 2 } },
    ];
    const { one, at, runUntil } = engine({ segments });
    const shares = (ms: number): number[] => {
      const found: number[] = [];
      one.shares(at(ms), (_, held, offered) => found.push(held, offered));
      return found;
    };
    one.setLease(at(7000));
    assert.deepEqual([-1, 0, 4999, 5000, 7000, 7001].map(shares), [
      [],
      [0.25, 0.25],
      [0.25, 0.25],
      [0.5, 0.5],
      [0.5, 0.5],
      [0.5, 0],
    ]);
    runUntil(7001);
    one.saturate(0.5);
    one.setLease(Infinity);
    assert.deepEqual([7002, 10_000].map(shares), [[0.5, 0.25], []]);
  });
});

for (const [what, leasedMs, started] of [
  ["a lease", -100, 40],
  ["no lease", 2000, 0],
])
  it(`an agent that learns of fixed iterations 5 s late starts ${started} if it had ${what} at their start`, () => {
    const { one, target, runUntil } = engine(null);
    runUntil(leasedMs);
    one.setLease(Infinity);
    runUntil(5000);
    one.assign(assignment({ plan: withVus("per-vu-iterations", "p", 16, 2.5) }));
    runUntil(15_000);
    assert.equal(target.timesMs.length, started);
  });
