// Tests how faults are drawn from a mixture, and that overlapping network changes each last for their own duration.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { scenarioNamed } from "../../../sim/scenarios/all.ts";
import { expand } from "../../../sim/scenarios/expand.ts";
import { FaultInjector } from "../../../sim/scenarios/inject.ts";
import type { Fault, Scenario } from "../../../sim/scenarios/scenario.ts";
import { World } from "../../../sim/world/world.ts";

const SEEDS = Array.from({ length: 200 }, (_, i) => i + 1);
const NONE = new Set<number>();

describe("a mixture", () => {
  const scenario = scenarioNamed("mixture");
  const { of, count, atS } = scenario.mixture!;
  const drawn = SEEDS.map((seed) => expand(scenario, seed, NONE));

  it("draws distinct faults within its bounds on count and time, and uses every fault for some seed", () => {
    for (const faults of drawn) {
      assert.equal(new Set(faults.map(({ fault }) => fault)).size, faults.length);
      for (const { atMs } of faults)
        assert.ok(atMs >= 1000 * (atS as [number, number])[0] && atMs <= 1000 * (atS as [number, number])[1]);
    }
    const counts = new Set(drawn.map(({ length }) => length));
    assert.deepEqual(
      [...counts].sort(),
      Array.from({ length: count[1] - count[0] + 1 }, (_, i) => count[0] + i),
    );
    assert.equal(new Set(drawn.flat().map(({ fault }) => fault)).size, of.length);
  });

  it("is the same for the same seed, and omitting one fault leaves the other faults unchanged", () => {
    assert.deepEqual(expand(scenario, 7, NONE), drawn[6]);
    assert.deepEqual(
      expand(scenario, 7, new Set([1])),
      drawn[6]!.filter(({ number }) => number !== 1),
    );
  });

  it("is added to the scenario's fixed timeline", () => {
    const stop: Fault = { kind: "stop" };
    const both: Scenario = { ...scenario, timeline: [{ atS: 30, fault: stop }] };
    assert.equal(expand(both, 7, NONE).at(-1)!.fault, stop);
  });
});

describe("two overlapping network changes", () => {
  const lossy: Fault = { kind: "network", change: { lossRate: 0.2 }, forS: 3 };
  const doubling: Fault = { kind: "network", change: { duplicateRate: 0.1 }, forS: 3 };
  for (const [first, second] of [
    [lossy, doubling],
    [doubling, lossy],
  ] as const) {
    it(`end independently when ${Object.keys(first.change)} comes first`, () => {
      const world = new World(1);
      const before = world.network.conditions;
      const injector = new FaultInjector(world, 1, { stop: () => {}, scale: () => {}, republish: () => {} }, []);
      injector.apply({ number: 1, atMs: 0, fault: first, afterAdmissionMs: null, seed: 1 });
      world.runFor(2000);
      injector.apply({ number: 2, atMs: 0, fault: second, afterAdmissionMs: null, seed: 1 });
      assert.deepEqual(world.network.conditions, { ...before, ...first.change, ...second.change });
      world.runFor(2000);
      assert.deepEqual(world.network.conditions, { ...before, ...second.change });
      world.runFor(2000);
      assert.deepEqual(world.network.conditions, before);
    });
  }
});
