// Tests how agreed views change the member records: admission, removal, catching up and founding a new lineage.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Chain as ChainData, Lineage } from "../../../node/core/frame.ts";
import { CHAIN_KEPT, DAMPING, DISSOLVE_MS, startOf, windowOf } from "../../../node/core/limits.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { change, chainOf, commitOf, viewMember, viewOf } from "../agreement/support.ts";
import { member, NOW } from "../support.ts";
import { insider, NEVER, MembershipFixture, otherSwarm, outsider, stateFrame, W } from "./single-agent.ts";

describe("applying a view", () => {
  const until = startOf(W + 8);

  it("sets the start time of a newcomer and emits an event", () => {
    const a = new MembershipFixture("a");
    a.membership.take([member("b", { fromMs: NEVER, name: "bob" })], a.nowMs);
    a.adopt("", "b", W + 4);
    assert.equal(a.record("b")!.fromMs, startOf(W + 4));
    assert.deepEqual(a.events(), [{ type: "joined", member: "b", name: "bob", atMs: NOW }]);
  });

  for (const [state, type] of [
    ["alive", "lost"],
    ["left", "left"],
  ] as const) {
    it(`marks a removed member as ${state === "left" ? "left if it asked to leave" : "lost if it did not ask to leave"}, sets its end time and emits an event`, () => {
      const a = new MembershipFixture("a").adopt("", "b", W + 4);
      a.membership.take([member("b", { fromMs: NEVER, incarnation: 2, state })], a.nowMs);
      a.events();
      a.adopt("b", "", W + 8);
      const { state: now, fromMs, untilMs } = a.record("b")!;
      assert.deepEqual([now, fromMs, untilMs], [type, startOf(W + 4), until]);
      assert.deepEqual(
        a.events().map((event) => event.type),
        [type],
      );
      assert.deepEqual([a.membership.takeGone(), a.membership.takeGone()], [["b"], []]);
    });
  }

  it("keeps a rejoin request that arrived before the member's removal", () => {
    const a = new MembershipFixture("a").adopt("", "bc", W + 4);
    a.membership.take([member("b", { incarnation: 2, view: 3, fromMs: NEVER })], a.nowMs);
    a.adopt("b", "", W + 8);
    assert.equal(a.record("b")!.state, "alive");
    a.nowMs = startOf(W + 8);
    assert.equal(a.settle().membership.agreement.view.positionOf("b") >= 0, true);
  });

  it("gives the new start time to a member that was removed before its share began and had already requested to rejoin", () => {
    const a = new MembershipFixture("a").adopt("", "b", W + 4);
    a.membership.take([member("b", { incarnation: 2, view: 3, fromMs: NEVER })], a.nowMs);
    a.adopt("b", "", W + 4).adopt("", "b", W + 8);
    assert.equal(a.record("b")!.fromMs, startOf(W + 8));
  });

  it("does not mistake a record from another lineage with higher view numbers for a rejoin request", () => {
    const a = new MembershipFixture("a").adopt("", "bc", W);
    a.membership.take([member("c", { incarnation: 7, view: 20, state: "lost", untilMs: NOW })], a.nowMs, "b");
    a.adopt("c", "", W);
    a.nowMs = startOf(W + 4);
    assert.deepEqual([a.record("c")!.state, a.settle().view()], ["lost", "3:ab"]);
  });

  it("accepts a member's record that arrives after the view", () => {
    const a = new MembershipFixture("a").adopt("", "b", W + 4);
    assert.notEqual(a.record("b"), undefined, "the member already has a placeholder record");
    const own = member("b", { name: "bob", addresses: ["there"], api: "http://b", fromMs: NEVER });
    a.out.take();
    a.membership.take([own], a.nowMs);
    a.turn();
    assert.deepEqual(a.record("b"), { ...own, fromMs: startOf(W + 4) });
    const wanted = a.out.take().findLast((effect) => effect.kind === "neighbours");
    assert.deepEqual(
      wanted?.members.map(({ addresses }) => addresses),
      [["there"]],
      "the shell gets the member's addresses",
    );
  });

  it("keeps the start time of a member that was readmitted before its new record arrived", () => {
    const a = new MembershipFixture("a").adopt("", "b", W + 4);
    a.membership.take([member("b", { fromMs: NEVER })], a.nowMs);
    a.adopt("b", "", W + 8);
    a.commit((view) =>
      change(view, "", "", { fromWindow: W + 12, added: [viewMember("b", { incarnation: 2, fromWindow: W + 12 })] }),
    );
    a.membership.take([member("b", { incarnation: 2, view: 3, fromMs: NEVER })], a.nowMs);
    const { incarnation, state, fromMs, untilMs } = a.record("b")!;
    assert.deepEqual([incarnation, state, fromMs, untilMs], [2, "alive", startOf(W + 12), NEVER]);
  });

  it("updates the neighbours", () => {
    const a = new MembershipFixture("a").adopt("", "b");
    assert.deepEqual(a.membership.neighbours, ["b"]);
    a.adopt("b", "");
    assert.deepEqual(a.membership.neighbours, []);
  });
});

describe("an agent that is removed", () => {
  it("acknowledges the removal and requests to rejoin", () => {
    const c = insider();
    const { incarnation } = c.membership.own();
    c.adopt("c", "", W + 8);
    const { state, view, fromMs, untilMs } = c.membership.own();
    assert.deepEqual(
      [c.membership.own().incarnation, state, view, fromMs, untilMs],
      [incarnation + 1, "alive", 3, NEVER, NEVER],
    );
    assert.deepEqual(
      c.events().map((event) => event.type),
      ["lost"],
    );
    assert.deepEqual(
      c.membership.takeUpdates().map((record) => [record.id, record.view]),
      [["c", 3]],
    );
  });

  it("repeatedly is marked as left for a while before it requests to rejoin", () => {
    const c = insider();
    for (let loss = 1; loss <= DAMPING.free + 1; loss++) {
      if (loss > 1)
        c.commit((view) =>
          change(view, "", "", {
            fromWindow: W,
            added: [viewMember("c", { incarnation: c.membership.own().incarnation })],
          }),
        );
      c.adopt("c", "", W);
      assert.equal(c.membership.own().state, loss <= DAMPING.free ? "alive" : "left", `after ${loss} losses`);
    }
    const { incarnation } = c.membership.own();
    c.turn(DAMPING.firstMs - 1);
    assert.equal(c.membership.own().state, "left");
    c.turn(1);
    const { state, fromMs, untilMs, view } = c.membership.own();
    assert.deepEqual([state, fromMs, untilMs, view], ["alive", NEVER, NEVER, c.membership.agreement.view.number]);
    assert.equal(c.membership.own().incarnation, incarnation + 1);
  });

  it("repeatedly does not rejoin if it is told to leave in the meantime", () => {
    const c = insider();
    for (let loss = 1; loss <= DAMPING.free + 1; loss++) {
      if (loss > 1)
        c.commit((view) =>
          change(view, "", "", {
            fromWindow: W,
            added: [viewMember("c", { incarnation: c.membership.own().incarnation })],
          }),
        );
      c.adopt("c", "", W);
    }
    c.membership.leave();
    assert.equal(c.turn(DAMPING.maxMs).membership.own().state, "left");
  });

  it("at its own request acknowledges the removal and does not request to rejoin", () => {
    const c = insider();
    c.membership.leave();
    assert.equal(c.membership.own().state, "left");
    c.adopt("c", "", W + 8);
    const { state, view, untilMs } = c.membership.own();
    assert.deepEqual([state, view, untilMs], ["left", 3, startOf(W + 8)]);
  });

  it("is the last to go if no other member stays alive", () => {
    const c = insider();
    assert.equal(c.membership.isLastToGo(), false);
    c.membership.take([member("a", { incarnation: 2, state: "left" })], c.nowMs);
    assert.equal(c.membership.isLastToGo(), false);
    c.membership.take([member("b", { incarnation: 2, state: "left" })], c.nowMs);
    assert.equal(c.membership.isLastToGo(), true);
  });
});

describe("catching up", () => {
  /** Extends a chain up to view number `to` with views that only change a weight. */
  function longChain(from: Chain, to: number): Chain {
    const chain = Chain.of(from.data())!;
    for (let number = chain.current.number + 1; number <= to; number++) {
      chain.adopt(
        commitOf(
          chain.current,
          change(chain.current, "", "", { fromWindow: W, reweighed: [{ position: 0, weight: number }] }),
        ),
      );
    }
    return chain;
  }

  it("proceeds view by view if the commits are available", () => {
    const c = insider();
    const { agreement } = c.membership;
    c.membership.hear({ chain: longChain(agreement.chain, 6).data() }, "a", NOW);
    assert.equal(c.membership.agreement, agreement);
    assert.equal(c.view(), "6:abc");
  });

  it("restarts without a share or a lease if commits are missing", () => {
    const c = insider();
    const { agreement } = c.membership;
    const chain = longChain(agreement.chain, agreement.view.number + CHAIN_KEPT + 1);
    c.membership.hear({ chain: chain.data() }, "a", NOW);
    assert.notEqual(c.membership.agreement, agreement);
    assert.deepEqual([c.view(), c.membership.agreement.lineage], [`${chain.current.number}:abc`, agreement.lineage]);
    assert.deepEqual(
      [c.membership.agreement.followed(NOW), c.membership.agreement.leaseUntilMs(NOW)],
      [null, -Infinity],
    );
  });

  it("requests to rejoin if the agent was removed in the meantime", () => {
    const c = insider();
    const { incarnation } = c.membership.own();
    const chain = longChain(c.membership.agreement.chain, 5);
    chain.adopt(commitOf(chain.current, change(chain.current, "c")));
    const newest = longChain(chain, 3 + 2 * CHAIN_KEPT);
    c.membership.hear({ chain: newest.data() }, "a", NOW);
    assert.equal(c.view(), `${newest.current.number}:ab`);
    const { view, fromMs } = c.membership.own();
    assert.deepEqual([c.membership.own().incarnation, view, fromMs], [incarnation + 1, newest.current.number, NEVER]);
  });

  const useless: readonly [string, (chain: Chain) => ChainData][] = [
    ["that is not newer", (chain) => chain.data()],
    [
      "whose commit lacks a quorum of locks",
      (chain) => {
        const data = longChain(chain, 3 + CHAIN_KEPT).data();
        return {
          ...data,
          commits: [...data.commits.slice(0, -1), { ...data.commits.at(-1)!, locks: new Uint32Array(1) }],
        };
      },
    ],
  ];
  for (const [name, make] of useless) {
    it(`ignores a chain ${name}`, () => {
      const c = insider();
      c.membership.hear({ chain: make(c.membership.agreement.chain) }, "a", NOW);
      assert.equal(c.view(), "2:abc");
    });
  }
});

describe("an agent that sees no majority for long", () => {
  it("founds a new lineage exactly at the timeout if it has no run", () => {
    const c = insider();
    const { lineage } = c.membership.agreement;
    c.turn(DISSOLVE_MS - 1);
    assert.equal(c.membership.agreement.lineage.id, lineage.id);
    c.turn(1);
    assert.equal(c.view(), "1:c");
    assert.notEqual(c.membership.agreement.lineage.id, lineage.id);
    assert.deepEqual([c.membership.own().fromMs, c.membership.own().view], [startOf(windowOf(c.nowMs)), 1]);
    assert.deepEqual(
      c.membership.members.all().map(({ id }) => id),
      ["c"],
    );
    assert.deepEqual(c.membership.neighbours, []);
  });

  it("resumes with its former votes and membership when it meets its old lineage again", () => {
    const c = insider();
    const { agreement } = c.membership;
    const { lineage } = agreement;
    const viewEntry = agreement.view.memberOf("c")!;
    c.turn(DISSOLVE_MS);
    assert.equal(c.view(), "1:c");
    const { incarnation } = c.membership.own();
    const state = { ...stateFrame(agreement.chain.data()), members: [member("a"), member("b")] };
    const met = (from = "a") => c.membership.follow(lineage, state, from, c.nowMs);
    assert.equal(met("stranger"), false, "state from a non-member is not trusted");
    assert.equal(met(), true);
    assert.equal(c.membership.agreement, agreement);
    const own = c.membership.own();
    assert.deepEqual(
      [own.incarnation, own.state, own.view, own.fromMs],
      [incarnation + 1, "alive", 2, startOf(viewEntry.fromWindow)],
    );
    assert.deepEqual(
      c.membership
        .takeUpdates()
        .map(({ id }) => id)
        .sort(),
      ["a", "b"],
      "its own record is not gossiped before it knows swarm time",
    );
    c.membership.requestJoin();
    assert.deepEqual(
      c.membership.takeUpdates().map(({ id }) => id),
      ["c"],
    );
    assert.equal(met(), false, "the agent is already in that lineage");
  });

  it("resumes with its latest votes if it has rejoined as a newcomer and voted since", () => {
    const c = insider();
    const { lineage, chain } = c.membership.agreement;
    const theirs = Chain.of(chain.data())!;
    const agree = (removed: string, added: string) =>
      theirs.adopt(commitOf(theirs.current, change(theirs.current, removed, added)));
    const follow = (of: Lineage, by: Chain, from: string) =>
      c.membership.follow(of, stateFrame(by.data()), from, c.nowMs);
    c.turn(DISSOLVE_MS);
    agree("c", "");
    assert.equal(follow(lineage, theirs, "a"), true);
    agree("", "c");
    c.membership.hear({ chain: theirs.data() }, "a", c.nowMs);
    assert.equal(c.view(), "4:abc");
    const { agreement } = c.membership;
    assert.equal(follow({ id: "busy", bornMs: NOW }, chainOf(viewOf("xy")), "x"), true);
    assert.equal(follow(lineage, theirs, "a"), true);
    assert.equal(c.membership.agreement, agreement);
  });

  it("does not restart in its old lineage on state from a peer that has not seen its admission", () => {
    const c = insider();
    const { lineage } = c.membership.agreement;
    c.turn(DISSOLVE_MS);
    assert.equal(c.membership.follow(lineage, stateFrame(otherSwarm("ab").data), "b", c.nowMs), false);
  });

  it("never founds two lineages with the same id", () => {
    const x = outsider();
    const [first] = [x.turn(DISSOLVE_MS).membership.agreement.lineage.id];
    const { lineage, data } = otherSwarm("abc");
    x.membership.follow(lineage, stateFrame(data), "a", x.nowMs);
    assert.notEqual(x.turn(DISSOLVE_MS).membership.agreement.lineage.id, first);
  });

  for (const [name, prepare, isIdle] of [
    ["while a run is active", () => {}, false],
    ["while it is leaving", (c: MembershipFixture) => c.membership.leave(), true],
  ] as const) {
    it(`stays in its lineage ${name}`, () => {
      const c = insider();
      prepare(c);
      c.turn(2 * DISSOLVE_MS, isIdle);
      assert.equal(c.view(), "2:abc");
    });
  }
});
