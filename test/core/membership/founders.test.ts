// Tests newcomers that form the majority of a swarm and lose contact with the founders as soon as they are admitted.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LEASE_WINDOWS, LOCKED_WINDOWS, startOf } from "../../../node/core/limits.ts";
import { plan } from "../support.ts";
import { Swarm } from "../swarm.ts";

const FOUNDERS = "abc";
const NEWCOMERS = "defg";

/**
 * Returns a swarm whose founders carry a run and have agreed on a view with the newcomers. The first newcomer has just
 * learned of that view.
 */
function admitted(): Swarm {
  const swarm = Swarm.of(FOUNDERS);
  swarm.input("a", { kind: "publish", token: 1, plan: plan(10, 120), document: "{}", planHash: "hash", keyHash: null });
  swarm.pass(3000);
  for (const id of NEWCOMERS) {
    swarm.start(id);
    swarm.link("a", id);
  }
  const isKnown = () =>
    [...NEWCOMERS].some((id) =>
      swarm
        .of(id)
        .view()
        .endsWith(FOUNDERS + NEWCOMERS),
    );
  while (!isKnown()) swarm.pass(1);
  return swarm;
}

describe("newcomers that lose all founders right after admission", () => {
  const rows: readonly [string, (swarm: Swarm) => void][] = [
    ["are killed", (swarm) => [...FOUNDERS].forEach((id) => swarm.crash(id))],
    ["are only partitioned", (swarm) => swarm.partition(FOUNDERS)],
  ];
  for (const [name, lose] of rows) {
    it(`take over if the founders ${name}, and the total never exceeds the rate`, () => {
      const swarm = admitted();
      lose(swarm);
      let max = 0;
      swarm.pass(startOf(LOCKED_WINDOWS + LEASE_WINDOWS + 1), () => (max = Math.max(max, swarm.offered())));
      assert.deepEqual(
        [...NEWCOMERS].map((id) => swarm.of(id).offered(swarm.nowMs)),
        [0.25, 0.25, 0.25, 0.25],
      );
      assert.equal(max, 1);
    });
  }
});
