// Tests that a swarm whose main threads all wait for a core again and again still grows and shrinks without a loss.

import assert from "node:assert/strict";
import { test } from "node:test";
import "../../../node/tools/table.ts";
import { World } from "../../../sim/world/world.ts";
import { plan } from "../../core/support.ts";

for (const [seed, lateMs] of [
  [1, 150],
  [2, 300],
  [5, 500],
])
  test(`three agents become eight and three again while turns are up to ${lateMs} ms late, and no arrival is lost`, () => {
    const world = new World(seed);
    const ids = Array.from({ length: 3 }, () => world.join());
    world.runFor(8000);
    let run;
    world.publish(ids[0], plan(100, 34), (reply) => (run = reply.run.spec.id));
    world.runFor(3000);
    for (const id of ids) world.slow(id, [5, lateMs], 2500);
    // In the simulator a stalled agent accepts no connection, so the newcomers dial between two busy periods.
    world.runFor(3000);
    const added = Array.from({ length: 5 }, () => world.join());
    world.runFor(100);
    for (const id of [...ids, ...added]) world.slow(id, [5, lateMs], 29_000);
    world.runFor(16_000);
    for (const id of added) {
      world.leave(id);
      world.runFor(40 * seed);
    }
    world.runFor(22_000);
    const { iterations, agents } = world.summary(ids[0], run).summary;
    assert.deepEqual([iterations.started, iterations.lost, world.target.duplicates], [3400, 0, 0]);
    assert.deepEqual([agents.reported, agents.lost], [8, 0]);
  });
