// Roll calls answered and heard: a majority that does not exclude me makes the lease, whichever labels and frames it comes in.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Acks } from "../../../../node/core/agreement/lease/acks.ts";
import { Heartbeats } from "../../../../node/core/agreement/lease/heartbeats.ts";
import { Lease } from "../../../../node/core/agreement/lease/lease.ts";
import { Liveness } from "../../../../node/core/agreement/lease/liveness.ts";
import type { Heartbeat } from "../../../../node/core/frame.ts";
import { EMPTY_BITSET } from "../../../../node/core/view/bitset.ts";
import { Chain } from "../../../../node/core/view/chain.ts";
import { change, commitOf, set, viewOf } from "../support.ts";

const VIEW = viewOf("abcde", { number: 7 });
const W = 100;
/** Of a, who hears. */
const SELF = 0;

class CountedHeartbeats extends Heartbeats {
  looks = 0;

  override presentFor(...args: Parameters<Heartbeats["presentFor"]>): ReturnType<Heartbeats["presentFor"]> {
    this.looks++;
    return super.presentFor(...args);
  }
}

function liveness(view = VIEW): {
  liveness: Liveness;
  calls: CountedHeartbeats;
  lease: Lease;
  chain: Chain;
  acks: Acks;
} {
  const [calls, lease, chain] = [new CountedHeartbeats(), new Lease(), new Chain(view)];
  const acks = new Acks(chain);
  return { liveness: new Liveness(chain, calls, acks, lease), calls, lease, chain, acks };
}

function call(present: string, excluded = "", more: Partial<Heartbeat> = {}): Heartbeat {
  return { view: 7, window: W, excluded: set(VIEW, excluded), present: set(VIEW, present), ...more };
}

describe("a majority", () => {
  const cases: readonly [string, readonly Heartbeat[], boolean][] = [
    ["in one label", [call("bcd")], true],
    ["over labels of one frame", [call("b"), call("c", "e"), call("d", "de")], true],
    ["with those who exclude me is none", [call("bc"), call("d", "a")], false],
    ["under another view is none", [call("bcd", "", { view: 6 })], false],
    ["of two windows is none", [call("bc"), call("d", "", { window: W + 1 })], false],
    ["of the window after the next is none yet", [call("bcd", "", { window: W + 2 })], false],
    ["of a window to come counts as one of that", [call("bcd", "", { window: W + 1 })], true],
    ["of a minority is none", [call("bc")], false],
  ];
  for (const [name, calls, expected] of cases) {
    it(`${name}: ${expected ? "a lease" : "no lease"}`, () => {
      const { liveness: one, lease } = liveness();
      one.take(calls, W, SELF);
      const newest = Math.max(...calls.map(({ window }) => window));
      assert.equal(lease.majorityWindow, expected ? newest : Number.NEGATIVE_INFINITY);
    });
  }

  it("may need my own answer, and several frames", () => {
    const { liveness: one, lease } = liveness();
    one.take([call("b")], W, SELF);
    one.take([call("c", "e")], W, SELF);
    assert.equal(lease.majorityWindow, Number.NEGATIVE_INFINITY);
    one.answer(W, EMPTY_BITSET, SELF);
    assert.equal(lease.majorityWindow, W);
  });

  it("is looked for once for all that a frame tells of a window, and no more once it was seen", () => {
    const { liveness: one, calls } = liveness();
    one.take(
      ["", "b", "c", "d", "e", "bc", "bd"].map((excluded) => call("b", excluded)),
      W,
      SELF,
    );
    assert.equal(calls.looks, 1);
    one.take([call("cde")], W, SELF);
    assert.equal(calls.looks, 2);
    one.take([call("e", "d")], W, SELF);
    assert.equal(calls.looks, 2);
  });
});

describe("who adopted a view", () => {
  it("is noted of every label, and told when it is news", () => {
    const { liveness: one, acks } = liveness();
    assert.equal(one.take([call("b"), call("c", "a")], W, SELF), true);
    assert.deepEqual(
      [1, 2, 3].map((position) => acks.isShown(VIEW, position)),
      [true, true, false],
    );
    assert.equal(one.take([call("bc", "", { window: W + 1 })], W, SELF), false, "later than what is known");
    assert.equal(one.answer(W, EMPTY_BITSET, SELF), true);
    assert.equal(one.answer(W, EMPTY_BITSET, SELF), false);
  });

  it("counts under views before, but makes no lease there", () => {
    const { liveness: one, lease, chain, acks } = liveness();
    chain.adopt(commitOf(VIEW, change(VIEW, "e")));
    one.take([call("bcd")], W, SELF);
    assert.equal(lease.majorityWindow, Number.NEGATIVE_INFINITY);
    assert.equal(acks.isShown(VIEW, 1), true);
  });
});
