// Tests in the simulator that scenarios of one VU each are spread over the swarm.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NOT_AFTER_GRACE_MS } from "../../../node/core/limits.ts";
import { SwarmMachine } from "../../../node/core/machine.ts";
import { PROTOCOL_LEVEL } from "../../../node/core/view/levels.ts";
import { vuFindings } from "../../../sim/checks/vus.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const SCENARIOS = 12;
const DURATION_MS = 10_000;
const ITERATION_MS = 250;
const BASE = constantRate("many", 2, DURATION_MS / 1000, 5000);
const RATE = { ...BASE.scenarios[0].executor, maxVUs: 1 };
const RAMP = { startPerSecond: 1, stages: [{ durationMs: DURATION_MS, targetPerSecond: 3 }] };
const CONSTANT = { kind: "constant-vus", vus: 1, durationMs: DURATION_MS };
const STAGES = [{ durationMs: DURATION_MS, target: 1 }];
const FIXED = { vus: 1, iterations: 40, maxDurationMs: 60_000 };

function planOf(executor, more = {}) {
  const scenarios = Array.from({ length: SCENARIOS }, (_, i) => ({
    ...BASE.scenarios[0],
    name: `s${i}`,
    executor,
    ...more,
  }));
  return { ...BASE, scenarios, numbersIterations: "exec" in more };
}

for (const [name, executor, iterations, more] of [
  ["constant-vus", CONSTANT, null],
  ["a script's constant-vus", CONSTANT, null, { exec: "default" }],
  ["ramping-vus", { kind: "ramping-vus", startVUs: 1, stages: STAGES, gracefulRampDownMs: 0 }, null],
  ["shared-iterations", { kind: "shared-iterations", ...FIXED }, 40],
  ["per-vu-iterations", { kind: "per-vu-iterations", ...FIXED }, 40],
  ["constant-arrival-rate", RATE, 20],
  ["ramping-arrival-rate", { ...RATE, kind: "ramping-arrival-rate", curve: RAMP }, 20],
  ["a script's arrival rate", { ...RATE, preAllocatedVUs: 1 }, 20, { exec: "default" }],
  ["connections", { ...RATE, connections: 1 }, 20],
])
  test(`${name}: all agents work, and a join and a leave neither repeat nor lose anything`, () => {
    const world = new World(1, { threading: { threads: 2, iterationMs: [ITERATION_MS] } });
    const [first, second] = [world.join(), world.join(), world.join()];
    world.runFor(4000);
    let run;
    world.publish(first, planOf(executor, more), (reply) => (run = reply.run));
    world.runFor(4000);
    const requests = () => world.agents.map(({ engine }) => engine.recorded(run.spec.id).at(-1).requests);
    assert.ok(Math.min(...requests()) > Math.max(...requests()) / 2, `${requests()}`);
    world.join();
    world.runFor(3000);
    world.leave(second);
    world.runFor(12_000);

    const { target } = world;
    const { startAtMs } = run.control;
    const { twice, idleMs } = vuFindings(target, SCENARIOS, startAtMs, startAtMs + DURATION_MS);
    assert.deepEqual([target.duplicates, twice, target.periods.size], [0, 0, SCENARIOS]);
    assert.ok(requests().at(-1) > 0);
    if (iterations === null) assert.ok(idleMs < ITERATION_MS, `a VU was idle for ${idleMs} ms`);
    else assert.equal(target.timesMs.length, SCENARIOS * iterations);
  });

for (const executor of [CONSTANT, RATE])
  test(`${executor.kind}: an older agent that joins during the run takes no load away`, () => {
    const levels = [PROTOCOL_LEVEL, PROTOCOL_LEVEL, PROTOCOL_LEVEL - 1];
    const world = new World(1, {
      threading: { threads: 1, iterationMs: [ITERATION_MS] },
      make: (self, ...rest) => new SwarmMachine({ ...self, level: levels.shift() }, ...rest),
    });
    const [first] = [world.join(), world.join()];
    world.runFor(4000);
    let run;
    world.publish(first, planOf(executor), (reply) => (run = reply.run.spec.id));
    world.runFor(3000);
    world.join();
    world.runFor(12_000);
    const planned = SCENARIOS * (executor === RATE ? 20 : DURATION_MS / ITERATION_MS);
    const { iterations, agents } = world.summary(first, run).summary;
    assert.deepEqual([world.target.timesMs.length, iterations.started, agents.lost], [planned, planned, 0]);
  });

test("a run whose upgrade never ends sends nothing, and its summary names the member that has held it up", () => {
  const levels = [PROTOCOL_LEVEL, PROTOCOL_LEVEL - 1];
  const world = new World(1, {
    make: (self, ...rest) => new SwarmMachine({ ...self, level: levels.shift() }, ...rest),
  });
  const [fresh, old] = [world.join(), world.join()];
  world.runFor(4000);
  let run;
  world.publish(fresh, BASE, (reply) => (run = reply.run.spec.id));
  world.runFor(NOT_AFTER_GRACE_MS + 30_000);
  const { state, startedAt, unready } = world.summary(fresh, run).summary;
  assert.deepEqual([state, startedAt, world.target.timesMs.length], ["finished", null, 0]);
  assert.deepEqual(unready, [{ agent: old, reason: "it runs an older release" }]);
});
