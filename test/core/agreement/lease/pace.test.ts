// Tests the pace and the long lease of a swarm in which a member is short of CPU.

import assert from "node:assert/strict";
import { it } from "node:test";
import { SHORTAGE } from "../../../../node/core/limits.ts";
import { firstIncarnation } from "../../../../node/core/view/levels.ts";
import { AgreedView } from "../../../../node/core/view/view.ts";
import { LocalSwarm, W } from "../local-swarm.ts";
import { viewMember } from "../support.ts";

/** Returns a swarm with a run, in which "a" asks for a pace of 4. The members in `older` have a lower level. */
function slowSwarm(older = "") {
  const levelOf = (id) => SHORTAGE.level - Number(older.includes(id));
  const members = [..."abc"].map((id) => ({ ...viewMember(id), incarnation: firstIncarnation(levelOf(id)) }));
  const swarm = new LocalSwarm("abc", AgreedView.of({ number: 1, fromWindow: W - 100, members }));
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

it("all members take the pace that one asks for, name it, and return to normal when it has recovered", () => {
  const swarm = slowSwarm();
  assert.deepEqual([swarm.of("c").pace.factor, swarm.of("c").shortOfCpu(swarm.nowMs)], [4, ["a"]]);
  swarm.of("a").setDemands(1, true, swarm.nowMs);
  swarm.pass(11_000);
  assert.deepEqual([swarm.of("c").pace.factor, swarm.of("c").shortOfCpu(swarm.nowMs)], [1, []]);
});

it("a closed link does not shorten a long lease, which ends like a normal one", () => {
  assert.equal(leaseAfterReset(slowSwarm(), 4000), true);
  assert.equal(leaseAfterReset(slowSwarm(), 5000), false);
});

it("no long lease is granted beside an older member", () => {
  assert.equal(leaseAfterReset(slowSwarm("b"), 2500), false);
});

it("an older agent is admitted only after the long leases have ended", () => {
  const swarm = slowSwarm();
  swarm.request({ joining: "x" });
  swarm.pass(3500);
  assert.deepEqual(swarm.views(), Array(3).fill("1:abc"));
  swarm.pass(2000);
  assert.deepEqual(swarm.views(), Array(3).fill("2:abcx"));
});
