// These tests check that a majority that does not exclude an agent grants its lease, however the heartbeats are split
// over groups and frames.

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
/** This is the position of agent a, which receives the heartbeats. */
const SELF = 0;

class CountedHeartbeats extends Heartbeats {
  majorityChecks = 0;

  override presentFor(...args: Parameters<Heartbeats["presentFor"]>): ReturnType<Heartbeats["presentFor"]> {
    this.majorityChecks++;
    return super.presentFor(...args);
  }
}

function liveness(view = VIEW): {
  liveness: Liveness;
  heartbeats: CountedHeartbeats;
  lease: Lease;
  chain: Chain;
  acks: Acks;
} {
  const [heartbeats, lease, chain] = [new CountedHeartbeats(), new Lease(), new Chain(view)];
  const acks = new Acks(chain);
  return { liveness: new Liveness(chain, heartbeats, acks, lease), heartbeats, lease, chain, acks };
}

function heartbeat(present: string, excluded = "", more: Partial<Heartbeat> = {}): Heartbeat {
  return { view: 7, window: W, excluded: set(VIEW, excluded), present: set(VIEW, present), ...more };
}

describe("heartbeats", () => {
  const cases: readonly [string, readonly Heartbeat[], boolean][] = [
    ["of a majority in one group", [heartbeat("bcd")], true],
    ["of a majority in several groups of one frame", [heartbeat("b"), heartbeat("c", "e"), heartbeat("d", "de")], true],
    ["that are a majority only with a member that excludes the agent", [heartbeat("bc"), heartbeat("d", "a")], false],
    ["of a majority under another view", [heartbeat("bcd", "", { view: 6 })], false],
    ["that are a majority only across two windows", [heartbeat("bc"), heartbeat("d", "", { window: W + 1 })], false],
    ["of a majority two windows ahead", [heartbeat("bcd", "", { window: W + 2 })], false],
    ["of a majority one window ahead", [heartbeat("bcd", "", { window: W + 1 })], true],
    ["of a minority", [heartbeat("bc")], false],
  ];
  for (const [name, heartbeats, expected] of cases) {
    it(`${name} grant ${expected ? "a lease" : "no lease"}`, () => {
      const { liveness: one, lease } = liveness();
      one.take(heartbeats, W, SELF);
      const newest = Math.max(...heartbeats.map(({ window }) => window));
      assert.equal(lease.majorityWindow, expected ? newest : Number.NEGATIVE_INFINITY);
    });
  }

  it("from several frames and from the agent itself add up to a majority", () => {
    const { liveness: one, lease } = liveness();
    one.take([heartbeat("b")], W, SELF);
    one.take([heartbeat("c", "e")], W, SELF);
    assert.equal(lease.majorityWindow, Number.NEGATIVE_INFINITY);
    one.send(W, EMPTY_BITSET, SELF);
    assert.equal(lease.majorityWindow, W);
  });

  it("are checked for a majority once per frame and window, and not again after one is found", () => {
    const { liveness: one, heartbeats } = liveness();
    one.take(
      ["", "b", "c", "d", "e", "bc", "bd"].map((excluded) => heartbeat("b", excluded)),
      W,
      SELF,
    );
    assert.equal(heartbeats.majorityChecks, 1);
    one.take([heartbeat("cde")], W, SELF);
    assert.equal(heartbeats.majorityChecks, 2);
    one.take([heartbeat("e", "d")], W, SELF);
    assert.equal(heartbeats.majorityChecks, 2);
  });
});

describe("the adoption of a view", () => {
  it("is recorded from every group, and reported only when it is new", () => {
    const { liveness: one, acks } = liveness();
    assert.equal(one.take([heartbeat("b"), heartbeat("c", "a")], W, SELF), true);
    assert.deepEqual(
      [1, 2, 3].map((position) => acks.hasAcked(VIEW, position)),
      [true, true, false],
    );
    assert.equal(
      one.take([heartbeat("bc", "", { window: W + 1 })], W, SELF),
      false,
      "these heartbeats are later than the known ones",
    );
    assert.equal(one.send(W, EMPTY_BITSET, SELF), true);
    assert.equal(one.send(W, EMPTY_BITSET, SELF), false);
  });

  it("is recorded for an older view too, but grants no lease there", () => {
    const { liveness: one, lease, chain, acks } = liveness();
    chain.adopt(commitOf(VIEW, change(VIEW, "e")));
    one.take([heartbeat("bcd")], W, SELF);
    assert.equal(lease.majorityWindow, Number.NEGATIVE_INFINITY);
    assert.equal(acks.hasAcked(VIEW, 1), true);
  });
});
