// Tests when a member says that its wall clock is off, whose readings count, and when a majority agrees on another time.

import assert from "node:assert/strict";
import { it } from "node:test";
import { WallClocks } from "../../../node/core/gossip/wall-clocks.ts";

const viewOf = (ids, number = 1) => Object.assign(new Set(ids), { number });

/** Returns the clocks of the member "a". The member "x" is known, but is not in the view and has no vote. */
function clocksIn(ids) {
  const agreement = { lineage: { id: "first" }, view: viewOf(ids), isMember: () => true };
  const members = new Map([...ids, "x"].map((id) => [id, {}]));
  const membership = { self: "a", hasRequestedJoin: true, agreement, members, hasVote: (id) => ids.includes(id) };
  const clocks = new WallClocks(membership);
  clocks.turn(0, 0);
  /** Returns the offsets that are gossiped at this time, if the wall clock is `aheadMs` ahead of the swarm's. */
  const gossipAt = (nowMs, aheadMs) => {
    clocks.turn(nowMs + aheadMs, nowMs);
    return clocks.takeUpdates().map(({ offsetMs }) => offsetMs);
  };
  return { clocks, membership, agreement, gossipAt };
}

const readingsOf = (offsets) => Object.entries(offsets).map(([member, offsetMs]) => ({ member, offsetMs, atMs: 0 }));

// Each turn has the swarm's time and the offset of the wall clock. The last column is the gossip of the last turn.
for (const [name, turns, expected] of [
  ["a clock that is 2 s ahead says nothing", [[0, 2000]], []],
  ["a clock that is further ahead says so", [[0, 2001]], [2001]],
  ["a clock that is further behind says so", [[0, -2001]], [-2001]],
  [
    "a reading is not repeated within 20 s",
    [
      [0, 5000],
      [19_999, 5000],
    ],
    [],
  ],
  [
    "a reading is repeated after 20 s",
    [
      [0, 5000],
      [20_000, 5000],
    ],
    [5000],
  ],
  [
    "a drift of a second is no news",
    [
      [0, 5000],
      [1, 6000],
    ],
    [],
  ],
  [
    "a larger drift is gossiped at once",
    [
      [0, 5000],
      [1, 6001],
    ],
    [6001],
  ],
  [
    "a clock that is right again withdraws its reading",
    [
      [0, 5000],
      [1, 1500],
    ],
    [0],
  ],
  [
    "a withdrawal is not repeated",
    [
      [0, 5000],
      [1, 0],
      [30_000, 0],
    ],
    [],
  ],
])
  it(name, () => {
    const { gossipAt } = clocksIn("abc");
    assert.deepEqual(turns.map((turn) => gossipAt(...turn)).at(-1), expected);
  });

it("a clock that was set has no say for 30 s", () => {
  const { clocks, gossipAt } = clocksIn("abc");
  clocks.set(5000, 1000);
  assert.deepEqual([gossipAt(1000, 0), gossipAt(30_999, 0), gossipAt(31_000, 0)], [[], [], [5000]]);
});

it("a new view repeats a reading once, and no sooner than 2 s after the last", () => {
  const { agreement, gossipAt } = clocksIn("abc");
  gossipAt(0, 5000);
  agreement.view = viewOf("abcd", 2);
  assert.deepEqual([gossipAt(1999, 5000), gossipAt(2000, 5000), gossipAt(4000, 5000)], [[], [5000], []]);
});

it("a member that has had peers has no say for 30 s after its swarm has formed anew", () => {
  const { agreement, gossipAt } = clocksIn("ab");
  agreement.view = viewOf("a");
  gossipAt(0, 5000);
  agreement.lineage = { id: "second" };
  assert.deepEqual([gossipAt(0, 5000), gossipAt(29_999, 5000), gossipAt(30_000, 5000)], [[], [], [5000]]);
  agreement.lineage = { id: "third" };
  assert.deepEqual(gossipAt(30_001, 5000), [5000], "it was alone in the second swarm");
});

it("an agent has no say before it is a member", () => {
  const [outside, unasked] = [clocksIn("abc"), clocksIn("abc")];
  outside.agreement.isMember = () => false;
  unasked.membership.hasRequestedJoin = false;
  assert.deepEqual([outside.gossipAt(0, 5000), unasked.gossipAt(0, 5000)], [[], []]);
});

// At the time 100,000, the reading of "b" from the time 50,000 is known.
for (const [name, member, atMs, from, isTaken] of [
  ["a later reading is passed on", "b", 50_001, "c", true],
  ["a known reading is not passed on", "b", 50_000, "c", false],
  ["a reading of a minute ago counts", "c", 40_000, "c", true],
  ["an older reading has expired", "c", 39_999, "c", false],
  ["a reading from the far future has expired", "c", 160_001, "c", false],
  ["a peer without a vote is not heard", "c", 100_000, "x", false],
  ["nobody tells a member its own reading", "a", 100_000, "c", false],
  ["the reading of an unknown agent is dropped", "z", 100_000, "c", false],
])
  it(name, () => {
    const { clocks } = clocksIn("abc");
    clocks.hear([{ member: "b", offsetMs: 5000, atMs: 50_000 }], "b", 100_000);
    clocks.takeUpdates();
    const reading = { member, offsetMs: 5000, atMs };
    clocks.hear([reading], from, 100_000);
    assert.deepEqual(clocks.takeUpdates(), isTaken ? [reading] : []);
  });

for (const [name, ids, offsets, expected] of [
  ["two of three clocks are a majority", "abc", { c: 5000, b: 5000 }, "b"],
  ["two of four clocks are no majority", "abcd", { b: 5000, c: 5000, d: 0 }, null],
  ["clocks that are a second apart agree, and the lowest id speaks", "abc", { b: 6000, c: 5000 }, "b"],
  ["clocks that are further apart do not agree", "abc", { b: 6001, c: 5000 }, null],
  ["withdrawn readings are no other time", "abc", { b: 0, c: 0 }, null],
  ["an agent outside the view does not count", "abc", { b: 5000, x: 5000 }, null],
  ["a clock below the majority does not speak for it", "abcde", { b: -9000, c: 5000, d: 5500, e: 5200 }, "c"],
  ["a clock above the majority does not speak for it", "abcde", { b: 9000, c: 5000, d: 5500, e: 5200 }, "c"],
])
  it(name, () => {
    const { clocks } = clocksIn(ids);
    clocks.hear(readingsOf(offsets), "b", 0);
    assert.equal(clocks.ofMajority()?.member ?? null, expected);
  });

it("a majority ends when its readings expire, or when the swarm forms anew", () => {
  const [aged, renewed] = [clocksIn("abc"), clocksIn("abc")];
  for (const { clocks } of [aged, renewed]) clocks.hear(readingsOf({ b: 5000, c: 5000 }), "b", 0);
  aged.gossipAt(60_000, 0);
  assert.notEqual(aged.clocks.ofMajority(), null);
  aged.gossipAt(60_001, 0);
  assert.equal(aged.clocks.ofMajority(), null);
  renewed.agreement.lineage = { id: "second" };
  assert.equal(renewed.clocks.ofMajority(), null);
  renewed.gossipAt(1, 0);
  assert.equal(renewed.clocks.ofMajority(), null);
});
