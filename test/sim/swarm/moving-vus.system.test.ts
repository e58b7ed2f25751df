// Tests in the simulator that a swarm has one set of VUs.

import assert from "node:assert/strict";
import { it } from "node:test";
import { runScenario } from "../../../sim/run.ts";
import { scenarioNamed } from "../../../sim/scenarios/all.ts";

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
