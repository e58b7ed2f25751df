// Tests that a swarm whose main threads all wait for a core again and again still shrinks without a loss.

import assert from "node:assert/strict";
import { test } from "node:test";
import "../../../node/tools/table.ts";
import { World } from "../../../sim/world/world.ts";
import { plan } from "../../core/support.ts";

for (const seed of [1, 2, 4])
  test(`five of eight agents leave while every turn is up to 150 ms late, and no arrival is lost (seed ${seed})`, () => {
    const world = new World(seed);
    const ids = Array.from({ length: 8 }, () => world.join());
    world.runFor(8000);
    let run;
    world.publish(ids[0], plan(100, 14), (reply) => (run = reply.run.spec.id));
    world.runFor(4000);
    for (const id of ids) world.slow(id, [5, 150], 10_000);
    world.runFor(2000);
    for (const id of ids.slice(3)) {
      world.leave(id);
      world.runFor(40 * seed);
    }
    world.runFor(14_000);
    const { iterations, agents } = world.summary(ids[0], run).summary;
    assert.deepEqual([iterations.started, iterations.lost, agents.lost, world.target.duplicates], [1400, 0, 0, 0]);
  });
