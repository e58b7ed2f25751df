// Tests membership: which lineage an agent follows, which records it trusts, and which agents may join.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Chain as ChainData, PeerStatus } from "../../../node/core/frame.ts";
import { MEMBERS_KEPT, startOf, WEIGHT_UNITS } from "../../../node/core/limits.ts";
import { Membership } from "../../../node/core/membership/membership.ts";
import type { MemberRecord } from "../../../node/core/records.ts";
import { suspicion, chainOf, set, viewOf } from "../agreement/support.ts";
import { member, NOW } from "../support.ts";
import { MembershipFixture, otherSwarm, outsider, NEVER, stateFrame, W } from "./single-agent.ts";

describe("an agent that starts", () => {
  it("founds a swarm of one with a unique lineage id and an unlimited lease", () => {
    const [a, b] = [new MembershipFixture("a"), new MembershipFixture("b")];
    assert.equal(a.view(), "1:a");
    assert.deepEqual([a.record("a")!.fromMs, a.record("a")!.untilMs, a.record("a")!.view], [startOf(W), NEVER, 1]);
    assert.equal(a.membership.agreement.leaseUntilMs(NOW), Infinity);
    assert.match(a.membership.agreement.lineage.id, /^[0-9a-f]{16}$/);
    assert.notEqual(a.membership.agreement.lineage.id, b.membership.agreement.lineage.id);
  });
});

describe("an agent that meets another lineage", () => {
  const rows: readonly [string, Partial<PeerStatus>, PeerStatus["rank"], boolean][] = [
    ["follows the older one if both are idle", {}, 0, true],
    ["does not follow the younger one if both are idle", { bornMs: NOW + 1 }, 0, false],
    ["follows a busy one, even if it is younger", { bornMs: NOW + 1, rank: 2 }, 0, true],
    ["follows none while its own lineage is busy", { rank: 2, bornMs: 0 }, 2, false],
    ["follows one of equal age with a lower id", { bornMs: NOW, lineage: "0000000000000000" }, 0, true],
    ["does not follow one of equal age with a higher id", { bornMs: NOW, lineage: "ffffffffffffffff" }, 0, false],
  ];
  const theirs: PeerStatus = {
    lineage: "0",
    bornMs: NOW - 1,
    rank: 0,
    view: 1,
    digest: 0,
    sentAtMs: NOW,
    idleFrom: Infinity,
  };
  for (const [name, part, activity, expected] of rows) {
    it(name, () =>
      assert.equal(new MembershipFixture("a").membership.yieldsTo({ ...theirs, ...part }, activity), expected),
    );
  }

  it("either follows or is followed, unless both are busy", () => {
    const [a, b] = [new MembershipFixture("a").membership, new MembershipFixture("b").membership];
    const peerStatus = (of: Membership, activity: PeerStatus["rank"]) => ({
      ...theirs,
      lineage: of.agreement.lineage.id,
      bornMs: of.agreement.lineage.bornMs,
      rank: activity,
    });
    for (const mine of [0, 2] as const) {
      for (const yours of [0, 2] as const) {
        const yielding =
          Number(a.yieldsTo(peerStatus(b, yours), mine)) + Number(b.yieldsTo(peerStatus(a, mine), yours));
        assert.equal(yielding, mine === 2 && yours === 2 ? 0 : 1, `${mine} and ${yours}`);
      }
    }
  });

  it("does not follow its own lineage, or any lineage once it is leaving", () => {
    const a = new MembershipFixture("a").membership;
    assert.equal(a.yieldsTo({ ...theirs, lineage: a.agreement.lineage.id }, 0), false);
    a.leave();
    assert.equal(a.yieldsTo(theirs, 0), false);
  });
});

describe("following another lineage", () => {
  it("starts as a non-member with no share, no lease and a join request that names the view", () => {
    const x = outsider();
    assert.equal(x.view(), "1:abc");
    const { incarnation, view, fromMs, untilMs, state } = x.membership.own();
    assert.deepEqual([incarnation, view, fromMs, untilMs, state], [2, 1, NEVER, NEVER, "alive"]);
    assert.equal(x.membership.agreement.leaseUntilMs(NOW), -Infinity);
    assert.equal(x.membership.agreement.followed(NOW), null);
  });

  it("does not gossip the join request before swarm time is known", () => {
    const x = outsider();
    const isGossiped = () =>
      [x.membership.known(), x.membership.takeUpdates()].map((list) => list.some(({ id }) => id === "x"));
    assert.deepEqual(isGossiped(), [false, false]);
    x.membership.requestJoin();
    assert.deepEqual(isGossiped(), [true, true]);
  });

  it("does not gossip the join request early even if the members hold an old record of the agent", () => {
    const x = new MembershipFixture("x");
    const { lineage, data } = otherSwarm("abc");
    const members = [member("a"), member("x", { incarnation: 7, state: "left" })];
    assert.equal(x.membership.follow(lineage, { ...stateFrame(data), members }, "a", NOW), true);
    assert.ok(x.membership.own().incarnation > 7);
    assert.deepEqual(
      x.membership.takeUpdates().map(({ id }) => id),
      [],
      "nothing is waiting to be gossiped",
    );
  });

  it("requests the links that the agent would have as a member", () => {
    assert.deepEqual([...outsider().membership.neighbours].sort(), ["a", "b", "c"]);
  });

  it("discards the old lineage's records except those of departed members", () => {
    const x = new MembershipFixture("x");
    x.membership.take([member("p"), member("q", { state: "lost", untilMs: NOW - 500 })], x.nowMs);
    const { lineage, data } = otherSwarm("abc");
    x.membership.follow(lineage, { ...stateFrame(data), members: [member("a")] }, "a", NOW);
    assert.deepEqual(
      x.membership.members
        .all()
        .map(({ id }) => id)
        .sort(),
      ["a", "q", "x"],
    );
    assert.deepEqual(
      x.membership
        .takeUpdates()
        .map(({ id }) => id)
        .filter((id) => id !== "x"),
      [],
      "the new lineage's records are not gossiped back",
    );
  });

  it("keeps the agent's own record when the table overflows, so that it can still leave before admission", () => {
    const x = new MembershipFixture("x");
    const { lineage, data } = otherSwarm("abc");
    const gone = Array.from({ length: MEMBERS_KEPT }, (_, i) =>
      member(`gone${i}`, { state: "lost", untilMs: NOW + i }),
    );
    x.membership.follow(lineage, { ...stateFrame(data), members: gone }, "a", NOW);
    x.membership.leave();
    assert.equal(x.membership.own()?.state, "left");
  });

  it("trusts adoptions even from a non-member and does not gossip them", () => {
    const x = new MembershipFixture("x");
    const { lineage, data } = otherSwarm("abc");
    const adoptions = [{ view: 1, members: set(viewOf("abc"), "ac"), byWindow: W - 3 }];
    const suspicions = [suspicion(viewOf("abc"), "b", "a")];
    assert.equal(
      x.membership.follow(lineage, { ...stateFrame(data, "ac", W - 3), adoptions, suspicions }, "y", NOW),
      true,
    );
    assert.deepEqual(x.membership.agreement.state().adoptions, adoptions);
    assert.equal(x.membership.agreement.hasUpdates(), false);
  });

  const refused: readonly [string, () => ChainData][] = [
    ["if its view lists the agent from a membership that the agent does not remember", () => otherSwarm("ax").data],
    [
      "if a commit lacks a quorum of locks",
      () => {
        const data = chainOf(viewOf("abc"), ["c", "", W]).data();
        return { ...data, commits: [{ ...data.commits[0]!, locks: Uint32Array.of(0b100) }] };
      },
    ],
  ];
  for (const [name, data] of refused) {
    it(`is refused ${name}`, () => {
      const x = new MembershipFixture("x");
      const before = x.membership.own();
      assert.equal(x.membership.follow(otherSwarm("a").lineage, { chain: data() }, "a", NOW), false);
      assert.deepEqual([x.view(), x.membership.own()], ["1:x", before]);
    });
  }
});

describe("a record from a peer", () => {
  it("about the agent itself matters only if its incarnation is higher, and is then superseded", () => {
    for (const [incarnation, expected] of [
      [1, 1],
      [2, 3],
      [7, 8],
    ] as const) {
      const a = new MembershipFixture("a");
      a.membership.take([member("a", { incarnation, state: "lost", untilMs: NOW })], a.nowMs);
      const { state, untilMs } = a.membership.own();
      assert.deepEqual([a.membership.own().incarnation, state, untilMs], [expected, "alive", NEVER]);
      assert.equal(a.membership.takeUpdates().length, expected === 1 ? 0 : 1);
    }
  });

  it("about another agent is forwarded once", () => {
    const a = new MembershipFixture("a");
    a.membership.take([member("b"), member("b")], a.nowMs);
    assert.deepEqual(a.membership.takeUpdates(), [member("b", { fromMs: NEVER })]);
    a.membership.take([member("b")], a.nowMs);
    assert.deepEqual([a.membership.hasUpdates(), a.membership.takeUpdates()], [false, []]);
  });

  it("is forwarded only if it still fits into the member table", () => {
    const a = new MembershipFixture("a");
    const lost = Array.from({ length: 3 }, (_, i) => member(`lost${i}`, { state: "lost", fromMs: 1, untilMs: 2 + i }));
    a.membership.take([...lost, ...Array.from({ length: MEMBERS_KEPT - 2 }, (_, i) => member(`m${i}`))], NOW);
    const updates = a.membership.takeUpdates();
    assert.equal(a.membership.members.all().length, MEMBERS_KEPT);
    assert.equal(updates.length, MEMBERS_KEPT - 1, "all records but the agent's own are forwarded");
    assert.ok(updates.every((record) => record !== undefined && record.id !== "lost0" && record.id !== "lost1"));
  });

  it("about a newcomer is accepted only from the newcomer or from a member", () => {
    const a = new MembershipFixture("a").adopt("", "b");
    for (const from of ["stranger", "b", "x"]) a.membership.take([member(`by-${from}`), member("x")], a.nowMs, from);
    const known = a.membership.members.all().map(({ id }) => id);
    assert.deepEqual(
      known.filter((id) => id.startsWith("by-")),
      ["by-b"],
    );
    assert.ok(known.includes("x"));
  });

  it("about a recent member is accepted from another recent member, which may be the only link to it", () => {
    const a = new MembershipFixture("a").adopt("", "bc").adopt("bc", "");
    a.membership.take([member("c", { incarnation: 2, state: "left", view: 3 }), member("x")], a.nowMs, "b");
    assert.deepEqual([a.record("c")?.incarnation, a.record("x")], [2, undefined]);
    a.membership.take([member("b", { incarnation: 2, state: "left", view: 3 })], a.nowMs, "x");
    assert.equal(a.record("b")?.incarnation, 0, "the record from a non-member was ignored");
  });

  it("cannot mark a member of the view as lost or change its start time", () => {
    const a = new MembershipFixture("a").adopt("", "b", W + 4);
    a.membership.take([member("b", { incarnation: 9, state: "lost", fromMs: NOW - 1e6, untilMs: NOW })], a.nowMs, "b");
    const { state, fromMs, untilMs } = a.record("b")!;
    assert.deepEqual([state, fromMs, untilMs], ["alive", startOf(W + 4), NEVER]);
  });
});

describe("the next view", () => {
  const joinRequest = (more: Partial<MemberRecord> = {}) => member("b", { fromMs: NEVER, ...more });
  /** Returns agent `a` after b joined in view 2 and was removed by view 3. */
  const afterRemoval = () => {
    const a = new MembershipFixture("a");
    a.membership.take([joinRequest()], a.nowMs);
    return a.adopt("", "b").adopt("b", "");
  };
  const rows: readonly [string, () => MembershipFixture, MemberRecord, string][] = [
    ["admits an agent that requests to join", () => new MembershipFixture("a"), joinRequest(), "2:ab"],
    ["does not admit an agent that has left", () => new MembershipFixture("a"), joinRequest({ state: "left" }), "1:a"],
    [
      "does not admit an agent that is lost",
      () => new MembershipFixture("a"),
      joinRequest({ state: "lost", untilMs: NOW }),
      "1:a",
    ],
    [
      "readmits a removed member that has seen its removal and requests to rejoin",
      afterRemoval,
      joinRequest({ incarnation: 2, view: 3 }),
      "4:ab",
    ],
    [
      "does not readmit a removed member on a stale request",
      afterRemoval,
      joinRequest({ incarnation: 2, view: 2 }),
      "3:a",
    ],
    ["does not readmit a removed member on its original join request", afterRemoval, joinRequest(), "3:a"],
  ];
  for (const [name, begin, record, expected] of rows) {
    it(name, () => {
      const a = begin();
      a.membership.take([record], a.nowMs);
      assert.equal(a.settle().view(), expected);
    });
  }

  it("gives a newcomer its weight in whole units, at least one", () => {
    for (const [weight, expected] of [
      [4, 4 * WEIGHT_UNITS],
      [1 / 3, Math.round(WEIGHT_UNITS / 3)],
      [0, 1],
    ] as const) {
      const a = new MembershipFixture("a");
      a.membership.take([joinRequest({ weight })], a.nowMs);
      assert.equal(a.settle().membership.agreement.view.memberOf("b")!.weight, expected);
    }
  });

  it("includes a member's changed weight", () => {
    const a = new MembershipFixture("a");
    a.membership.take([joinRequest()], a.nowMs);
    a.adopt("", "b");
    a.membership.take([joinRequest({ incarnation: 2, weight: 3 })], a.nowMs);
    // One of two members is a quorum if it is the first in id order.
    assert.equal(a.settle().membership.agreement.view.memberOf("b")!.weight, 3 * WEIGHT_UNITS);
  });
});

describe("an agent's own weight", () => {
  it("is gossiped when it changes and appears in the next view", () => {
    const a = new MembershipFixture("a").adopt("", "b");
    a.membership.takeUpdates();
    const { incarnation } = a.membership.own();
    a.membership.reweigh(0.5);
    assert.deepEqual(
      a.membership.takeUpdates().map((own) => [own.weight, own.incarnation]),
      [[0.5, incarnation + 1]],
    );
    assert.equal(a.settle().membership.agreement.view.memberOf("a")!.weight, WEIGHT_UNITS / 2);
    assert.equal(a.membership.own().untilMs, NEVER, "the agent's share does not end");
  });

  it("no longer changes once the agent is leaving", () => {
    const a = new MembershipFixture("a");
    a.membership.leave();
    const before = a.membership.own();
    a.membership.reweigh(0.5);
    assert.deepEqual(a.membership.own(), before);
  });
});
