// Tests that a swarm starts a script soon where its network allows that, and that no network loses load by it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { productionCore } from "../../../sim/agent/inspect.ts";
import { Random } from "../../../sim/base/random.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";
import { SCRIPT } from "../../core/phases/solo.ts";
import { seedsOf } from "../../support/nightly.ts";

const [RATE, SECONDS] = [200, 2];
const FULL_LEAD_MS = 2000;
/** The clocks of the agents differ by less than this. */
const MAX_LATE_MS = 20;
const NETWORKS = {
  "a data centre": {},
  "a data centre that loses 2 %": { lossRate: 0.02 },
  "a data centre that loses 10 %": { lossRate: 0.1 },
  "zones 15 ms apart": { baseMs: 15, tailMs: 5 },
  "regions 40 ms apart": { baseMs: 40, tailMs: 10 },
  "a far and lossy network": { baseMs: 50, tailMs: 50, lossRate: 0.05 },
  "an uneven network": { extraMs: [0, 200] },
};

/** Publishes to a swarm that is active or idle, and returns the lead and what the target has received. */
function start(seed, conditions, delayMs, joinedMs = null) {
  const random = new Random(seed);
  const answer = (id, input) => world.at(world.elapsedMs + 30, () => world.input(id, input));
  let leadMs;
  const make = (self, localMs, tables) => {
    const machine = productionCore({ ...self, startsCold: true }, localMs, tables);
    const handle = machine.handle.bind(machine);
    machine.handle = (input, nowMs) => {
      const effects = handle(input, nowMs);
      for (const { kind, run, assignment } of effects) {
        if (kind === "preload") answer(self.id, { kind: "preloaded", run });
        if (kind === "prepare") answer(self.id, { kind: "prepared", run, refusal: null });
        if (kind === "assign") leadMs ??= assignment.startAtMs - world.nowMs;
      }
      return effects.filter(({ kind }) => kind !== "preload");
    };
    return machine;
  };
  const world = new World(seed, { make, driftPpm: 100 });
  for (let left = random.pick([2, 3, 3, 5, 8, 20]); left > 0; left--) world.join();
  world.runFor(5000);
  world.network.change(conditions);
  world.runFor(random.pick([2000, 20_000]) + random.below(2000));
  if (joinedMs !== null) {
    world.join();
    world.runFor(joinedMs);
  }
  const plan = { ...constantRate("load", RATE, SECONDS), start: { minAgents: 1, delayMs } };
  let run;
  const replied = (reply) => (run = reply.run.spec.id);
  const published = { ...plan, kind: "k6", hasCode: true, script: SCRIPT };
  world.publish(random.pick(world.living()), published, replied, null, true);
  world.runFor(12_000);
  const { numbers, timesMs, duplicates } = world.target;
  const offsetsMs = numbers.map((number, i) => timesMs[i] - (1000 * number) / RATE);
  const lateMs = Math.max(...offsetsMs) - Math.min(...offsetsMs);
  return { leadMs, lateMs, duplicates, lost: RATE * SECONDS - world.target.distinct(run) };
}

for (const [name, conditions] of Object.entries(NETWORKS))
  it(`a start in ${name} loses nothing by its lead`, () => {
    const faults = seedsOf("1-10", "1-300").flatMap((seed) => {
      const quick = start(seed, conditions, 0);
      const isWhole = quick.lost === 0 && quick.duplicates === 0 && quick.lateMs <= MAX_LATE_MS;
      if (isWhole) return [];
      const full = start(seed, conditions, FULL_LEAD_MS);
      const isWorse = quick.lost > full.lost || quick.duplicates > 0 || quick.lateMs > full.lateMs + MAX_LATE_MS;
      return isWorse ? [{ seed, quick, full }] : [];
    });
    assert.deepEqual(faults, []);
  });

it("a script starts within half of the full lead in a data centre", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { leadMs } = start(seed, {}, 0);
    assert.ok(leadMs < FULL_LEAD_MS / 2, `seed ${seed}: ${leadMs} ms`);
  }
});

it("a script waits for the share of an agent that has just joined", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { leadMs } = start(seed, {}, 0, 300);
    assert.ok(leadMs > FULL_LEAD_MS / 2, `seed ${seed}: ${leadMs} ms`);
  }
});
