// Tests what a member concludes from restarts and from views that it has skipped.

import assert from "node:assert/strict";
import { it } from "node:test";
import { windowOf } from "../../../node/core/limits.ts";
import { PendingChanges } from "../../../node/core/membership/pending-changes.ts";
import { chainOf, viewOf } from "../agreement/support.ts";
import { member, membersOf, NOW } from "../support.ts";
import { insider, MembershipFixture } from "./single-agent.ts";

it("lets a restarted agent vote only while its predecessor is a member, and asks for that member's removal", () => {
  const c = insider();
  const { membership } = c;
  membership.take([member("x", { predecessors: [{ id: "b" }] })], NOW, "x");
  const requests = new PendingChanges(membership.members);
  assert.deepEqual([membership.hasVote("x"), requests.isLeaving("b")], [true, true]);
  c.adopt("b", "");
  assert.equal(membership.hasVote("x"), false);
});

it("neither admits a replaced agent nor waits to hand its share to it", () => {
  const a = new MembershipFixture("a");
  a.membership.take([member("b"), member("x", { state: "left", predecessors: [{ id: "b" }] })], NOW);
  assert.deepEqual([a.membership.isLastToGo(), a.settle().view()], [true, "1:a"]);
});

it("ends the share of each member with the skipped view that removed it, unless it is rejoining", () => {
  const members = membersOf(member("b"), member("c", { state: "left" }), member("d", { view: 3 }), member("e"));
  const window = windowOf(NOW);
  members.catchUp(chainOf(viewOf("abcd"), ["b", "", window], ["cd", "e", window + 2]).all());
  assert.deepEqual(
    members.all().map(({ state, fromMs, untilMs }) => [state, fromMs - NOW, untilMs - NOW]),
    [
      ["lost", -60_000, 0],
      ["left", -60_000, 1000],
      ["alive", Infinity, Infinity],
      ["alive", 1000, Infinity],
    ],
  );
});
