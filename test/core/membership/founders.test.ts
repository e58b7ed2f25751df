// Newcomers who are most of a swarm once they are let in, and hear no more of those who let them in from that moment on.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LEASE_WINDOWS, LOCKED_WINDOWS, startOf } from "../../../node/core/limits.ts";
import { plan } from "../support.ts";
import { Swarm } from "../swarm.ts";

const FOUNDERS = "abc";
const NEWCOMERS = "defg";

/** The founders carry a run. They have agreed on the view with the newcomers, of whom the first has just learnt it. */
function letIn(): Swarm {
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

describe("newcomers who lose all founders as soon as they are let in", () => {
  const rows: readonly [string, (swarm: Swarm) => void][] = [
    ["are killed", (swarm) => [...FOUNDERS].forEach((id) => swarm.crash(id))],
    ["are only cut off", (swarm) => swarm.cut(FOUNDERS)],
  ];
  for (const [name, lose] of rows) {
    it(`take over from them if they ${name}, and never offer too much with them`, () => {
      const swarm = letIn();
      lose(swarm);
      let most = 0;
      swarm.pass(startOf(LOCKED_WINDOWS + LEASE_WINDOWS + 1), () => (most = Math.max(most, swarm.offered())));
      assert.deepEqual(
        [...NEWCOMERS].map((id) => swarm.of(id).offered(swarm.nowMs)),
        [0.25, 0.25, 0.25, 0.25],
      );
      assert.equal(most, 1);
    });
  }
});
