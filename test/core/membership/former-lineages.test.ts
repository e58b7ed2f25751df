// Tests that an agent remembers enough about its former lineages to resume there without voting twice.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Chain as ChainData, Lineage } from "../../../node/core/frame.ts";
import { FORMER_LINEAGES_KEPT } from "../../../node/core/limits.ts";
import { change, chainOf, viewMember, viewOf } from "../agreement/support.ts";
import { NOW } from "../support.ts";
import { insider, type MembershipFixture, otherSwarm, stateFrame, W } from "./single-agent.ts";

const follow = (c: MembershipFixture, lineage: Lineage, data: ChainData, by: string) =>
  c.membership.follow(lineage, stateFrame(data), by, c.nowMs);

/** Makes `c` follow a new lineage of the given members and be admitted to it. */
function join(c: MembershipFixture, ids: string): Lineage {
  const lineage = { id: ids, bornMs: NOW };
  assert.equal(follow(c, lineage, chainOf(viewOf(ids)).data(), ids[0]!), true);
  c.membership.requestJoin();
  c.commit((view) =>
    change(view, "", "", { fromWindow: W, added: [viewMember("c", { incarnation: c.membership.own().incarnation })] }),
  );
  return lineage;
}

describe("an agent that was a member of several lineages", () => {
  it("does not restart in one of them on state from a peer that has not seen its admission", () => {
    const c = insider();
    const { lineage } = c.membership.agreement;
    for (const ids of ["xy", "vw"]) join(c, ids);
    assert.equal(follow(c, lineage, otherSwarm("ab").data, "b"), false);
  });

  it("also remembers the lineage that it left in order to rejoin another", () => {
    const c = insider();
    const { lineage, chain } = c.membership.agreement;
    const other = join(c, "xy");
    const { agreement } = c.membership;
    assert.equal(follow(c, lineage, chain.data(), "a"), true);
    assert.equal(follow(c, other, chainOf(viewOf("xy")).data(), "y"), false);
    assert.equal(follow(c, other, agreement.chain.data(), "y"), true);
    assert.equal(c.membership.agreement, agreement);
  });

  it("forgets the lineage that it left first when there are too many", () => {
    const c = insider();
    const first = c.membership.agreement;
    const second = join(c, "xy");
    const { agreement } = c.membership;
    for (let i = 0; i < FORMER_LINEAGES_KEPT; i++) join(c, `${i}z`);
    assert.equal(follow(c, first.lineage, first.chain.data(), "a"), false);
    assert.equal(follow(c, second, agreement.chain.data(), "x"), true);
  });
});
