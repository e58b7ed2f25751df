// What agents are told while every frame takes seconds: not that everybody is gone.

import assert from "node:assert/strict";
import { it } from "node:test";
import type { Frame } from "../../../node/core/frame.ts";
import { type MakeMachine, productionCore } from "../../../sim/agent/inspect.ts";
import { runScenario } from "../../../sim/run.ts";
import { scenarioNamed } from "../../../sim/scenarios/all.ts";

const AGENTS = 60;
/**
 * For each agent, in 40 s. When everybody accused everybody there were 10,500 and 14,000, and of 1,500 agents each was told of some
 * hundred thousand accusations a second.
 */
const MOST = { suspicions: 2000, heartbeats: 8000 } as const;

it("slow frames make no storm of accusations and opinions", () => {
  const told = { suspicions: 0, heartbeats: 0 };
  const count = (frame: Frame) => {
    for (const list of ["suspicions", "heartbeats"] as const) told[list] += frame[list]?.length ?? 0;
  };
  const make: MakeMachine = (...self) => {
    const machine = productionCore(...self);
    const handle = machine.handle.bind(machine);
    machine.handle = (input, localMs) => {
      if (input.kind === "frame") count(input.frame);
      return handle(input, localMs);
    };
    return machine;
  };
  const { held } = runScenario({ scenario: scenarioNamed("slow-frames"), agents: AGENTS, seed: 1, make });
  assert.equal(held, true);
  for (const list of ["suspicions", "heartbeats"] as const) {
    const each = told[list] / AGENTS;
    assert.ok(each > 0 && each < MOST[list], `each agent was told ${Math.round(each)} ${list}`);
  }
});
