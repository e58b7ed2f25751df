// Who comes while much is going on takes its share in steps, by what its load threads are told to offer.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const BEFORE = 3;
const WHOLE_WITHIN_MS = 12_000;
const LOOK_EVERY_MS = 100;

/** Three agents with a run on, and a fourth that has just started. */
function joined(rate: number, factor = 1) {
  const world = new World(1, { fidelity: "shares" });
  const [first] = Array.from({ length: BEFORE }, () => world.join());
  world.runFor(3000);
  let run = "";
  world.publish(first!, constantRate("load", rate, 600), (answer) => {
    if (answer.kind === "published") run = answer.run.spec.id;
  });
  world.runFor(3000);
  world.scale(first!, run, factor, () => {});
  world.runFor(3000);
  return { world, run, newcomer: world.join() };
}

/** The shares that it offers one after the other, each as the weight that gives it among three of weight 1. */
function weightsOffered(world: World, id: string, forMs: number): number[] {
  const agent = world.find(id)!;
  const weights = new Set<number>();
  for (let ms = 0; ms < forMs; ms += LOOK_EVERY_MS) {
    world.runFor(LOOK_EVERY_MS);
    agent.engine.shares(agent.clock.at(world.elapsedMs), (_, __, share) => {
      if (share > 0) weights.add(Number(((BEFORE * share) / (1 - share)).toFixed(3)));
    });
  }
  return [...weights];
}

describe("a newcomer takes its share", () => {
  const rows: readonly [string, rate: number, factor: number, weights: number[]][] = [
    ["in three steps where it is 2,000 iterations a second", 8000, 1, [0.25, 0.5, 1]],
    ["at once where it is less", 7900, 1, [1]],
    ["in steps where the rate was raised to so many", 4000, 2, [0.25, 0.5, 1]],
    ["at once where it was lowered", 8000, 0.5, [1]],
  ];
  for (const [name, rate, factor, weights] of rows) {
    it(name, () => {
      const { world, newcomer } = joined(rate, factor);
      assert.deepEqual(weightsOffered(world, newcomer, WHOLE_WITHIN_MS), weights);
    });
  }

  it("of the next run at once, if the one it came to has ended meanwhile", () => {
    const { world, run, newcomer } = joined(8000);
    assert.deepEqual(weightsOffered(world, newcomer, 2500), [0.25]);
    world.stop(newcomer, run);
    world.runFor(2000);
    world.publish(newcomer, constantRate("next", 8000, 600));
    assert.deepEqual(weightsOffered(world, newcomer, 5000), [1]);
  });

  it("in full in the end though it was taken for lost on the way", () => {
    const { world, newcomer } = joined(8000);
    assert.deepEqual(weightsOffered(world, newcomer, 2500), [0.25]);
    world.pause(newcomer, 10_000);
    world.runFor(10_000);
    assert.equal(weightsOffered(world, newcomer, 20_000).at(-1), 1);
  });
});
