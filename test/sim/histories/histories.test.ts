// Random histories of runs and faults, and what such histories once found; `npm run sim:histories` plays many more.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { Reply } from "../../../node/core/events.ts";
import type { Plan } from "../../../node/plan/types.ts";
import { askAgents } from "../../../sim/checks/summary-queries.ts";
import { drawHistory, KINDS } from "../../../sim/histories/history.ts";
import { replay, tryHistory } from "../../../sim/histories/trial.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const SEEDS = Array.from({ length: 24 }, (_, i) => i + 1);

describe("random histories break no promise", () => {
  for (const kind of KINDS) {
    it(kind, () => {
      for (const seed of SEEDS) {
        const trial = { kind, seed, without: [] };
        assert.deepEqual(tryHistory(trial).findings, [], replay(trial));
      }
    });
  }
});

/** Publishes a plan; the run's id is there once the agent has answered. */
function published(world: World, on: string, plan: Plan): { id: string } {
  const run = { id: "" };
  world.publish(on, plan, (answer: Reply) => {
    if (answer.kind === "published") run.id = answer.run.spec.id;
  });
  return run;
}

function swarm(seed: number, agents: number): { world: World; ids: string[] } {
  const world = new World(seed);
  return { world, ids: Array.from({ length: agents }, () => world.join()) };
}

describe("what random histories found", () => {
  it("all agents tell the same members of a run after a healed split", () => {
    for (const seed of [0, 1, 2]) {
      const { world, ids } = swarm(seed, 4);
      world.runFor(10_000);
      const cut = world.cut({ style: "reject", oneWay: false, parts: [1, 1] }, [ids.slice(0, 2), ids.slice(2)]);
      // The half with the first member goes on.
      const run = published(world, [...ids].sort()[0]!, constantRate("short", 40, 3));
      world.runFor(8000);
      world.heal(cut);
      world.runFor(15_000);
      const told = askAgents(world, world.running(), run.id).map(({ summary }) => summary?.agents);
      assert.equal(told[0]?.lost, 0);
      assert.deepEqual(
        told,
        ids.map(() => told[0]),
        `seed ${seed}`,
      );
    }
  });

  it("what a leaver sent is reported though the run was stopped at once", () => {
    // When it leaves and how soon the others hear of the end have to meet: one seed in sixty.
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
      const answer = world.summary(ids[0]!, run.id);
      assert.equal(
        answer.kind === "summary" && answer.summary.iterations.started,
        world.target.timesMs.length,
        `seed ${seed}`,
      );
    }
  });

  it("nobody leaves an older swarm for a run that waits for agents", () => {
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

  it("tells a history alone in full, without what is left out", () => {
    const one = ["--kind", "apart", "--from", "3", "--seeds", "1"];
    const { status, stdout } = histories(...one);
    assert.equal(status, 0);
    assert.match(stdout, /^\d+ agents, and \d that they have not met\n.*the swarms meet\n.*\n1 histories with /s);
    const all = drawHistory("apart", 3).deeds.map(({ number }) => number);
    assert.match(
      histories(...one, "--without", all.join(",")).stdout,
      /\n1 histories with 0 runs and 0 arrivals: no broken promises\n$/,
    );
  });

  it("knows that agents that were cut off and founded swarms of their own may each begin a run that waited", () => {
    const { status, stdout } = histories("--kind", "apart", "--from", "10001597", "--seeds", "1");
    assert.equal(status, 0, stdout);
  });

  it("refuses a kind that there is not", () => {
    const { status, stderr } = histories("--kind", "wild");
    assert.equal(status, 104);
    assert.match(stderr, /there is no wild\n {2}Choose one of calm, crash, cut, apart/);
  });
});
