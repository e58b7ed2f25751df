// Tests that a long lease needs a quorum, and that no takeover begins while one may last.

import assert from "node:assert/strict";
import { it } from "node:test";
import { LEASE_RENEWAL_MS, LEASE_WINDOWS, startOf } from "../../../node/core/limits.ts";
import { agreementOf, W } from "./local-swarm.ts";
import { change, commitOf, set, suspicion, viewOf } from "./support.ts";

const VIEW = viewOf("abcde");
const START_MS = startOf(W) + 1;
const END_MS = startOf(W + LEASE_WINDOWS + 1);
const LONG = { grantsLongLease: true };

const heartbeat = (view, ids, more) => ({
  view: view.number,
  window: W,
  excluded: set(view, ""),
  present: set(view, ids),
  ...more,
});

it("outlasts a closed link only if a whole quorum has granted it", () => {
  for (const [granting, others, expected] of [
    ["bcd", "e", true],
    ["bc", "de", false],
  ]) {
    const a = agreementOf("a", VIEW, START_MS);
    a.take({ heartbeats: [heartbeat(VIEW, others)] }, START_MS);
    a.take({ heartbeats: [heartbeat(VIEW, granting, LONG)] }, START_MS);
    a.linkClosed("e", START_MS);
    assert.ok(a.leaseUntilMs(START_MS) <= START_MS + 2 * LEASE_RENEWAL_MS);
    assert.deepEqual([a.hasLease(END_MS - 1), a.hasLease(END_MS)], [expected, false]);
  }
});

/** Removes e, and returns when agent a stops waiting for it. */
function takeoverMs(...events) {
  const a = agreementOf("a", VIEW, START_MS);
  for (const happen of events) happen(a);
  a.take({ commits: [commitOf(VIEW, change(VIEW, "e", "", { fromWindow: W }))] }, START_MS);
  for (let window = W; window < W + 20; window++) {
    const nowMs = startOf(window) + 1;
    a.take({ heartbeats: [heartbeat(a.view, "bcd", { window })] }, nowMs);
    a.turn(nowMs, nowMs);
    if (!a.isHolder("e", nowMs)) return startOf(window);
  }
  return assert.fail("the agent never takes over");
}

for (const [name, crash] of [
  [
    "whose links have closed",
    (a) => a.take({ suspicions: [..."bcd"].map((id) => suspicion(VIEW, "e", id, "closed")) }, START_MS),
  ],
  ["that has restarted", (a) => a.noteDead("e", START_MS)],
])
  it(`delays the takeover from a member ${name}`, () => {
    const usualMs = takeoverMs(crash);
    assert.ok(usualMs >= START_MS + LEASE_RENEWAL_MS && usualMs < END_MS);
    for (const learn of [
      (a) => a.take({ heartbeats: [heartbeat(VIEW, "b", LONG)] }, START_MS),
      (a) => [W + LEASE_WINDOWS, 0].map((untilWindow) => a.slowdown.hearOfLongLease(untilWindow, W)),
    ])
      assert.equal(takeoverMs(learn, crash), END_MS);
    const learnOfOlder = (a) => a.slowdown.hearOfLongLease(W + 5, W);
    assert.equal(takeoverMs(learnOfOlder, crash), startOf(W + 6), "the wait ends with the last window of the lease");
  });
