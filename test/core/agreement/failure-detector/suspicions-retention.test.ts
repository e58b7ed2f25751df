// These tests check which suspicions are retained and sent to new neighbours, and that the lists fit into a frame.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Suspicions } from "../../../../node/core/agreement/failure-detector/suspicions.ts";
import { CHAIN_KEPT, CLOSED_HINT_MS, FRAME_LISTS, WITHDRAWAL_GOSSIP_MS } from "../../../../node/core/limits.ts";
import type { Chain } from "../../../../node/core/view/chain.ts";
import { NOW } from "../../support.ts";
import {
  suspicion,
  suspecting,
  change,
  chainOf,
  commitOf,
  excludedIn,
  type Kind,
  viewMember,
  viewOf,
} from "../support.ts";

describe("retention of suspicions", () => {
  it("updates that exceed a frame wait for the next one, and the complete state holds the last suspicions", () => {
    const ids = Array.from({ length: 1500 }, (_, i) => `m${String(i).padStart(4, "0")}`);
    const view = viewOf("", { members: ids.map((id) => viewMember(id)) });
    const suspicions = new Suspicions(chainOf(view));
    let taken = 0;
    for (let target = 0; target < view.size; target++) {
      for (const observer of view.neighboursOf(target)) {
        if (suspicions.take({ view: 1, target, observer, version: 1, kind: "silent" }, 0)) taken++;
      }
    }
    const max = FRAME_LISTS.suspicions;
    assert.ok(taken > max && taken < 2 * max, String(taken));
    assert.deepEqual([suspicions.all().length, suspicions.all().at(-1)!.target], [max, view.size - 1]);
    assert.deepEqual(
      [0, 1, 2].map(() => suspicions.takeUpdates().length),
      [max, taken - max, 0],
    );
  });

  /** Lets the given observers suspect "d", and then adopts a view without "d". */
  function removing(observers: string, kind: Kind): { chain: Chain; suspicions: Suspicions } {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", observers, kind);
    chain.adopt(commitOf(chain.current, change(chain.current, "d")));
    suspicions.viewChanged();
    return { chain, suspicions };
  }

  it("suspicions of silence are dropped when the suspect is removed, and new ones are ignored", () => {
    const { chain, suspicions } = removing("ab", "silent");
    assert.deepEqual(suspicions.all(), []);
    const isNew = (kind: Kind, version: number) =>
      suspicions.take(suspicion(chain.at(1)!, "d", "c", kind, version), NOW);
    assert.deepEqual([isNew("silent", 2), isNew("none", 3), isNew("closed", 4)], [false, false, true]);
  });

  it("suspicions of closed links outlive the suspect's removal until the hint expires, and can be withdrawn", () => {
    const { chain, suspicions } = removing("ab", "closed");
    const isNew = (observer: string, kind: Kind) =>
      suspicions.take(suspicion(chain.at(1)!, "d", observer, kind, 2), NOW);
    assert.deepEqual([isNew("c", "closed"), isNew("a", "none")], [true, true]);
    assert.deepEqual(
      suspicions
        .all()
        .map(({ kind }) => kind)
        .sort(),
      ["closed", "closed", "none"],
    );
    assert.deepEqual(suspicions.open(NOW), [], "they are not sent to new neighbours");
    assert.deepEqual([...suspicions.closed(NOW + CLOSED_HINT_MS - 1)], ["d"]);
    assert.equal(suspicions.all().length, 3);
    assert.deepEqual([...suspicions.closed(NOW + CLOSED_HINT_MS)], []);
    assert.deepEqual(suspicions.all(), []);
  });

  it("suspicions of current members are kept after the hint expires", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "abc", "closed");
    assert.deepEqual([...suspicions.closed(NOW + CLOSED_HINT_MS)], []);
    assert.equal(suspicions.all().length, 3);
    assert.equal(excludedIn(chain, suspicions), "d");
  });

  it("suspicions are dropped when the chain forgets the last view with the suspect", () => {
    const { chain, suspicions } = removing("abc", "closed");
    for (let i = 1; i < CHAIN_KEPT; i++) {
      assert.equal(suspicions.all().length, 3, `view ${chain.current.number}`);
      const { current } = chain;
      chain.adopt(commitOf(current, change(current, "", "", { reweighed: [{ position: 0, weight: 2 + i }] })));
      suspicions.viewChanged();
    }
    assert.deepEqual(suspicions.all(), []);
  });
});

describe("a withdrawal", () => {
  const later = NOW + WITHDRAWAL_GOSSIP_MS;

  it("is sent to new neighbours for a limited time, unlike a suspicion, and stays in the complete state", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "abc");
    suspicions.take(suspicion(chain.current, "d", "a", "none", 2), NOW);
    suspicions.take(suspicion(chain.current, "d", "b", "none", 2), NOW + 1);
    const sentKinds = (nowMs: number) =>
      suspicions
        .open(nowMs)
        .map(({ kind }) => kind)
        .sort()
        .join(" ");
    assert.deepEqual([NOW, later - 1, later, later + 1].map(sentKinds), [
      "none none silent",
      "none none silent",
      "none silent",
      "silent",
    ]);
    assert.equal(suspicions.all().length, 3);
  });

  // A withdrawal may name a newer view than the suspicion that it cancels.
  for (const [name, views, isHeardFirst] of [
    ["of the same view", 0, true],
    ["of an older view", 1, true],
    ["of an older view that was not received before", 1, false],
  ] as const) {
    it(`is gossiped again if a peer sends a stale suspicion ${name}`, () => {
      const chain = chainOf(viewOf("abcd"));
      const stale = suspicion(chain.current, "d", "a");
      const suspicions = new Suspicions(chain);
      if (isHeardFirst) suspicions.take(stale, NOW);
      for (let i = 0; i < views; i++) chain.adopt(commitOf(chain.current, change(chain.current, "", "x")));
      suspicions.viewChanged();
      const withdrawal = suspicion(chain.current, "d", "a", "none", 2);
      suspicions.take(withdrawal, NOW);
      suspicions.takeUpdates();
      const reminded = (nowMs: number) => [
        suspicions.take(stale, nowMs),
        suspicions.takeUpdates(),
        suspicions.isSuspected("d"),
      ];
      assert.deepEqual(reminded(later - 1), [false, [], false], "new neighbours still receive the withdrawal anyway");
      assert.deepEqual(reminded(later), [false, [withdrawal], false]);
      assert.deepEqual(suspicions.open(later), [withdrawal]);
      assert.deepEqual(reminded(later + 1), [false, [], false], "the withdrawal is repeated only once");
      assert.deepEqual(reminded(later + WITHDRAWAL_GOSSIP_MS), [false, [withdrawal], false]);
    });
  }
});
