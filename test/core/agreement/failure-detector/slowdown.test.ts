// Tests the slowdown and the long lease of a swarm in which a member is short of CPU.

import assert from "node:assert/strict";
import { it } from "node:test";
import { LocalSwarm } from "../local-swarm.ts";

/** Returns a swarm with a run, in which "a" asks for a slowdown of 4. */
function slowSwarm() {
  const swarm = new LocalSwarm("abc");
  for (const [id, one] of swarm.all) one.setDemands(id === "a" ? 4 : 1, true, swarm.nowMs);
  swarm.pass(2000);
  return swarm;
}

function leaseAfterReset(swarm, afterMs) {
  swarm.silent.add("c");
  swarm.of("c").linkClosed("a", swarm.nowMs);
  swarm.pass(afterMs);
  return swarm.of("c").hasLease(swarm.nowMs);
}

it("all members take the slowdown that one asks for, name it, and return to normal when it has recovered", () => {
  const swarm = slowSwarm();
  assert.deepEqual([swarm.of("c").slowdown.factor, swarm.of("c").shortOfCpu(swarm.nowMs)], [4, ["a"]]);
  swarm.of("a").setDemands(1, true, swarm.nowMs);
  swarm.pass(11_000);
  assert.deepEqual([swarm.of("c").slowdown.factor, swarm.of("c").shortOfCpu(swarm.nowMs)], [1, []]);
});

it("a closed link does not shorten a long lease, which ends like a normal one", () => {
  assert.equal(leaseAfterReset(slowSwarm(), 4000), true);
  assert.equal(leaseAfterReset(slowSwarm(), 5000), false);
});
