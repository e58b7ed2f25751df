// What is remembered of lineages that were left: enough to vote there only once, and to go on there.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Chain as ChainData, Lineage } from "../../../node/core/frame.ts";
import { LEFT_KEPT } from "../../../node/core/limits.ts";
import { change, chainOf, viewMember, viewOf } from "../agreement/support.ts";
import { NOW } from "../support.ts";
import { insider, type One, others, told, W } from "./single-agent.ts";

const follow = (c: One, lineage: Lineage, data: ChainData, by: string) =>
  c.membership.follow(lineage, told(data), by, c.nowMs);

/** `c` follows it, and is let in. */
function join(c: One, ids: string): Lineage {
  const lineage = { id: ids, bornMs: NOW };
  assert.equal(follow(c, lineage, chainOf(viewOf(ids)).data(), ids[0]!), true);
  c.membership.knock();
  c.commit((view) =>
    change(view, "", "", { fromWindow: W, added: [viewMember("c", { incarnation: c.membership.own().incarnation })] }),
  );
  return lineage;
}

describe("an agent that was a member of several lineages", () => {
  it("begins anew in none of them by the word of one who does not know yet that it was let in", () => {
    const c = insider();
    const { lineage } = c.membership.agreement;
    for (const ids of ["xy", "vw"]) join(c, ids);
    assert.equal(follow(c, lineage, others("ab").data, "b"), false);
  });

  it("remembers also the one from which it came home", () => {
    const c = insider();
    const { lineage, chain } = c.membership.agreement;
    const other = join(c, "xy");
    const { agreement } = c.membership;
    assert.equal(follow(c, lineage, chain.data(), "a"), true);
    assert.equal(follow(c, other, chainOf(viewOf("xy")).data(), "y"), false);
    assert.equal(follow(c, other, agreement.chain.data(), "y"), true);
    assert.equal(c.membership.agreement, agreement);
  });

  it("forgets the one that it left first when they become too many", () => {
    const c = insider();
    const first = c.membership.agreement;
    const second = join(c, "xy");
    const { agreement } = c.membership;
    for (let i = 0; i < LEFT_KEPT; i++) join(c, `${i}z`);
    assert.equal(follow(c, first.lineage, first.chain.data(), "a"), false);
    assert.equal(follow(c, second, agreement.chain.data(), "x"), true);
  });
});
