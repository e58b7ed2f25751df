// Tests in the simulator that a swarm has one set of VUs.

import assert from "node:assert/strict";
import { it } from "node:test";
import { SwarmMachine } from "../../../node/core/machine.ts";
import { SPREAD_LEVEL } from "../../../node/plan/schedule/vu-turns.ts";
import { runScenario } from "../../../sim/run.ts";
import { scenarioNamed } from "../../../sim/scenarios/all.ts";
import { withVus } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const GROUPED = withVus("script-arrivals", "a", 10, 5, 0, { preAllocatedVUs: 1, maxVUs: 50 });

for (const [name, agents, seed] of [
  ["few-vus", 10, 1],
  ["busy-vus", 5, 1],
  ["spread-split", 10, 1],
  ["long-vus-crash", 5, 1],
  // A VU returns to the agent that still runs it, and the clock of its owner until then is behind.
  ["long-vus-crash", 20, 4],
])
  it(`the scenario ${name} with ${agents} agents keeps its guarantees`, () => {
    const { findings } = runScenario({ scenario: scenarioNamed(name), agents, seed });
    assert.deepEqual(
      findings.filter(({ held }) => !held),
      [],
    );
  });

for (const level of [SPREAD_LEVEL, SPREAD_LEVEL - 1])
  it(`a run that waits for agents has level ${level} on all of them if the last has that level`, () => {
    for (let seed = 1; seed <= 6; seed++) {
      const levels = [SPREAD_LEVEL, SPREAD_LEVEL, level];
      const assigned = new Map();
      const make = (self, ...rest) => {
        const machine = new SwarmMachine({ ...self, level: levels.shift() }, ...rest);
        const handle = machine.handle.bind(machine);
        machine.handle = (...input) => {
          const effects = handle(...input);
          for (const { kind, assignment } of effects)
            if (kind === "assign") assigned.getOrInsert(machine, new Set()).add(assignment.level);
          return effects;
        };
        return machine;
      };
      const world = new World(seed, { make });
      const [id] = [world.join(), world.join()];
      world.runFor(4000);
      world.publish(id, { ...GROUPED, start: { minAgents: 3, delayMs: 0 } }, () => {});
      world.runFor(2000);
      world.join();
      world.runFor(8000);
      assert.deepEqual([...assigned.values()], new Array(3).fill(new Set([level])));
    }
  });

it("a run may spread only if no member is of the previous release", () => {
  const levelOfRun = (levels: number[]) => {
    const make = (self, ...rest) => new SwarmMachine({ ...self, level: levels.pop() }, ...rest);
    const world = new World(1, { make });
    const [id] = [world.join(), world.join()];
    world.runFor(4000);
    let level;
    world.publish(id, GROUPED, ({ run }) => (level = run.spec.level ?? "unchanged"));
    world.runFor(100);
    return level;
  };
  assert.equal(levelOfRun([SPREAD_LEVEL, SPREAD_LEVEL]), SPREAD_LEVEL);
  assert.equal(levelOfRun([SPREAD_LEVEL - 1, SPREAD_LEVEL]), "unchanged");
});
