// Tests leaves at awkward moments in a simulated swarm: during a join, at the start of a stopped run, and in a partition.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Random } from "../../../sim/base/random.ts";
import { runTrial } from "../../../sim/histories/trial.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const RATE = 400;
/** A run starts this long after it is published. */
const LEAD_MS = 2000;

function swarm(seed, agents) {
  const world = new World(seed, { skewMs: 200, driftPpm: 100 });
  for (let i = 0; i < agents; i++) {
    world.join();
    world.runFor(50);
  }
  world.runFor(6000);
  return world;
}

/** The id is set when the agent has replied. */
function publish(world, on, seconds, needsQuorum = false) {
  const run = { id: "" };
  const replied = (reply) => (run.id = reply.run?.spec.id ?? "");
  world.publish(on, constantRate("load", RATE, seconds), replied, null, needsQuorum);
  return run;
}

describe("an agent that leaves before it is admitted", () => {
  it("leaves no gap if a vote admits it all the same", () => {
    // The vote on a newcomer is held 200 to 400 ms after its start.
    for (let seed = 1; seed <= 40; seed++) {
      const world = swarm(seed, 2 + (seed % 4));
      const run = publish(world, world.living()[0], 8);
      world.runFor(3000 + 13 * seed);
      const newcomer = world.join();
      world.runFor(200 + 5 * seed);
      world.leave(newcomer);
      world.runFor(10_000);
      const seen = [world.target.distinct(run.id), world.target.duplicates, world.find(newcomer).state];
      assert.deepEqual(seen, [8 * RATE, 0, "left"], `seed ${seed}`);
    }
  });

  it("passes on a run that was published to it, even before its first link", () => {
    for (const [seed, publishesMs] of [0, 2, 10, 100, 300, 600, 1500].entries())
      for (const leavesMs of [0, 5, 500]) {
        const world = swarm(seed, 3);
        const newcomer = world.join();
        world.runFor(publishesMs);
        const run = publish(world, newcomer, 3, true);
        world.runFor(leavesMs);
        world.leave(newcomer);
        world.runFor(12_000);
        const seen = [world.target.distinct(run.id), world.target.duplicates, world.find(newcomer).state];
        assert.deepEqual(seen, [3 * RATE, 0, "left"], `published at ${publishesMs} ms, leaves ${leavesMs} ms later`);
      }
  });
});

it("a run that is stopped as it starts reports every arrival, also those of an agent that then leaves", () => {
  let racing = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const random = new Random(seed);
    const world = swarm(seed, 3);
    world.network.change({ extraMs: [0, 200] });
    const [first, second] = world.living();
    const run = publish(world, first, 5);
    world.runFor(LEAD_MS - random.between(0, 20));
    world.stop(first, run.id);
    world.runFor(random.between(0, 300));
    world.leave(second);
    world.runFor(8000);
    const came = world.target.timesMs.length;
    assert.equal(world.summary(first, run.id).summary.iterations.started, came, `seed ${seed}`);
    if (came > 0) racing++;
  }
  assert.ok(racing > 10, `${racing}`);
});

it("all agents know when a member left that was cut off, even those that were in another lineage", () => {
  const { findings, execution } = runTrial({ kind: "apart", seed: 3, without: [1, 2, 3, 4, 5, 6, 8, 10, 11] });
  const { world } = execution;
  const times = new Set(world.living().map((id) => world.agent(id).members.get(world.agents[5].id).untilMs));
  assert.deepEqual([findings, times.size, times.has(Infinity)], [[], 1, false]);
});
