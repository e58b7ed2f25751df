// Tests that a run sends all its fixed iterations, each once, if a busy agent refuses or accepts it late.

import assert from "node:assert/strict";
import { it } from "node:test";
import { productionCore } from "../../../sim/agent/inspect.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const [VUS, ITERATIONS] = [12, 61];

/** `delaysMs` says, for each agent that refuses, how long its check takes. The run starts 2 s after its publication. */
function outcomeOf(seed, delaysMs, { startTimeMs = 0, acceptsAfterMs = 10, leavesAfterMs } = {}) {
  const delays = new Map();
  const make = (self, ...more) => {
    const machine = productionCore({ ...self, checksRuns: true }, ...more);
    const handle = machine.handle.bind(machine);
    machine.handle = (input, nowMs) => {
      const effects = handle(input, nowMs);
      for (const { run, spec } of effects.filter(({ kind }) => kind === "check")) {
        const checked = { kind: "checked", run, planHash: spec.planHash, refusal: delays.has(self.id) ? "no" : null };
        const delayMs = delays.get(self.id) ?? (self.id === others.at(-1) ? acceptsAfterMs : 10);
        world.at(world.elapsedMs + delayMs, () => world.input(self.id, checked));
      }
      return effects;
    };
    return machine;
  };
  const world = new World(seed, { make, skewMs: 5_000, driftPpm: 100 });
  for (let i = 0; i < 2 + Math.max(1, delaysMs.length); i++) world.join();
  world.runFor(8_000);
  const [first, ...others] = world.living();
  delaysMs.forEach((delayMs, i) => delays.set(others[i], delayMs));
  const timed = constantRate("fixed", 1, 1);
  const executor = { kind: "shared-iterations", vus: VUS, iterations: ITERATIONS, maxDurationMs: 60_000 };
  let run;
  world.publish(first, { ...timed, scenarios: [{ ...timed.scenarios[0], executor, startTimeMs }] }, (reply) => {
    run = reply.run.spec.id;
  });
  if (leavesAfterMs !== undefined) world.at(world.elapsedMs + leavesAfterMs, () => world.leave(others[0]));
  world.runFor(15_000);
  const { state, iterations } = world.summary(first, run).summary;
  return { state, lost: iterations.lost, received: world.target.timesMs.length, twice: world.target.duplicates };
}

const SOME_MS = [10, 700, 900, 1100, 1500, 2000, 2500, 3000];

for (const [what, cases, options] of [
  ["one agent refuses", SOME_MS.map((delayMs) => [delayMs])],
  ["two agents refuse at different times", SOME_MS.map((delayMs) => [delayMs, 3000 - delayMs])],
  ["the scenario starts a second after the run", SOME_MS.map((delayMs) => [delayMs + 1000]), { startTimeMs: 1000 }],
  ["another agent accepts long after the start", [[1500], [1500], [1500], [5000]], { acceptsAfterMs: 5000 }],
]) {
  it(`sends every fixed iteration once if ${what}`, () => {
    const whole = { state: "finished", lost: 0, received: ITERATIONS, twice: 0 };
    for (const [seed, delaysMs] of cases.entries())
      assert.deepEqual({ delaysMs, ...outcomeOf(seed + 1, delaysMs, options) }, { delaysMs, ...whole });
  });
}

it("sends no fixed iteration twice if an agent accepts so late that it has forgotten the view of the start", () => {
  for (const seed of [1, 2, 3]) {
    const { received, twice } = outcomeOf(seed, [], { acceptsAfterMs: 6500, leavesAfterMs: 2050 });
    assert.deepEqual([received > 0, twice], [true, 0], `seed ${seed}`);
  }
});
