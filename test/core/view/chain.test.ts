// These tests check that only a commit locked by a quorum extends the chain, and that a chain can be sent to a peer.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Commit } from "../../../node/core/frame.ts";
import { CHAIN_KEPT } from "../../../node/core/limits.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { change, chainOf, commitOf, set, viewMember, viewOf } from "../agreement/support.ts";

describe("a commit", () => {
  const view = viewOf("abcd", { number: 7 });
  const good = commitOf(view, change(view, "d"));
  const cases: readonly [string, Partial<Commit>, boolean][] = [
    ["that all members locked", {}, true],
    ["that a bare quorum locked", { locks: set(view, "ab") }, true],
    ["that the half without the first member locked", { locks: set(view, "cd") }, false],
    ["without locks", { locks: new Uint32Array(0) }, false],
    ["for the current view", { number: 7 }, false],
    ["for the view after the next", { number: 9 }, false],
    ["with locks from positions outside the view", { locks: Uint32Array.of(0b10111) }, false],
    ["with locks beyond the last word", { locks: Uint32Array.of(0b111, 1) }, false],
    ["whose change does not apply to the view", { change: change(view, "", "", { added: [viewMember("a")] }) }, false],
  ];
  for (const [name, part, expected] of cases) {
    it(`${name} is ${expected ? "adopted" : "rejected without changing the chain"}`, () => {
      const chain = new Chain(view);
      assert.equal(chain.adopt({ ...good, ...part }), expected);
      assert.equal(chain.current.number, expected ? 8 : 7);
      assert.equal(chain.data().commits.length, expected ? 1 : 0);
    });
  }

  it("is adopted only once", () => {
    const chain = new Chain(view);
    assert.deepEqual([chain.adopt(good), chain.adopt(good)], [true, false]);
  });
});

describe("a long chain", () => {
  const step = (i: number): readonly [string, string, number] => (i % 2 === 0 ? ["b", "", i] : ["", "b", i]);
  const steps = Array.from({ length: CHAIN_KEPT + 3 }, (_, i) => step(i));
  const chain = chainOf(viewOf("ab"), ...steps);
  const newest = CHAIN_KEPT + 4;

  it("keeps the newest `CHAIN_KEPT` views", () => {
    assert.equal(chain.current.number, newest);
    assert.equal(chain.oldest.number, newest - CHAIN_KEPT + 1);
    assert.equal(chain.all().length, CHAIN_KEPT);
    assert.deepEqual(
      chain.all().map((view) => view.number),
      Array.from({ length: CHAIN_KEPT }, (_, i) => i + 5),
    );
    for (const view of chain.all()) assert.equal(chain.at(view.number), view);
  });

  it("finds the newest view that contains a member", () => {
    assert.equal(chain.newestWith("a"), chain.at(newest));
    assert.equal(chain.newestWith("b"), chain.at(newest - 1));
    assert.deepEqual(
      ["b", "c"].map((id) => chain.remembers(id)),
      [true, false],
    );
    assert.equal(chain.newestWith("c"), undefined);
  });

  const unknown: readonly [string, number][] = [
    ["forgotten", 4],
    ["future", newest + 1],
    ["negative", -1],
    ["absent", NaN],
  ];
  for (const [name, number] of unknown)
    it(`returns undefined for a view that is ${name}`, () => assert.equal(chain.at(number), undefined));
});

describe("a chain that is sent to a peer", () => {
  const sent = chainOf(viewOf("abc"), ["c", "", 4], ["", "d", 8]).data();

  it("is rebuilt identically", () => {
    const arrived = Chain.of(structuredClone(sent))!;
    assert.deepEqual(arrived.data(), sent);
    assert.equal(arrived.current.ids.join(""), "abd");
  });

  it("does not change when the sender adopts another view", () => {
    const chain = chainOf(viewOf("abc"), ["c", "", 4]);
    const before = chain.data();
    chain.adopt(commitOf(chain.current, change(chain.current, "", "x")));
    assert.equal(before.commits.length, 1);
  });

  const forgeries: readonly [string, readonly Commit[]][] = [
    ["lacks a commit", [sent.commits[1]!]],
    ["has a commit twice", [sent.commits[0]!, sent.commits[0]!]],
    ["has a commit that no quorum locked", [sent.commits[0]!, { ...sent.commits[1]!, locks: Uint32Array.of(0b10) }]],
  ];
  for (const [name, commits] of forgeries) {
    it(`is rejected if it ${name}`, () => assert.equal(Chain.of({ base: sent.base, commits }), null));
  }
});
