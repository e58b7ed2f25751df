// These tests check when members without recent heartbeats are excluded although too few observers suspect them. Small
// swarms decide sooner than large ones.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Agreement } from "../../../../node/core/agreement/agreement.ts";
import { Acks } from "../../../../node/core/agreement/lease/acks.ts";
import { Heartbeats } from "../../../../node/core/agreement/lease/heartbeats.ts";
import { Lease } from "../../../../node/core/agreement/lease/lease.ts";
import { Liveness, presenceWindows } from "../../../../node/core/agreement/lease/liveness.ts";
import { IDLE_AFTER_WINDOWS, MUTE_WINDOWS, startOf } from "../../../../node/core/limits.ts";
import { listed } from "../../../../node/core/view/bitset.ts";
import { Chain } from "../../../../node/core/view/chain.ts";
import type { AgreedView } from "../../../../node/core/view/view.ts";
import { agreementOf, W } from "../local-swarm.ts";
import { change, commitOf, idsOf, letters, set, viewOf } from "../support.ts";

describe("the number of windows that determine presence", () => {
  const rows: readonly [number, number][] = [
    [1, 2],
    [2, 2],
    [20, 2],
    [81, 2],
    [82, 4],
    [700, 4],
    [729, 4],
    [1500, 5],
    [10_000, 6],
  ];
  for (const [size, windows] of rows)
    it(`is ${windows} for ${size} members`, () => assert.equal(presenceWindows(size), windows));
});

describe("the set of recently present members", () => {
  const before = viewOf("abcd");
  const chain = new Chain(before);
  chain.adopt(commitOf(before, change(before, "b", "x", { fromWindow: W + 4 })));
  const heartbeats = new Heartbeats();
  const liveness = new Liveness(chain, heartbeats, new Acks(chain), new Lease());
  for (const [view, ids, window] of [
    [before, "abd", W + 3],
    [before, "c", W + 4],
    [chain.current, "a", W + 5],
  ] as const) {
    heartbeats.merge({ view: view.number, window, present: set(view, ids), excluded: set(view, "") }, view);
  }
  const rows: readonly [string, number, number, string | null][] = [
    ["is unknown just after the agent began to receive heartbeats", W + 5, W + 2, null],
    ["holds the members with a heartbeat under either view, and newcomers", W + 5, W, "acdx"],
    ["is known as soon as the agent has received heartbeats for long enough", W + 5, W + 1, "acdx"],
    ["omits members whose last heartbeat is too old", W + 6, W + 1, "ac"],
    ["is unknown without a majority, because the agent itself may be partitioned", W + 7, W, null],
  ];
  for (const [name, window, sinceWindow, expected] of rows) {
    it(name, () => {
      const present = liveness.recentlyPresent(window, sinceWindow);
      assert.equal(present === null ? null : idsOf(chain.current, listed(present)), expected);
    });
  }
});

describe("a member that is absent together with all its neighbours", () => {
  for (const size of [26, 100]) {
    const view = viewOf(letters(size));
    const windows = presenceWindows(size);
    const [self] = view.ids;
    const observers = (id: string) => view.neighboursOf(view.positionOf(id)).map((one) => view.members[one]!.id);
    const far = view.ids.find((id) => id !== self && !observers(id).includes(self!))!;
    const heard = view.ids.filter((id) => id !== far && !observers(far).includes(id));

    /** Returns an agent that has received one suspicion of another member, which is too few to exclude that member. */
    function agent(id = self!): Agreement {
      const one = agreementOf(id, view, startOf(W));
      const target = view.positionOf(heard.at(-1)!);
      const observer = view.neighboursOf(target).find((position) => position !== view.positionOf(self!))!;
      one.take({ suspicions: [{ view: view.number, target, observer, version: 1, kind: "silent" }] }, startOf(W));
      return one;
    }

    it(`is excluded after ${windows} windows in a swarm of ${size}`, () => {
      const one = agent();
      const from = W + 2 * windows;
      hears(one, view, view.ids, W, from);
      hears(one, view, heard, from, from + windows - 1);
      assert.equal(one.isExcluded(far), false);
      hears(one, view, heard, from + windows - 1, from + windows);
      assert.equal(one.isExcluded(far), true);
      one.take({ commits: [commitOf(view, change(view, "", "Z"))] }, startOf(from + windows - 1) + 2);
      assert.deepEqual(
        [one.view.size, one.isExcluded(far)],
        [size + 1, true],
        "the member stays excluded in a new view",
      );
    });

    it(`is excluded just as soon in a swarm of ${size} if a view removes another member meanwhile`, () => {
      const one = agent();
      const from = W + 2 * windows;
      hears(one, view, view.ids, W, from);
      hears(one, view, heard, from, from + windows - 1);
      const lost = view.ids.findLast((id) => id !== far && !heard.includes(id))!;
      one.take(
        { commits: [commitOf(view, change(view, lost, "", { fromWindow: from + windows }))] },
        startOf(from + windows - 1) + 2,
      );
      assert.deepEqual([one.view.size, one.isExcluded(far)], [size - 1, false]);
      // The member now has a present observer, which has not had time to suspect it.
      assert.ok(
        one.view.neighboursOf(one.view.positionOf(far)).some((position) => heard.includes(one.view.ids[position]!)),
      );
      hears(one, view, heard, from + windows - 1, from + windows);
      assert.equal(one.isExcluded(far), true);
    });

    it(`is not excluded by an agent that has only just joined a swarm of ${size}`, () => {
      const one = agent("Z");
      const inWindow = W + 4 * windows;
      one.take({ commits: [commitOf(view, change(view, "", "Z", { fromWindow: inWindow }))] }, startOf(inWindow));
      hears(one, one.view, heard, inWindow, inWindow + 2 * windows);
      assert.equal(one.isExcluded(far), false);
      hears(one, one.view, heard, inWindow + 2 * windows, inWindow + 2 * windows + 1);
      assert.equal(one.isExcluded(far), true);
    });

    it(`is not excluded before its heartbeats could have arrived in a swarm of ${size}`, () => {
      const one = agent();
      hears(one, view, heard, W, W + 2 * windows);
      assert.equal(one.isExcluded(far), false);
    });

    it(`is not excluded while a swarm of ${size} is idle`, () => {
      const one = agent();
      hears(one, view, view.ids, W, W + IDLE_AFTER_WINDOWS);
      hears(one, view, heard, W + IDLE_AFTER_WINDOWS, W + 2 * IDLE_AFTER_WINDOWS);
      assert.equal(one.isExcluded(far), false);
    });
  }
});

describe("a member that sends no heartbeats over healthy links", () => {
  const view = viewOf(letters(26));
  const [self, ...others] = view.ids;
  const last = others.at(-1)!;
  const rows: readonly [string, readonly string[], number, boolean][] = [
    ["is excluded after `MUTE_WINDOWS` windows", others.slice(0, -1), MUTE_WINDOWS + 1, true],
    ["is not excluded any earlier", others.slice(0, -1), MUTE_WINDOWS, false],
    ["is not excluded by an agent that sees no majority", others.slice(0, 11), MUTE_WINDOWS + 1, false],
  ];
  for (const [name, ids, windows, expected] of rows) {
    it(name, () => {
      const one = agreementOf(self!, view, startOf(W));
      const idleFrom = W + 2 * IDLE_AFTER_WINDOWS;
      hears(one, view, ids, W, W + windows, idleFrom);
      assert.equal(one.isExcluded(last), expected);
      // A new heartbeat from the member ends its exclusion.
      hears(one, view, others, W + windows, W + windows + 1, idleFrom);
      assert.equal(one.isExcluded(last), false);
    });
  }

  it("gets `MUTE_WINDOWS` windows from the time at which it joined", () => {
    const one = agreementOf(self!, view, startOf(W));
    const [inWindow, idleFrom] = [W + 4, W + 4 * IDLE_AFTER_WINDOWS];
    one.take({ commits: [commitOf(view, change(view, "", "Z", { fromWindow: inWindow + 4 }))] }, startOf(inWindow));
    hears(one, one.view, others, inWindow, inWindow + 4 + MUTE_WINDOWS, idleFrom);
    assert.equal(one.isExcluded("Z"), false);
    hears(one, one.view, others, inWindow + 4 + MUTE_WINDOWS, inWindow + 5 + MUTE_WINDOWS, idleFrom);
    assert.equal(one.isExcluded("Z"), true);
  });
});

/** Delivers, in each window, the previous window's heartbeats from `ids` and a frame from every other member. */
function hears(
  one: Agreement,
  view: AgreedView,
  ids: readonly string[],
  from: number,
  before: number,
  idleFrom = W + IDLE_AFTER_WINDOWS,
): void {
  const present = set(view, ids.join(""));
  for (let window = from; window < before; window++) {
    const nowMs = startOf(window) + 1;
    one.take({ heartbeats: [{ view: view.number, window: window - 1, excluded: set(view, ""), present }] }, nowMs);
    // Each peer announces `idleFrom`, the window from which it would be idle.
    for (const id of view.ids) if (id !== view.ids[0]) one.heard(id, nowMs, idleFrom);
    one.turn(nowMs, nowMs);
  }
}
