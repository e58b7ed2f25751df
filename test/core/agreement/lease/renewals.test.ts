// These tests compare the cached results of `Renewals` with a direct computation from all known heartbeats.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Acks } from "../../../../node/core/agreement/lease/acks.ts";
import { Heartbeats } from "../../../../node/core/agreement/lease/heartbeats.ts";
import { Renewals } from "../../../../node/core/agreement/lease/renewals.ts";
import { has } from "../../../../node/core/view/bitset.ts";
import type { AgreedView } from "../../../../node/core/view/view.ts";
import { forSeeds, type Random } from "../../../support/random.ts";
import { chainOf, letters, set, viewOf } from "../support.ts";

const FIRST = 100;
const WINDOWS = 6;

/** Returns a random subset of the letters, each chosen with the given probability. */
function some(random: Random, ids: string, probability: number): string {
  return [...ids].filter(() => random.next() < probability).join("");
}

/**
 * Returns true if no window has a quorum of members that have neither moved on nor excluded the member. No cache is
 * used.
 */
function byDefinition(
  acks: Acks,
  heartbeats: Heartbeats,
  view: AgreedView,
  position: number,
  from: number,
  before: number,
): boolean {
  for (let window = from; window < before; window++) {
    const moved = acks.movedOn(view, window);
    const against = heartbeats.in(window).filter((group) => group.view === view && has(group.excluded, position));
    const stayed = view.ids.filter((_, one) => !has(moved, one) && !against.some(({ present }) => has(present, one)));
    if (view.isQuorum(set(view, stayed.join("")))) return false;
  }
  return true;
}

describe("renewals of a lease are ruled out", () => {
  it("exactly when the members that moved on or excluded its holder leave no quorum, in any order of input", () => {
    let [ruledOut, noneRuledOut] = [0, 0];
    forSeeds(200, (random) => {
      const ids = letters(random.integer(2, 20));
      const chain = chainOf(viewOf(ids), [ids.at(-1)!, "", FIRST]);
      const [acks, heartbeats] = [new Acks(chain), new Heartbeats()];
      const renewals = new Renewals(acks, heartbeats);
      const [old, current] = [chain.oldest, chain.current];
      // A few excluded sets recur, so that their groups gain members over time.
      const excludedSets = Array.from({ length: 4 }, () => set(old, some(random, ids, 0.5)));
      for (let i = 0; i < 120; i++) {
        const window = FIRST + random.integer(0, WINDOWS);
        const present = some(random, ids, 0.2);
        const stays = present.replace(ids.at(-1)!, "");
        const excluded = random.pick(excludedSets);
        const kind = random.next();
        if (kind < 0.6) heartbeats.merge({ view: old.number, window, excluded, present: set(old, present) }, old);
        else if (kind < 0.8)
          heartbeats.merge(
            { view: current.number, window, excluded: set(current, stays), present: set(current, stays) },
            current,
          );
        else if (kind < 0.9) acks.note(current, set(current, stays), window);
        const from = FIRST + random.integer(0, WINDOWS - 1);
        const [position, before] = [random.integer(0, ids.length - 1), from + random.integer(0, WINDOWS)];
        const expected = byDefinition(acks, heartbeats, old, position, from, before);
        assert.equal(
          renewals.areRuledOut(old, position, from, before),
          expected,
          `${ids} ${position} in ${from} to ${before}`,
        );
        if (expected && before > from) ruledOut++;
        if (renewals.mayRuleOut(old, window)) continue;
        noneRuledOut++;
        assert.deepEqual(
          old.ids.filter((_, one) => byDefinition(acks, heartbeats, old, one, window, window + 1)),
          [],
        );
      }
    });
    assert.ok(
      ruledOut > 1000 && noneRuledOut > 1000,
      `${ruledOut} of 24,000 checks ruled out a renewal, and ${noneRuledOut} windows ruled out none`,
    );
  });

  it("even after the heartbeats that proved it have been forgotten", () => {
    const view = viewOf("abc");
    const heartbeats = new Heartbeats();
    const renewals = new Renewals(new Acks(chainOf(view)), heartbeats);
    heartbeats.merge({ view: 1, window: FIRST, excluded: set(view, "c"), present: set(view, "ab") }, view);
    assert.equal(renewals.areRuledOut(view, 2, FIRST, FIRST + 1), true);
    heartbeats.forgetBefore(FIRST + 1000);
    assert.deepEqual(heartbeats.in(FIRST), []);
    assert.equal(renewals.areRuledOut(view, 2, FIRST, FIRST + 1), true);
    assert.equal(renewals.areRuledOut(view, 2, FIRST, FIRST + 2), false);
  });
});
