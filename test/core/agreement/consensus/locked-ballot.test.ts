// Whoever has locked a ballot is bound by it: after a while it takes no part in the old view any more.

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

/** Of the first window, on a view without e. */
function ballot(votes: string, locks = ""): Ballot {
  return { view: 1, ballot: W, change: WITHOUT_E, votes: set(VIEW, votes), locks: set(VIEW, locks) };
}

describe("a ballot", () => {
  for (const [name, window, isLocked] of [
    ["long", boundFrom(W) - 1, true],
    ["too long", boundFrom(W), false],
  ] as const) {
    it(`that was opened ${name} ago is ${isLocked ? "still" : "not"} locked`, () => {
      const a = new Ballots(VIEW, 0);
      a.merge(ballot("bcd"), W);
      a.lock(window);
      assert.equal(has(a.all()[0]!.locks, 0), isLocked);
    });
  }

  const rows: readonly [string, Ballot, readonly [boolean, boolean]][] = [
    ["binds whoever has locked it, not a window too soon", ballot("abc", "a"), [false, true]],
    ["does not bind whoever has only voted", ballot("abc"), [false, false]],
    ["does not bind whoever knows that others have locked it", ballot("abc", "bc"), [false, false]],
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

describe("an agent that is bound", () => {
  it("answers no roll call under the old view, and again under the next as soon as it knows that", () => {
    const a = agreementOf("a", VIEW, startOf(W));
    a.take({ ballots: [ballot("bcd")] }, startOf(W));
    const toldWindow = boundFrom(W) + 5;
    const answered: number[][] = [[], []];
    for (let nowMs = startOf(W); nowMs < startOf(toldWindow + 3); nowMs += 50) {
      if (nowMs === startOf(toldWindow)) a.take({ commits: [commitOf(VIEW, WITHOUT_E)] }, nowMs);
      a.turn(nowMs, nowMs);
      for (const { view, window } of a.takeNews().heartbeats ?? []) answered[view - 1]!.push(window);
    }
    const all = Array.from({ length: LOCKED_WINDOWS }, (_, i) => W + i);
    assert.deepEqual(answered, [all, [toldWindow, toldWindow + 1, toldWindow + 2]]);
  });
});
