// These tests check that a member that has locked a proposal eventually stops sending heartbeats under the old view.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Ballots, boundFrom } from "../../../../node/core/agreement/consensus/ballots.ts";
import type { Ballot } from "../../../../node/core/frame.ts";
import { ACTIVATION_WINDOWS, LOCKED_WINDOWS, startOf } from "../../../../node/core/limits.ts";
import { has } from "../../../../node/core/view/bitset.ts";
import { agreementOf, W } from "../local-swarm.ts";
import { change, commitOf, set, viewOf } from "../support.ts";

const VIEW = viewOf("abcde", { fromWindow: W - 100 });
const WITHOUT_E = change(VIEW, "e", "", { fromWindow: W + ACTIVATION_WINDOWS });

/** Returns a ballot of window W that proposes to remove member e. */
function ballot(votes: string, locks = ""): Ballot {
  return { view: 1, ballot: W, change: WITHOUT_E, votes: set(VIEW, votes), locks: set(VIEW, locks) };
}

describe("a ballot", () => {
  for (const [name, window, isLocked] of [
    ["long", boundFrom(W) - 1, true],
    ["too long", boundFrom(W), false],
  ] as const) {
    it(`that was opened ${name} ago ${isLocked ? "can still" : "cannot"} be locked`, () => {
      const a = new Ballots(VIEW, 0);
      a.merge(ballot("bcd"), W);
      a.lock(window);
      assert.equal(has(a.all()[0]!.locks, 0), isLocked);
    });
  }

  const rows: readonly [string, Ballot, readonly [boolean, boolean]][] = [
    ["binds a member that locked it, from exactly `boundFrom` on", ballot("abc", "a"), [false, true]],
    ["does not bind a member that only voted", ballot("abc"), [false, false]],
    ["does not bind a member that only knows of other members' locks", ballot("abc", "bc"), [false, false]],
  ];
  for (const [name, heard, expected] of rows) {
    it(name, () => {
      const a = new Ballots(VIEW, 0);
      a.merge(heard, W);
      assert.deepEqual(
        [boundFrom(W) - 1, boundFrom(W)].map((window) => a.isBound(window)),
        expected,
      );
    });
  }
});

describe("an agent that is bound by its lock", () => {
  it("stops its heartbeats under the old view and resumes them when it adopts the next view", () => {
    const a = agreementOf("a", VIEW, startOf(W));
    a.take({ ballots: [ballot("bcd")] }, startOf(W));
    const commitWindow = boundFrom(W) + 5;
    const sentWindows: number[][] = [[], []];
    for (let nowMs = startOf(W); nowMs < startOf(commitWindow + 3); nowMs += 50) {
      if (nowMs === startOf(commitWindow)) a.take({ commits: [commitOf(VIEW, WITHOUT_E)] }, nowMs);
      a.turn(nowMs, nowMs);
      for (const { view, window } of a.takeUpdates().heartbeats ?? []) sentWindows[view - 1]!.push(window);
    }
    const all = Array.from({ length: LOCKED_WINDOWS }, (_, i) => W + i);
    assert.deepEqual(sentWindows, [all, [commitWindow, commitWindow + 1, commitWindow + 2]]);
  });
});
