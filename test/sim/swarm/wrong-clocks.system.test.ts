// Tests that a simulated swarm takes the time of most of its wall clocks between runs, and never during one.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Random } from "../../../sim/base/random.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";
import { seedsOf } from "../../support/nightly.ts";

const RATE = 20;

/** Returns how far an agent's swarm time is from the true time. */
function errorMs(world, id) {
  const { clock, engine } = world.find(id);
  return clock.at(world.elapsedMs) + engine.offsetMs - world.nowMs;
}

/** Asserts that all agents form one swarm, whose time is `aheadMs` from the true time. Returns the swarm's id. */
function assertTime(world, aheadMs) {
  const views = world.living().map((id) => world.agent(id).view());
  assert.equal(new Set(views.map(({ lineage }) => lineage)).size, 1);
  for (const { members } of views) assert.equal(members.length, views.length);
  for (const id of world.living()) assert.ok(Math.abs(errorMs(world, id) - aheadMs) < 200, `${errorMs(world, id)} ms`);
  return views[0].lineage;
}

/** Starts an agent for each clock. The first has been running for so long that the others take its time. */
function swarmOf(seed, [firstMs, ...othersMs]) {
  const world = new World(seed, { driftPpm: 50 });
  world.join(1, firstMs);
  world.runFor(1000 + Math.max(0, firstMs - Math.min(...othersMs)));
  for (const skewMs of othersMs) world.join(1, skewMs);
  return world;
}

function setClocks(world, ids, aheadOfLocalMs) {
  for (const id of ids) world.input(id, { kind: "wallClock", aheadOfLocalMs });
}

/** Publishes a run, and returns a function that asserts that the target got each of its requests once. */
function publish(world, name, seconds) {
  let run;
  const before = world.target.between(0, Infinity);
  world.publish(world.living().at(-1), constantRate(name, RATE, seconds), (reply) => (run = reply.run), null, true);
  return () => {
    const counts = [world.target.distinct(run.spec.id), world.target.between(0, Infinity) - before];
    assert.deepEqual(counts, [RATE * seconds, RATE * seconds]);
  };
}

for (const seed of seedsOf("1-2", "1-100"))
  describe(`with seed ${seed}`, () => {
    const random = new Random(seed);
    const size = 3 + Math.floor(random.between(0, 28));
    const wrongMs = (seed % 2 === 0 ? 1 : -1) * random.between(4000, 200_000);
    const clocks = (wrong) => Array.from({ length: size }, (_, i) => (i < wrong ? wrongMs : random.between(-50, 50)));

    it("most clocks overrule the founder and a minority that agrees with it, and the swarm then stays", () => {
      const world = swarmOf(seed, clocks(Math.ceil(size / 2) - 1));
      world.runFor(90_000);
      const lineage = assertTime(world, 0);
      const assertSent = publish(world, "after", 5);
      world.runFor(120_000);
      assertSent();
      assert.equal(assertTime(world, 0), lineage);
    });

    for (const standing of [1, size])
      it(`a newcomer whose clock is behind joins a swarm of ${standing} and takes its time`, () => {
        const world = new World(seed, { driftPpm: 50 });
        for (let i = 0; i < standing; i++) world.join(1, 0);
        world.runFor(10_000);
        const assertSent = publish(world, "before", 5);
        world.runFor(15_000);
        const lineage = assertTime(world, 0);
        for (const behindMs of [300_000, 5 * 3_600_000].slice(0, standing)) {
          world.join(1, -behindMs);
          world.runFor(10_000);
          assert.equal(assertTime(world, 0), lineage);
        }
        world.runFor(90_000);
        assert.equal(assertTime(world, 0), lineage);
        assertSent();
      });

    it("a finished run does not delay the correction after two slow agents have brought their own swarm", () => {
      const world = swarmOf(seed, clocks(0));
      world.runFor(20_000);
      const assertSent = publish(world, "before", 5);
      world.runFor(15_000);
      const right = world.living();
      const slow = [world.join(1, -3_600_000), world.join(1, -3_600_000)];
      const partition = world.partition({ style: "silent", oneWay: false, parts: [] }, [right, slow]);
      world.runFor(30_000);
      world.heal(partition);
      world.runFor(120_000);
      assertTime(world, 0);
      assertSent();
    });

    it("clocks that are set during a run change nothing until it is over, and the run is not sent again", () => {
      const world = swarmOf(seed, clocks(0));
      world.runFor(20_000);
      const lineage = assertTime(world, 0);
      const assertSent = publish(world, "during", 60);
      world.runFor(5000);
      setClocks(world, world.living().slice(1), wrongMs);
      world.runFor(56_000);
      assert.equal(assertTime(world, 0), lineage);
      world.runFor(45_000 + Math.max(0, -wrongMs));
      assertTime(world, wrongMs);
      for (const id of world.living()) assert.deepEqual(world.agent(id).runs.all().length, 1);
      assertSent();
    });

    it("a run that is published around the correction sends each request once at most, and the swarm recovers", () => {
      const world = swarmOf(seed, clocks(0));
      world.runFor(20_000);
      setClocks(world, world.living(), wrongMs);
      world.runFor(random.between(28_000, 38_000));
      let reply;
      world.publish(world.living().at(-1), constantRate("racing", RATE, 20), (one) => (reply = one), null, true);
      world.runFor(120_000 + Math.max(0, -wrongMs));
      const sent = reply.kind === "published" ? world.target.distinct(reply.run.spec.id) : 0;
      assert.equal(world.target.between(0, Infinity), sent);
      assert.equal(sent, reply.kind === "published" ? 20 * RATE : 0);
      assertTime(world, wrongMs);
    });

    it("neither clocks that jump for 12 s, nor half of the clocks, nor a minority in a partition change the time", () => {
      const world = swarmOf(seed, clocks(0));
      world.runFor(20_000);
      const lineage = assertTime(world, 0);
      setClocks(world, world.living(), wrongMs);
      world.runFor(12_000);
      setClocks(world, world.living(), 0);
      setClocks(world, world.living().slice(0, size >> 1), wrongMs);
      world.runFor(90_000);
      assert.equal(assertTime(world, 0), lineage);
      const minority = Math.ceil(size / 2) - 1;
      setClocks(world, world.living().slice(minority), 0);
      const partition = world.partition({ style: "silent", oneWay: false, parts: [] }, [
        world.living().slice(0, minority),
        world.living().slice(minority),
      ]);
      world.runFor(90_000);
      world.heal(partition);
      world.runFor(150_000);
      assertTime(world, 0);
    });
  });

for (const [size, skewMs] of [
  [8, 5000],
  [4, 60_000],
])
  it(`${size} agents that start together with clocks up to ${skewMs} ms off form one swarm within 5 s`, () => {
    for (const seed of seedsOf("1-10", "1-300")) {
      const world = new World(seed, { skewMs, driftPpm: 50 });
      for (let i = 0; i < size; i++) {
        world.join();
        world.runFor(12.5);
      }
      world.runFor(5000);
      const views = world.living().map((id) => world.agent(id).view());
      const swarms = new Set(views.map(({ lineage, members }) => `${members.length} in ${lineage}`));
      assert.deepEqual([...swarms], [`${size} in ${views[0].lineage}`], `seed ${seed}`);
    }
  });

it("a lone agent follows its own clock once that has been set", () => {
  const world = new World(1);
  const id = world.join(1, -180_000);
  world.runFor(5000);
  setClocks(world, [id], 180_000);
  world.runFor(40_000);
  assertTime(world, 0);
});
