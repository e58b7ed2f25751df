// Tests what an agent must not forget when it skips views or postpones its join.

import assert from "node:assert/strict";
import { it } from "node:test";
import { chainOf, viewOf } from "../agreement/support.ts";
import { NOW } from "../support.ts";
import { insider, outsider, W } from "./single-agent.ts";

it("learns of a long lease from any peer, and remembers it when it skips views", () => {
  const { membership } = insider();
  membership.hear({ peerStatus: { longLeaseUntil: W + 5 } }, "stranger", NOW);
  membership.hear({ chain: chainOf(viewOf("abc", { number: 30 })).data() }, "a", NOW);
  const { view, slowdown } = membership.agreement;
  assert.deepEqual([view.number, slowdown.longLeaseUntil], [30, W + 5]);
});

it("has not left while it still has a vote or only postpones its join", () => {
  const [c, x] = [insider(), outsider()];
  c.membership.leave();
  x.membership.postponeJoin(NOW + 1000);
  assert.deepEqual([c.membership.hasLeft(), x.membership.hasLeft()], [false, false]);
  assert.deepEqual(
    [999, 1].map((ms) => x.turn(ms).record("x").state),
    ["left", "alive"],
  );
  assert.equal(c.adopt("c", "").membership.hasLeft(), true);
});
