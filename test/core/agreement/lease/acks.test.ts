// These tests cover acknowledgements: a heartbeat under a view proves that its sender had adopted the view by that
// window.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { boundFrom } from "../../../../node/core/agreement/consensus/ballots.ts";
import { Acks } from "../../../../node/core/agreement/lease/acks.ts";
import { CHAIN_KEPT } from "../../../../node/core/limits.ts";
import { listed } from "../../../../node/core/view/bitset.ts";
import type { Chain } from "../../../../node/core/view/chain.ts";
import { change, chainOf, commitOf, idsOf, letters, set, viewOf } from "../support.ts";

/** Returns a chain of three views: members a to e, then without e from window 10, then with f from window 20. */
const three = () => chainOf(viewOf("abcde"), ["e", "", 10], ["", "f", 20]);

function note(acks: Acks, chain: Chain, number: number, ids: string, window: number): boolean {
  const view = chain.at(number)!;
  return acks.note(view, set(view, ids), window);
}

describe("acknowledgements", () => {
  it("a member has adopted the newest view under which it sent a heartbeat", () => {
    const chain = three();
    const acks = new Acks(chain);
    assert.equal(acks.of("a"), 0);
    note(acks, chain, 2, "ab", 11);
    note(acks, chain, 1, "ae", 9);
    note(acks, chain, 3, "b", 19);
    assert.deepEqual(
      [..."abcdefx"].map((id) => acks.of(id)),
      [2, 3, 0, 0, 1, 0, 0],
    );
  });

  it("a heartbeat counts as new only if it is the member's earliest under the view", () => {
    const chain = three();
    const acks = new Acks(chain);
    assert.equal(note(acks, chain, 2, "ab", 11), true);
    assert.equal(note(acks, chain, 2, "ab", 12), false);
    assert.equal(note(acks, chain, 2, "abcd", 12), true);
    assert.equal(note(acks, chain, 2, "abcd", 13), false, "all members have already acknowledged the view");
    assert.equal(note(acks, chain, 2, "abcd", 11), true, "this heartbeat is from an earlier window");
    assert.equal(note(acks, chain, 2, "abcd", 11), false);
  });

  it("positions beyond the first 32-bit word are tracked separately", () => {
    const ids = letters(70);
    const chain = chainOf(viewOf(ids));
    const acks = new Acks(chain);
    note(acks, chain, 1, `${ids[31]}${ids[32]}${ids[69]}`, 1);
    assert.deepEqual(
      [...ids].filter((id) => acks.of(id) === 1),
      [ids[31], ids[32], ids[69]],
    );
  });

  it("positions outside the view are rejected", () => {
    const chain = three();
    const acks = new Acks(chain);
    assert.equal(acks.note(chain.current, Uint32Array.of(0b100001), 20), false);
    assert.equal(acks.of("a"), 0);
  });

  it("the exported adoptions are not modified by later heartbeats", () => {
    const chain = three();
    const acks = new Acks(chain);
    note(acks, chain, 1, "ae", 9);
    note(acks, chain, 3, "b", 19);
    const exported = acks.all();
    note(acks, chain, 3, "c", 20);
    const plain = exported.map(({ view, members, byWindow }) => [
      view,
      idsOf(chain.at(view)!, listed(members)),
      byWindow,
    ]);
    assert.deepEqual(plain, [
      [1, "ae", 9],
      [3, "b", 19],
    ]);
  });

  it("an agent's latest report counts, because an earlier one may come from another lineage", () => {
    const acks = new Acks(three());
    for (const [view, isNew, expected] of [
      [3, true, 3],
      [3, false, 3],
      [2, true, 2],
      [1, true, 0],
    ] as const) {
      assert.deepEqual([acks.noteReported("e", view, 0), acks.of("e")], [isNew, expected]);
    }
  });

  it("a report of the oldest remembered view is ignored", () => {
    const acks = new Acks(three());
    assert.equal(acks.noteReported("e", 1, 0), false);
    assert.equal(acks.of("e"), 0);
  });

  it("the newer view counts if a member has both a report and a heartbeat", () => {
    const chain = three();
    const acks = new Acks(chain);
    acks.noteReported("a", 1, 0);
    note(acks, chain, 2, "a", 10);
    acks.noteReported("b", 3, 0);
    note(acks, chain, 2, "b", 10);
    assert.deepEqual([acks.of("a"), acks.of("b")], [2, 3]);
  });
});

describe("the set of members that have moved on", () => {
  const moved = (acks: Acks, chain: Chain, number: number, window: number) =>
    idsOf(chain.at(number)!, listed(acks.movedOn(chain.at(number)!, window)));

  it("includes a member from the window after its first heartbeat under a newer view", () => {
    const chain = three();
    const acks = new Acks(chain);
    note(acks, chain, 2, "b", 12);
    assert.deepEqual(
      [11, 12, 13].map((window) => moved(acks, chain, 1, window)),
      ["", "", "b"],
    );
  });

  it("counts heartbeats under all newer views, and under no others", () => {
    const chain = three();
    const acks = new Acks(chain);
    note(acks, chain, 1, "abcde", 5);
    note(acks, chain, 2, "b", 12);
    note(acks, chain, 3, "cf", 22);
    assert.deepEqual(
      [moved(acks, chain, 1, 25), moved(acks, chain, 2, 25), moved(acks, chain, 3, 25)],
      ["bc", "c", ""],
    );
  });

  it("includes exactly the members that locked the next view, from the window in which they are bound", () => {
    const chain = chainOf(viewOf("abcde"));
    const { current } = chain;
    chain.adopt(
      commitOf(current, change(current, "e", "", { fromWindow: 10 }), { ballot: 8, locks: set(current, "abd") }),
    );
    chain.adopt(commitOf(chain.current, change(chain.current, "", "f", { fromWindow: 20 }), { ballot: 18 }));
    const acks = new Acks(chain);
    assert.deepEqual(
      [boundFrom(8) - 1, boundFrom(8)].map((window) => moved(acks, chain, 1, window)),
      ["", "abd"],
    );
    assert.deepEqual(
      [boundFrom(18) - 1, boundFrom(18)].map((window) => moved(acks, chain, 2, window)),
      ["", "abcd"],
    );
    assert.equal(moved(acks, chain, 3, boundFrom(1000)), "", "the newest view has no successor");
  });

  for (const number of [8192, 1e9]) {
    it(`is cached separately for each window, even after ${number} views`, () => {
      const chain = chainOf(viewOf("abc", { number }), ["c", "", 10], ["", "d", 20]);
      const acks = new Acks(chain);
      note(acks, chain, number + 1, "a", 12);
      note(acks, chain, number + 2, "b", 13);
      const windows = [12, 13, 14];
      assert.deepEqual(
        windows.map((window) => moved(acks, chain, number, window)),
        ["", "a", "ab"],
      );
      assert.deepEqual(
        windows.map((window) => moved(acks, chain, number + 1, window)),
        ["", "", "b"],
      );
    });
  }

  it("includes an agent that reported an adoption, after its `untilWindow`", () => {
    const chain = three();
    const acks = new Acks(chain);
    acks.noteReported("e", 2, 12);
    note(acks, chain, 2, "b", 14);
    assert.deepEqual(
      [12, 13, 15].map((window) => moved(acks, chain, 1, window)),
      ["", "e", "be"],
    );
    assert.equal(moved(acks, chain, 2, 13), "", "the agent has not moved on from the view that it reported");
  });

  it("uses a member's earliest heartbeat, even if it arrives last", () => {
    const chain = three();
    const acks = new Acks(chain);
    note(acks, chain, 2, "abcd", 20);
    note(acks, chain, 2, "c", 15);
    note(acks, chain, 2, "c", 17);
    assert.deepEqual(
      [15, 16, 20, 21].map((window) => moved(acks, chain, 1, window)),
      ["", "c", "c", "abcd"],
    );
  });

  it("uses heartbeats from before the view takes effect", () => {
    const chain = three();
    const acks = new Acks(chain);
    note(acks, chain, 2, "c", 7);
    note(acks, chain, 2, "cd", 20);
    assert.deepEqual(
      [7, 8, 20, 21].map((window) => moved(acks, chain, 1, window)),
      ["", "c", "c", "cd"],
    );
  });

  it("records the adoption however early the heartbeat is", () => {
    for (let window = -70; window < -40; window++) {
      const chain = three();
      const acks = new Acks(chain);
      note(acks, chain, 2, "c", window);
      assert.equal(acks.of("c"), 2, String(window));
    }
  });

  it("treats a heartbeat that is too early to store as a later one, which is safe", () => {
    const chain = three();
    const acks = new Acks(chain);
    note(acks, chain, 2, "c", -1000);
    assert.equal(moved(acks, chain, 1, -999), "");
  });
});

describe("pruning acknowledgements", () => {
  it("drops views and agents that the chain has forgotten", () => {
    const chain = chainOf(viewOf("ab"));
    const acks = new Acks(chain);
    note(acks, chain, 1, "ab", 1);
    acks.noteReported("b", 1, 0);
    acks.noteReported("stranger", 1, 0);
    for (let i = 0; i < CHAIN_KEPT; i++) {
      const { current } = chain;
      chain.adopt(
        commitOf(
          current,
          i === 0 ? change(current, "b") : change(current, "", "", { reweighed: [{ position: 0, weight: 2 + i }] }),
        ),
      );
    }
    acks.prune();
    assert.deepEqual(
      ["a", "b", "stranger"].map((id) => acks.of(id)),
      [0, 0, 0],
    );
  });

  it("keeps views and agents that the chain remembers", () => {
    const chain = three();
    const acks = new Acks(chain);
    note(acks, chain, 1, "a", 1);
    acks.noteReported("e", 2, 0);
    acks.prune();
    assert.deepEqual([acks.of("a"), acks.of("e")], [1, 2]);
  });
});
