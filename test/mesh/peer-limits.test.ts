// Tests the per-peer limits: what is allowed, what is delayed, and what gets a peer blocked.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PeerLimits } from "../../node/mesh/peer-limits.ts";

const MIB = 1024 * 1024;

function limits() {
  const refused: string[] = [];
  return { refused, limits: new PeerLimits((peer) => void refused.push(peer)) };
}

/** Calls `ask` the given number of times and returns how often it returned true. */
function granted(times: number, ask: () => boolean): number {
  let yes = 0;
  for (let i = 0; i < times; i++) if (ask()) yes++;
  return yes;
}

describe("frames of a peer", () => {
  it("are read at once up to a burst, then 200 a second", () => {
    const { limits: some } = limits();
    assert.equal(
      granted(5000, () => some.frame("a", 100, 0) === 0),
      1000,
    );
    assert.equal(
      granted(5000, () => some.frame("b", 100, 0) === 0),
      1000,
      "other peers are not affected",
    );
    for (let nowMs = 30_000; nowMs < 40_000; nowMs += 5) assert.equal(some.frame("a", 100, nowMs), 0);
  });

  it("are delayed sooner if they are large", () => {
    const { limits: some } = limits();
    assert.equal(
      granted(10, () => some.frame("a", 8 * MIB, 0) === 0),
      2,
    );
    assert.equal(some.frame("b", 17 * MIB, 0), 500);
  });

  it("are delayed if they are expensive, so that a peer gets a tenth of the main thread's time", () => {
    const { limits: some } = limits();
    some.worked("a", 1500, true, 0);
    assert.equal(some.frame("a", 100, 0), 0, "the burst");
    some.worked("a", 500, true, 0);
    assert.equal(some.frame("a", 100, 0), 5000);
    assert.equal(some.frame("a", 100, 5000), 0);
    assert.equal(some.frame("b", 100, 0), 0, "other peers are not affected");
  });

  it("are delayed so that all non-members together get a fifth of the main thread's time", () => {
    const { limits: some } = limits();
    for (const peer of ["a", "b"]) some.worked(peer, 1000, false, 0);
    some.worked("m", 9000, true, 0);
    assert.equal(some.nonMemberWaitMs(0), 0, "the burst; what members send does not count");
    some.worked("c", 400, false, 0);
    assert.equal(some.nonMemberWaitMs(0), 2000);
    assert.equal(some.nonMemberWaitMs(2000), 0);
  });

  it("never get the peer blocked, however many there are", () => {
    const { limits: some, refused } = limits();
    for (let i = 0; i < 10_000; i++) some.frame("a", 8 * MIB, 0);
    assert.deepEqual(refused, []);
  });
});

describe("gossip of a peer", () => {
  it("is accepted up to a burst, by number and by size", () => {
    const { limits: some, refused } = limits();
    assert.equal(
      granted(1000, () => some.message("non-member", 100, false, 0)),
      20,
    );
    assert.equal(
      granted(1000, () => some.message("a", 100, true, 0)),
      200,
    );
    assert.equal(
      granted(100, () => some.message("b", MIB, true, 0)),
      8,
    );
    assert.deepEqual(refused, []);
  });

  it("gets the peer blocked if it exceeds the limit on all gossipsub traffic", () => {
    const { limits: some, refused } = limits();
    assert.equal(
      granted(5000, () => some.gossip("a", 1, 0)),
      2000,
    );
    assert.deepEqual(refused, ["a"]);
    assert.equal(some.isRefused("a", 59_999), true);
    assert.equal(some.isRefused("a", 60_000), false);
    assert.equal(some.gossip("a", 1, 60_000), true);
  });
});

describe("malformed data", () => {
  it("is tolerated ten times a minute, and the eleventh blocks the sender once, for a minute", () => {
    const { limits: some, refused } = limits();
    for (let i = 0; i < 10; i++) some.malformed("a", i);
    assert.deepEqual(refused, []);
    for (let i = 0; i < 5; i++) some.malformed("a", 10 + i);
    assert.deepEqual(refused, ["a"]);
    assert.equal(some.refusals, 1);
    assert.equal(some.isRefused("a", 60_009), true);
    assert.equal(some.isRefused("a", 60_010), false);
    assert.equal(some.isRefused("b", 10), false);
  });

  it("is tolerated indefinitely at five times a minute", () => {
    const { limits: some, refused } = limits();
    for (let i = 0; i < 1000; i++) some.malformed("a", i * 12_000);
    assert.deepEqual(refused, []);
  });
});

describe("tracked peers", () => {
  it("are forgotten first if their buckets are full, and last if they are blocked", () => {
    const { limits: some } = limits();
    for (let i = 0; i < 20; i++) some.malformed("bad", 0);
    for (let i = 0; i < 4095; i++) some.frame(`early-${i}`, 1, 0);
    for (let i = 0; i < 4095; i++) some.frame(`late-${i}`, 1, 30_000 + i / 1000);
    assert.equal(some.isRefused("bad", 59_000), true);
  });
});
