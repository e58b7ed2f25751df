// Accusations that are kept, and told to those who were not there: what matters still, and no more than fits into a frame.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Suspicions } from "../../../../node/core/agreement/failure-detector/suspicions.ts";
import { CHAIN_KEPT, CLOSED_HINT_MS, FRAME_LISTS, WITHDRAWAL_TOLD_MS } from "../../../../node/core/limits.ts";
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

describe("the memory of accusations", () => {
  it("tells no more than fits into a frame: the rest with the next one, and the last to those who were not there", () => {
    const ids = Array.from({ length: 1500 }, (_, i) => `m${String(i).padStart(4, "0")}`);
    const view = viewOf("", { members: ids.map((id) => viewMember(id)) });
    const suspicions = new Suspicions(chainOf(view));
    let taken = 0;
    for (let target = 0; target < view.size; target++) {
      for (const observer of view.neighboursOf(target)) {
        if (suspicions.take({ view: 1, target, observer, version: 1, kind: "silent" }, 0)) taken++;
      }
    }
    const most = FRAME_LISTS.suspicions;
    assert.ok(taken > most && taken < 2 * most, String(taken));
    assert.deepEqual([suspicions.all().length, suspicions.all().at(-1)!.target], [most, view.size - 1]);
    assert.deepEqual(
      [0, 1, 2].map(() => suspicions.takeNews().length),
      [most, taken - most, 0],
    );
  });

  /** "d" is removed, of which these have said something. */
  function removing(observers: string, kind: Kind): { chain: Chain; suspicions: Suspicions } {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", observers, kind);
    chain.adopt(commitOf(chain.current, change(chain.current, "d")));
    suspicions.viewChanged();
    return { chain, suspicions };
  }

  it("that somebody is silent ends with its membership; nothing like it is news then", () => {
    const { chain, suspicions } = removing("ab", "silent");
    assert.deepEqual(suspicions.all(), []);
    const isNews = (kind: Kind, version: number) =>
      suspicions.take(suspicion(chain.at(1)!, "d", "c", kind, version), NOW);
    assert.deepEqual([isNews("silent", 2), isNews("none", 3), isNews("closed", 4)], [false, false, true]);
  });

  it("that links closed goes on for as long as it is a hint, and may be withdrawn", () => {
    const { chain, suspicions } = removing("ab", "closed");
    const isNews = (observer: string, kind: Kind) =>
      suspicions.take(suspicion(chain.at(1)!, "d", observer, kind, 2), NOW);
    assert.deepEqual([isNews("c", "closed"), isNews("a", "none")], [true, true]);
    assert.deepEqual(
      suspicions
        .all()
        .map(({ kind }) => kind)
        .sort(),
      ["closed", "closed", "none"],
    );
    assert.deepEqual(suspicions.open(NOW), [], "no new neighbour need be told");
    assert.deepEqual([...suspicions.closed(NOW + CLOSED_HINT_MS - 1)], ["d"]);
    assert.equal(suspicions.all().length, 3);
    assert.deepEqual([...suspicions.closed(NOW + CLOSED_HINT_MS)], []);
    assert.deepEqual(suspicions.all(), []);
  });

  it("of members lasts, however old the hint", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "abc", "closed");
    assert.deepEqual([...suspicions.closed(NOW + CLOSED_HINT_MS)], []);
    assert.equal(suspicions.all().length, 3);
    assert.equal(excludedIn(chain, suspicions), "d");
  });

  it("ends with the last view that held their target", () => {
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

describe("an accusation that was taken back", () => {
  const later = NOW + WITHDRAWAL_TOLD_MS;

  it("is told to new neighbours for a while, one that stands for ever, and both to those who know nothing", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "abc");
    suspicions.take(suspicion(chain.current, "d", "a", "none", 2), NOW);
    suspicions.take(suspicion(chain.current, "d", "b", "none", 2), NOW + 1);
    const told = (nowMs: number) =>
      suspicions
        .open(nowMs)
        .map(({ kind }) => kind)
        .sort()
        .join(" ");
    assert.deepEqual([NOW, later - 1, later, later + 1].map(told), [
      "none none silent",
      "none none silent",
      "none silent",
      "silent",
    ]);
    assert.equal(suspicions.all().length, 3);
  });

  // The accuser may name a newer view than the one in which it accused.
  for (const [name, views, isHeardFirst] of [
    ["in the same view", 0, true],
    ["in an older view", 1, true],
    ["in an older view, and is heard of now only", 1, false],
  ] as const) {
    it(`is told once more if somebody still holds it: said ${name}`, () => {
      const chain = chainOf(viewOf("abcd"));
      const stale = suspicion(chain.current, "d", "a");
      const suspicions = new Suspicions(chain);
      if (isHeardFirst) suspicions.take(stale, NOW);
      for (let i = 0; i < views; i++) chain.adopt(commitOf(chain.current, change(chain.current, "", "x")));
      suspicions.viewChanged();
      const withdrawal = suspicion(chain.current, "d", "a", "none", 2);
      suspicions.take(withdrawal, NOW);
      suspicions.takeNews();
      const reminded = (nowMs: number) => [
        suspicions.take(stale, nowMs),
        suspicions.takeNews(),
        suspicions.isSuspected("d"),
      ];
      assert.deepEqual(reminded(later - 1), [false, [], false], "who is new has just been told");
      assert.deepEqual(reminded(later), [false, [withdrawal], false]);
      assert.deepEqual(suspicions.open(later), [withdrawal]);
      assert.deepEqual(reminded(later + 1), [false, [], false], "once for all");
      assert.deepEqual(reminded(later + WITHDRAWAL_TOLD_MS), [false, [withdrawal], false]);
    });
  }
});
