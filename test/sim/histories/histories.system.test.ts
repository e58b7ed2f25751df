// Runs a few random histories, and regression tests for defects that histories revealed. `npm run sim:histories` runs
// many more.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { Reply } from "../../../node/core/events.ts";
import type { Plan } from "../../../node/plan/types.ts";
import { querySummaries } from "../../../sim/checks/summary-queries.ts";
import { drawHistory, KINDS } from "../../../sim/histories/history.ts";
import { replay, runTrial } from "../../../sim/histories/trial.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";
import { seedsOf } from "../../support/nightly.ts";

const SEEDS = seedsOf("1-2", "1-100");

describe("random histories violate no guarantee", () => {
  for (const kind of KINDS) {
    it(kind, () => {
      for (const seed of SEEDS) {
        const trial = { kind, seed, without: [] };
        assert.deepEqual(runTrial(trial).findings, [], replay(trial));
      }
    });
  }
});

/** Publishes a plan. The `id` of the returned object is filled in once the agent has replied. */
function published(world: World, on: string, plan: Plan): { id: string } {
  const run = { id: "" };
  world.publish(on, plan, (reply: Reply) => {
    if (reply.kind === "published") run.id = reply.run.spec.id;
  });
  return run;
}

function swarm(seed: number, agents: number): { world: World; ids: string[] } {
  const world = new World(seed);
  return { world, ids: Array.from({ length: agents }, () => world.join()) };
}

describe("regressions from random histories", () => {
  it("all agents report the same participants of a run after a partition has healed", () => {
    for (const seed of [0, 1, 2]) {
      const { world, ids } = swarm(seed, 4);
      world.runFor(10_000);
      const partition = world.partition({ style: "reject", oneWay: false, parts: [1, 1] }, [
        ids.slice(0, 2),
        ids.slice(2),
      ]);
      // The half that contains the member with the lowest id keeps the quorum.
      const run = published(world, [...ids].sort()[0]!, constantRate("short", 40, 3));
      world.runFor(8000);
      world.heal(partition);
      world.runFor(15_000);
      const participants = querySummaries(world, world.running(), run.id).map(({ summary }) => summary?.agents);
      assert.equal(participants[0]?.lost, 0);
      assert.deepEqual(
        participants,
        ids.map(() => participants[0]),
        `seed ${seed}`,
      );
    }
  });

  it("the requests of a leaving agent are reported even if the run is stopped right away", () => {
    // Only about one seed in sixty makes the leave coincide with the spread of the stop, and these seeds do.
    for (const seed of [6, 208, 240, 280]) {
      const { world, ids } = swarm(seed, 4);
      world.runFor(8000 + 37 * seed);
      const run = published(world, ids[0]!, constantRate("short", 200, 30));
      const leavesMs = 1000 + 20 * (seed % 40);
      world.runFor(leavesMs);
      world.leave(ids[1]!);
      world.runFor(2600 - leavesMs);
      world.stop(ids[0]!, run.id);
      world.runFor(8000);
      const reply = world.summary(ids[0]!, run.id);
      assert.equal(
        reply.kind === "summary" && reply.summary.iterations.started,
        world.target.timesMs.length,
        `seed ${seed}`,
      );
    }
  });

  it("no agent leaves an older swarm for a run that is waiting for agents", () => {
    for (const seed of [0, 1, 2]) {
      const { world, ids } = swarm(seed, 6);
      world.runFor(2000);
      const [other] = world.joinApart(2);
      world.runFor(8000);
      const { lineage } = world.agent(ids[0]!).view();
      published(world, other!, { ...constantRate("waits", 200, 15), start: { minAgents: 7, delayMs: 3000 } });
      world.runFor(1000);
      world.merge();
      for (let i = 0; i < 100; i++) {
        world.runFor(100);
        for (const id of ids) assert.equal(world.agent(id).view().lineage, lineage, `seed ${seed}`);
      }
      assert.equal(world.agent(other!).view().lineage, lineage);
    }
  });
});

describe("npm run sim:histories", () => {
  const histories = (...argv: string[]) => {
    const main = join(import.meta.dirname, "../../../sim/histories/main.ts");
    return spawnSync(process.execPath, [main, ...argv], { encoding: "utf8" });
  };

  it("prints the timeline of a single history, and omits the actions listed in --without", () => {
    const one = ["--kind", "apart", "--from", "3", "--seeds", "1"];
    const { status, stdout } = histories(...one);
    assert.equal(status, 0);
    assert.match(stdout, /^\d+ agents, and \d in a separate swarm\n.*the swarms meet\n.*\n1 histories with /s);
    const all = drawHistory("apart", 3).actions.map(({ number }) => number);
    assert.match(
      histories(...one, "--without", all.join(",")).stdout,
      /\n1 histories with 0 runs and 0 arrivals: no violations\n$/,
    );
  });

  it("accepts that isolated agents that founded their own swarms may each start a waiting run", () => {
    const { status, stdout } = histories("--kind", "apart", "--from", "10001597", "--seeds", "1");
    assert.equal(status, 0, stdout);
  });

  it("rejects an unknown kind", () => {
    const { status, stderr } = histories("--kind", "wild");
    assert.equal(status, 104);
    assert.match(stderr, /unknown kind wild\n {2}Choose one of calm, crash, cut, apart/);
  });
});
