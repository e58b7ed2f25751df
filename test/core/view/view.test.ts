// These tests check that a view's quorums overlap, that its shares cover the whole load, and that all agents compute
// the same observers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ViewChange } from "../../../node/core/frame.ts";
import { RINGS } from "../../../node/core/limits.ts";
import { listed } from "../../../node/core/view/bitset.ts";
import { neighbours } from "../../../node/core/view/rings.ts";
import { hasSameMembers, keyOf } from "../../../node/core/view/view.ts";
import { CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { change, idsOf, letters, set, viewMember, viewOf } from "../agreement/support.ts";

describe("quorums", () => {
  it("any two quorums of a view share a member, for 1 to 8 members", () => {
    for (let size = 1; size <= 8; size++) {
      const view = viewOf(letters(size));
      const quorums = Array.from({ length: 2 ** size }, (_, bits) => bits).filter((bits) =>
        view.isQuorum(Uint32Array.of(bits)),
      );
      for (const a of quorums) for (const b of quorums) assert.notEqual(a & b, 0, `${a} and ${b} of ${size}`);
    }
  });

  it("exactly one side of any two-way partition is a quorum, for 1 to 10 members", () => {
    for (let size = 1; size <= 10; size++) {
      const view = viewOf(letters(size));
      for (let bits = 0; bits < 2 ** size; bits++) {
        const rest = 2 ** size - 1 - bits;
        assert.notEqual(view.isQuorum(Uint32Array.of(bits)), view.isQuorum(Uint32Array.of(rest)), `${bits} of ${size}`);
      }
    }
  });

  const cases: readonly [string, string, boolean][] = [
    ["a", "a", true],
    ["ab", "a", true],
    ["ab", "b", false],
    ["abc", "a", false],
    ["abc", "bc", true],
    ["abcd", "ab", true],
    ["abcd", "cd", false],
    ["abcd", "bcd", true],
    ["abcd", "", false],
    [letters(26), letters(26).slice(13), false],
    [letters(26), letters(26).slice(12), true],
  ];
  for (const [all, some, expected] of cases) {
    it(`${some || "none"} of ${all} is ${expected ? "a quorum" : "no quorum"}`, () => {
      const view = viewOf(all);
      assert.equal(view.isQuorum(set(view, some)), expected);
    });
  }

  it("members are counted, not their weights", () => {
    const view = viewOf("abc", { members: [viewMember("a", { weight: 10_000 }), viewMember("b"), viewMember("c")] });
    assert.equal(view.isQuorum(set(view, "a")), false);
    assert.equal(view.isQuorum(set(view, "bc")), true);
  });
});

describe("shares", () => {
  it("are consecutive, cover the whole circle and are proportional to the weights", () => {
    const weights = [1, 3, 4, 8];
    const view = viewOf("abcd", { members: weights.map((weight, i) => viewMember("abcd"[i]!, { weight })) });
    let low = 0;
    for (const [i, id] of view.ids.entries()) {
      assert.deepEqual(view.stripeOf(id), { low, width: (weights[i]! / 16) * CIRCLE });
      low += view.stripeOf(id).width;
    }
    assert.equal(low, CIRCLE);
  });

  it("are empty for a non-member", () => assert.equal(viewOf("ab").stripeOf("x").width, 0));
});

describe("observers", () => {
  it("observe each other, are at most ten per member, and match the result of `neighbours`", () => {
    for (let size = 1; size <= 26; size++) {
      const view = viewOf(letters(size));
      for (let position = 0; position < size; position++) {
        const observers = view.neighboursOf(position);
        assert.deepEqual(
          observers,
          observers.toSorted((a, b) => a - b),
        );
        assert.ok(observers.length <= 2 * RINGS && observers.length >= Math.min(2, size - 1));
        for (const one of observers) assert.ok(one !== position && view.neighboursOf(one).includes(position));
        const ids = neighbours(view.ids[position]!, view.ids).sort().join("");
        assert.equal(idsOf(view, observers), ids, `of ${view.ids[position]} among ${size}`);
      }
    }
  });

  it("do not exist for a non-member", () => assert.deepEqual(viewOf("ab").neighboursOf(-1), []));
});

describe("the view after a change", () => {
  it("holds the kept and added members in id order, and leaves the previous view unchanged", () => {
    const view = viewOf("bdf");
    const next = view.after(change(view, "d", "ae", { fromWindow: 7, reweighed: [{ position: 2, weight: 5 }] }));
    assert.equal(next.ids.join(""), "abef");
    assert.deepEqual(
      [next.number, next.fromWindow, next.memberOf("f")!.weight, next.memberOf("b")!.weight],
      [2, 7, 5, 100],
    );
    assert.equal(view.ids.join(""), "bdf");
    assert.equal(view.memberOf("f")!.weight, 100);
    assert.equal(next.positionOf("d"), -1);
    assert.equal(next.memberOf("d"), undefined);
  });

  it("takes effect no earlier than the previous view", () => {
    const joined = viewOf("ab", { fromWindow: 5 });
    const without = (fromWindow: number) => joined.after(change(joined, "b", "", { fromWindow })).fromWindow;
    assert.deepEqual([4, 5, 6].map(without), [5, 5, 6]);
  });

  it("is the same object for the same change, so that thousands of simulated agents share it", () => {
    const view = viewOf("ab");
    const leave = change(view, "b");
    assert.equal(view.after(leave), view.after(leave));
    assert.equal(view.after({ ...leave }), view.after(leave), "an equal copy of the change gives the same view");
  });

  const view = viewOf("bdf");
  const reweighed = (...positions: number[]) => positions.map((position) => ({ position, weight: 2 }));
  const cases: readonly [string, Partial<ViewChange>, boolean][] = [
    ["removes a member", { removed: [1] }, true],
    ["replaces all members", { removed: [0, 1, 2], added: [viewMember("x")] }, true],
    ["adds several members in order", { added: [viewMember("a"), viewMember("c")] }, true],
    ["reweighs the last member", { reweighed: reweighed(2) }, true],
    ["removes all members", { removed: [0, 1, 2] }, false],
    ["removes a position outside the view", { removed: [3] }, false],
    ["removes a negative position", { removed: [-1] }, false],
    ["removes a member twice", { removed: [1, 1] }, false],
    ["removes members out of order", { removed: [2, 1] }, false],
    ["reweighs a position outside the view", { reweighed: reweighed(3) }, false],
    ["reweighs members out of order", { reweighed: reweighed(1, 0) }, false],
    ["adds an existing member", { added: [viewMember("d")] }, false],
    ["adds a member twice", { added: [viewMember("a"), viewMember("a")] }, false],
    ["adds members out of order", { added: [viewMember("c"), viewMember("a")] }, false],
  ];
  for (const [name, part, expected] of cases) {
    it(`a change that ${name} ${expected ? "is applicable" : "is not applicable"}`, () => {
      assert.equal(view.isApplicable(change(view, "", "", part)), expected);
    });
  }
});

describe("keys of changes", () => {
  const view = viewOf("abc");
  const base = () => change(view, "b", "x", { fromWindow: 4, reweighed: [{ position: 0, weight: 2 }] });
  const others: readonly [string, Partial<ViewChange>, boolean][] = [
    ["the removed member", { removed: [2] }, false],
    ["the added member", { added: [viewMember("y")] }, false],
    ["a joiner's incarnation", { added: [viewMember("x", { incarnation: 2 })] }, false],
    ["a joiner's weight", { added: [viewMember("x", { weight: 2 })] }, false],
    ["the reweighed member", { reweighed: [{ position: 2, weight: 2 }] }, false],
    ["the new weight", { reweighed: [{ position: 0, weight: 3 }] }, false],
    ["the first window", { fromWindow: 5 }, true],
  ];
  it("are equal for equal changes", () => {
    assert.equal(keyOf(base()), keyOf(base()));
    assert.equal(hasSameMembers(base(), base()), true);
  });
  for (const [name, part, same] of others) {
    it(`distinguish changes that differ in ${name}, which have ${same ? "the same" : "different"} members`, () => {
      assert.notEqual(keyOf(base()), keyOf({ ...base(), ...part }));
      assert.equal(hasSameMembers(base(), { ...base(), ...part }), same);
    });
  }

  it("use a member's index in the view as its position", () => {
    assert.deepEqual(listed(set(view, "ac")), [0, 2]);
  });
});
