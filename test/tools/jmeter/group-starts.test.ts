// Checks when the groups of a serial plan start, given what the swarm reports.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { scenariosOf } from "../../../node/tools/jmeter/plan/scenarios.ts";
import { GroupStarts } from "../../../node/tools/jmeter/runtime/group-starts.ts";

const group = (more) => ({ name: "users", threads: 4, curve: [[0, 4]], endsEarly: false, sequences: 0, ...more });

/** Returns what an agent knows at a time, after the swarm has responded with `swarm`. */
function agentOf(swarm) {
  const layout = { serial: true, groups: [group({ loops: 3 }), group({ endMs: 600_000 })] };
  const gather = async () => structuredClone(swarm);
  const starts = new GroupStarts({ jmeter: { layout }, scenarios: scenariosOf(layout) }, gather);
  return async (elapsedMs) => {
    starts.at(elapsedMs);
    await turn();
    return starts.at(elapsedMs);
  };
}

const swarmOf = (lost, vuGroups) => ({ agents: { reported: 3, lost }, requests: { total: 9 }, vuGroups });

it("a group starts when all threads of the one before have stopped, however long that takes", async () => {
  const swarm = swarmOf(0, [{ stoppedVus: 3 }]);
  const at = agentOf(swarm);
  await at(1000);
  assert.deepEqual((await at(90_000)).startsMs, [0, null]);
  swarm.vuGroups[0].stoppedVus = 4;
  assert.deepEqual((await at(91_000)).startsMs, [0, 91_000]);
});

it("an agent that joins takes the start that the others had", async () => {
  const at = agentOf(swarmOf(0, [{ stoppedVus: 4 }, { stoppedVus: 0, startedAtMs: 2000 }]));
  assert.deepEqual((await at(50_000)).startsMs, [0, 2000]);
});

it("the threads of a lost agent are awaited only while requests end", async () => {
  const swarm = swarmOf(1, [{ stoppedVus: 3 }]);
  const at = agentOf(swarm);
  await at(1000);
  swarm.requests.total++;
  assert.deepEqual((await at(40_000)).startsMs, [0, null]);
  assert.deepEqual((await at(71_000)).startsMs, [0, 71_000]);
  assert.deepEqual((await at(200_000)).isOver, [true, false]);
});
