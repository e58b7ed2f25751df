// Tests that views and votes, which are not signed, are accepted only from members of the view. The one exception is an
// agent whose known members are all gone.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Frame } from "../../../node/core/frame.ts";
import { CHAIN_KEPT, DISSOLVE_MS } from "../../../node/core/limits.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import type { AgreedView } from "../../../node/core/view/view.ts";
import { change, commitOf, set } from "../agreement/support.ts";
import { member, NOW } from "../support.ts";
import { insider, type MembershipFixture, outsider, stateFrame, W } from "./single-agent.ts";

const suspicion = { view: 2, target: 1, version: 9, kind: "silent" } as const;

/**
 * For each frame field, this builds a frame that changes c's state if a member sends it. Agent c is in view 2 with
 * members a, b and c.
 */
const FRAMES: Readonly<Record<string, (view: AgreedView, c: MembershipFixture) => Frame>> = {
  commits: (view) => ({ commits: [commitOf(view, change(view, "b"))] }),
  chain: (view, c) => {
    const chain = Chain.of(c.membership.agreement.chain.data())!;
    chain.adopt(commitOf(view, change(view, "b")));
    return { chain: chain.data() };
  },
  "a chain that leaves out views": (_view, c) => ({ chain: later(c.membership.agreement.chain, "", "").data() }),
  heartbeats: (view) => ({ heartbeats: [{ view: 2, window: W, present: set(view, "ab"), excluded: set(view, "") }] }),
  adoptions: (view) => ({ adoptions: [{ view: 2, members: set(view, "ab"), byWindow: Infinity }] }),
  ballots: (view) => {
    const all = set(view, "abc");
    return {
      ballots: [{ view: 2, ballot: W, change: change(view, "b", "", { fromWindow: W + 2 }), votes: all, locks: all }],
    };
  },
  suspicions: () => ({
    suspicions: [
      { ...suspicion, observer: 0 },
      { ...suspicion, observer: 2 },
    ],
  }),
};

/**
 * Returns a chain so far ahead that its first commits are no longer included. Along the way, the members `left` are
 * removed and `came` are added.
 */
function later(from: Chain, left: string, came: string): Chain {
  const chain = Chain.of(from.data())!;
  for (let i = 0; i <= CHAIN_KEPT; i++) {
    const reweighed = [{ position: 0, weight: 200 + i }];
    chain.adopt(
      commitOf(
        chain.current,
        change(chain.current, i === 5 ? left : "", i === 5 ? came : "", { fromWindow: W, reweighed }),
      ),
    );
  }
  return chain;
}

/** Returns a copy of the agent's agreement state and of everything that its load depends on. */
function stateOf(c: MembershipFixture): unknown {
  const { agreement } = c.membership;
  return structuredClone([c.view(), agreement.state(), agreement.leaseUntilMs(c.nowMs), agreement.segments()]);
}

describe("a member's agreement state", () => {
  for (const [name, make] of Object.entries(FRAMES)) {
    it(`is changed by ${name} from a member, but not from a non-member`, () => {
      for (const [from, isTrusted] of [
        ["a", true],
        ["x", false],
      ] as const) {
        const c = insider();
        const before = stateOf(c);
        assert.equal(
          c.membership.hear(make(c.membership.agreement.view, c), from, NOW),
          isTrusted ? "trusted" : "untrusted",
          from,
        );
        const after = stateOf(c.turn());
        if (isTrusted) assert.notDeepEqual(after, before);
        else assert.deepEqual(after, before);
      }
    });
  }

  it("is not changed by a removed member", () => {
    const c = insider().adopt("b", "");
    const { view } = c.membership.agreement;
    assert.equal(c.membership.hear({ commits: [commitOf(view, change(view, "a"))] }, "b", NOW), "untrusted");
    assert.equal(c.view(), "3:ac");
  });

  it("does not skip to a newer view while a majority holds the current one", () => {
    const c = insider();
    const { agreement } = c.membership;
    const [all, none] = [set(agreement.view, "abc"), set(agreement.view, "")];
    c.membership.hear({ heartbeats: [{ view: 2, window: W, present: all, excluded: none }] }, "a", NOW);
    const chain = later(agreement.chain, "", "").data();
    c.turn();
    assert.ok(agreement.hasLease(NOW));
    c.membership.hear({ chain }, "a", NOW);
    assert.equal(c.membership.agreement, agreement);
    c.turn(DISSOLVE_MS, false);
    c.membership.hear({ chain }, "a", c.nowMs);
    assert.notEqual(c.membership.agreement, agreement, "the lease has ended");
  });
});

describe("an agent with no trusted member left", () => {
  const rows: readonly [string, { ms?: number; link?: string; left?: string; came?: string }, boolean][] = [
    ["trusts a non-member that is in the newest view", {}, true],
    ["does not trust a non-member while it may still have a lease", { ms: DISSOLVE_MS - 1 }, false],
    ["does not trust a non-member while it is linked to a member", { link: "b" }, false],
    ["does not trust a non-member that is not in the view that it sends", { came: "y" }, false],
    ["does not trust a non-member whose view lists the agent as a member", { left: "ab" }, false],
  ];
  for (const [name, { ms = DISSOLVE_MS, link = "y", left = "abc", came = "x" }, isTrusted] of rows) {
    it(name, () => {
      const c = insider().turn(ms, false);
      c.out.links.add("x").add(link);
      const { agreement } = c.membership;
      const { chain } = FRAMES["chain"]!(agreement.view, c);
      for (const received of [later(agreement.chain, left, came).data(), chain!]) {
        c.membership.hear({ chain: received }, "x", c.nowMs);
      }
      assert.equal(c.membership.agreement !== agreement, isTrusted);
      assert.equal(c.view(), isTrusted ? `${2 + CHAIN_KEPT + 1}:x` : "2:abc");
    });
  }

  it("trusts a non-member at once if it has not joined yet itself", () => {
    const x = outsider();
    const newest = later(x.membership.agreement.chain, "abc", "y");
    x.membership.hear({ chain: newest.data() }, "y", NOW);
    assert.equal(x.view(), `${newest.current.number}:y`);
  });

  it("takes a newer state from another newcomer, but only until it has reached a member or asked to join", () => {
    for (const [link, hasAsked, view] of [
      ["y", false, "2:abcd"],
      ["a", false, "1:abc"],
      ["y", true, "1:abc"],
    ] as const) {
      const x = outsider();
      const next = Chain.of(x.membership.agreement.chain.data())!;
      next.adopt(commitOf(next.current, change(next.current, "", "d")));
      x.out.links.add(link);
      if (hasAsked) x.membership.requestJoin();
      x.membership.hear({ ...stateFrame(next.data()), members: [..."abcd"].map((id) => member(id)) }, "y", NOW);
      assert.equal(x.view(), view);
      assert.equal(x.record("d") !== undefined, view === "2:abcd");
    }
  });

  it("learns of its admission from a fellow newcomer if the members that admitted it are gone", () => {
    for (const link of ["a", "y"]) {
      const x = outsider();
      const { agreement } = x.membership;
      const next = Chain.of(agreement.chain.data())!;
      next.adopt(commitOf(next.current, change(next.current, "", "xy")));
      x.out.links.add(link);
      x.membership.hear({ chain: next.data() }, "y", NOW);
      assert.equal(x.view(), link === "a" ? "1:abc" : "2:abcxy");
      assert.equal(x.membership.agreement, agreement, "the agent keeps its agreement state");
    }
  });
});

describe("a non-member", () => {
  it("is trusted only for its own record, not for those of joining or departed agents", () => {
    const c = insider();
    const received = [member("x"), member("y"), member("z", { state: "lost", untilMs: NOW })];
    c.membership.hear({ members: received }, "x", NOW);
    assert.deepEqual(
      received.map(({ id }) => c.record(id) !== undefined),
      [true, false, false],
    );
    c.membership.hear({ members: received }, "a", NOW);
    assert.deepEqual(
      received.map(({ id }) => c.record(id) !== undefined),
      [true, true, true],
    );
  });
});
