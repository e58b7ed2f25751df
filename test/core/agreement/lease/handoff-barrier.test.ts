// Release before growth: nobody takes more before all others took less, can offer nothing any more, or hardly matter.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { boundFrom } from "../../../../node/core/agreement/consensus/ballots.ts";
import { Suspicions } from "../../../../node/core/agreement/failure-detector/suspicions.ts";
import { Acks } from "../../../../node/core/agreement/lease/acks.ts";
import { HandoffBarrier } from "../../../../node/core/agreement/lease/handoff-barrier.ts";
import { Heartbeats } from "../../../../node/core/agreement/lease/heartbeats.ts";
import type { Suspicion } from "../../../../node/core/frame.ts";
import {
  ACTIVATION_WINDOWS,
  CHAIN_KEPT,
  CLOSED_HINT_MS,
  EXCESS,
  LEASE_WINDOWS,
  LONELY_WINDOWS,
  SHORT_LEASE_WINDOWS,
  startOf,
} from "../../../../node/core/limits.ts";
import type { Chain } from "../../../../node/core/view/chain.ts";
import type { AgreedView } from "../../../../node/core/view/view.ts";
import { change, chainOf, commitOf, letters, set, viewMember, viewOf } from "../support.ts";

/** One agent's knowledge of a chain of views. */
class Known {
  readonly chain: Chain;
  readonly acks: Acks;
  readonly heartbeats = new Heartbeats();
  readonly suspicions: Suspicions;
  readonly growth: HandoffBarrier;

  constructor(self: string, chain: Chain) {
    this.chain = chain;
    this.acks = new Acks(chain);
    this.suspicions = new Suspicions(chain);
    this.growth = new HandoffBarrier(self, chain, this.acks, this.heartbeats, this.suspicions);
  }

  /** These were first heard under a view in this window. */
  heard(number: number, ids: string, window: number): this {
    const view = this.chain.at(number)!;
    this.acks.note(view, set(view, ids), window);
    return this;
  }

  /** In this window these were present under view 1 and excluded those. */
  excluding(excluded: string, present: string, window: number): this {
    const view = this.chain.at(1)!;
    this.heartbeats.merge({ view: 1, window, excluded: set(view, excluded), present: set(view, present) }, view);
    return this;
  }

  suspect(target: string, observers: string, kind: Suspicion["kind"], atMs: number): this {
    const view = this.chain.oldest;
    for (const observer of observers) {
      const positions = { target: view.positionOf(target), observer: view.positionOf(observer) };
      this.suspicions.take({ view: view.number, ...positions, version: 1, kind }, atMs);
    }
    return this;
  }

  /** Asked at the end of the window before. */
  mayGrow(window: number): boolean {
    this.growth.observe(window, startOf(window) - 1);
    return this.growth.isAllowed(this.chain.current, window);
  }

  /** The first window in which it may grow. */
  first(from = 0, to = 300): number {
    for (let window = from; window <= to; window++) if (this.mayGrow(window)) return window;
    return Number.POSITIVE_INFINITY;
  }
}

/** From this window on those who agreed on a view from window 100 on answer no roll call under the one before. */
const BOUND = boundFrom(100 - ACTIVATION_WINDOWS);

/** e is lost; a, b and c have been heard without it in window 100. */
const lost = (ids = "abcde") => new Known("a", chainOf(viewOf(ids), [ids.at(-1)!, "", 100]));

describe("after a loss", () => {
  it("one waits until the lost one's lease has ended for certain", () => {
    // In window 100 e could still see a majority of the view before; in 101 only d and itself.
    assert.equal(lost().heard(2, "abc", 100).first(), 101 + LEASE_WINDOWS);
  });

  it("one waits less if enough observers saw its links close, but for the short lease", () => {
    const known = lost().suspect("e", "abcd", "closed", startOf(101)).heard(2, "abc", 100);
    assert.equal(known.first(101), 101 + SHORT_LEASE_WINDOWS);
  });

  it("of two one waits longer: the other one may not see that its links closed, and notices silence late", () => {
    const known = lost("ab").suspect("b", "a", "closed", startOf(101)).heard(2, "a", 100);
    assert.equal(known.first(101), 101 + SHORT_LEASE_WINDOWS + LONELY_WINDOWS);
  });

  it("a short lease that ends with this window has not ended in it", () => {
    const { growth, chain } = lost().suspect("e", "abcd", "closed", startOf(101)).heard(2, "abc", 100);
    const ended = 101 + SHORT_LEASE_WINDOWS;
    growth.observe(ended, startOf(ended) - 1);
    assert.deepEqual(
      [growth.isAllowed(chain.current, ended - 1), growth.isAllowed(chain.current, ended)],
      [false, true],
    );
  });

  it("a short lease that has ended stays ended when the links' closing is long ago", () => {
    const closedMs = startOf(101) - 10;
    const known = lost().suspect("e", "abcd", "closed", closedMs).heard(2, "abc", 100);
    for (let window = 101; window < 106; window++) known.mayGrow(window);
    assert.ok(startOf(109) - 1 - closedMs >= CLOSED_HINT_MS && 109 < 101 + LEASE_WINDOWS);
    assert.equal(known.mayGrow(109), true);
  });

  it("a short lease that has ended may have been renewed by a majority since", () => {
    const known = lost().suspect("e", "abcd", "closed", startOf(95)).heard(2, "ab", 94);
    for (let window = 95; window <= 120; window++) if (window !== 105) known.excluding("e", "c", window);
    for (let window = 95; window <= 105; window++) known.mayGrow(window);
    assert.equal(known.mayGrow(105), true);
    for (let window = 106; window <= 105 + LEASE_WINDOWS; window++) {
      assert.equal(known.mayGrow(window), false, String(window));
    }
  });

  it("one does not wait less for what was seen too long ago", () => {
    const known = lost()
      .suspect("e", "abcd", "closed", startOf(101) - CLOSED_HINT_MS)
      .heard(2, "abc", 100);
    assert.equal(known.first(101), 101 + LEASE_WINDOWS);
  });

  it("one waits longer while those who may have stayed behind are a majority: until they are bound by the ballot", () => {
    assert.equal(lost().heard(2, "ab", 100).first(), BOUND + LEASE_WINDOWS);
  });

  it("so do newcomers who lost all that let them in before any of those was heard in the new view", () => {
    const chain = chainOf(viewOf("abc"), ["", "defg", 100], ["abc", "", 104]);
    assert.equal(new Known("d", chain).heard(3, "defg", 104).first(104), BOUND + LEASE_WINDOWS);
  });

  it("one does not wait so long for a leaver that was killed, when the majority that left with it has told so", () => {
    const known = new Known("a", chainOf(viewOf("abcde"), ["bcde", "", 100])).heard(2, "a", 99);
    for (const id of "bcd") known.acks.told(id, 2, 101);
    assert.equal(known.first(), 102 + LEASE_WINDOWS);
  });

  it("windows in which a majority excluded it could not renew its lease either", () => {
    const known = lost().heard(2, "abc", 100);
    for (let window = 95; window <= 100; window++) known.excluding("e", "abc", window);
    assert.equal(known.first(), 95 + LEASE_WINDOWS);
  });

  it("windows in which others were excluded could", () => {
    const known = lost().heard(2, "abc", 100);
    for (let window = 95; window <= 100; window++) known.excluding("d", "abc", window);
    assert.equal(known.first(), 101 + LEASE_WINDOWS);
  });

  it("those who moved on and those who excluded it count together", () => {
    const known = lost().heard(2, "ab", 94);
    for (let window = 95; window <= 120; window++) known.excluding("e", "c", window);
    assert.equal(known.first(), 95 + LEASE_WINDOWS);
  });

  it("one window in which it may have seen a majority is enough to wait", () => {
    const known = lost().heard(2, "ab", 94);
    for (let window = 95; window <= 120; window++) if (window !== 107) known.excluding("e", "c", window);
    assert.equal(known.mayGrow(107), true);
    for (let window = 108; window <= 107 + LEASE_WINDOWS; window++) {
      assert.equal(known.mayGrow(window), false, String(window));
    }
    assert.equal(known.mayGrow(108 + LEASE_WINDOWS), true);
  });

  it("one does not wait for who is known to have adopted the view without it", () => {
    const known = lost();
    known.acks.told("e", 2, 0);
    assert.equal(known.first(), 0);
  });

  it("of every view that may still hold it the lease must have ended", () => {
    const chain = chainOf(viewOf("abcde"), ["d", "", 90], ["e", "", 100]);
    const known = new Known("a", chain).heard(2, "abce", 91).heard(3, "ab", 100);
    // d: a, b and c left view 1 in 91. e: of view 2 only two of four have gone on; the first one's half was a quorum.
    assert.equal(known.first(), 101 + LEASE_WINDOWS);
    const first = new Known("a", chain).heard(2, "abce", 91).heard(3, "bc", 100).first();
    assert.equal(first, BOUND + LEASE_WINDOWS, "a and e could be one for so long");
  });

  it("one does not wait for those whose part together is hardly worth it", () => {
    const mayGrow = (count: number, gone: number) => {
      const ids = Array.from({ length: count }, (_, i) => `m${String(i).padStart(3, "0")}`);
      const view = viewOf("", { members: ids.map((id) => viewMember(id)) });
      const removed = ids.slice(-gone).map((id) => view.positionOf(id));
      const chain = chainOf(view);
      chain.adopt(commitOf(view, change(view, "", "", { fromWindow: 100, removed })));
      return new Known("m000", chain).mayGrow(100);
    };
    assert.deepEqual([mayGrow(40, 1), mayGrow(40, 2), mayGrow(120, 3), mayGrow(120, 4)], [true, false, true, false]);
    assert.ok(EXCESS <= 0.05);
  });
});

describe("when others come or weigh more", () => {
  it("a newcomer waits until all who give something up have said so", () => {
    const chain = chainOf(viewOf("ab"), ["", "c", 100]);
    const known = new Known("c", chain);
    assert.equal(known.heard(2, "a", 99).mayGrow(100), false);
    assert.equal(known.heard(2, "b", 99).mayGrow(100), true);
  });

  it("nobody waits for those who gain themselves", () => {
    const chain = chainOf(viewOf("abc"), ["c", "", 100]);
    const known = new Known("a", chain);
    known.acks.told("c", 2, 0);
    assert.equal(known.mayGrow(100), true, "b has said nothing");
  });

  it("the largest share counts that somebody may have had since it last said where it stands", () => {
    // b carries a half in view 2, between its quarters in 1 and 3.
    const chain = chainOf(viewOf("abcd"), ["cd", "", 90], ["", "cd", 100]);
    const known = new Known("c", chain).heard(3, "a", 99).heard(1, "b", 80);
    known.acks.told("d", 3, 0);
    assert.equal(known.mayGrow(100), false);
    known.heard(2, "b", 91);
    assert.equal(known.mayGrow(100), false);
    known.heard(3, "b", 99);
    assert.equal(known.mayGrow(100), true);
  });

  it("what somebody had before it last said where it stands does not count", () => {
    // b carried a half in view 1, a third in 2 and 3.
    const chain = chainOf(viewOf("ab"), ["", "c", 90], ["c", "d", 100]);
    const known = new Known("d", chain).heard(3, "a", 99).heard(2, "bc", 91);
    known.acks.told("c", 3, 0);
    assert.equal(known.mayGrow(100), true);
  });

  it("somebody who has said nothing in any view that is remembered may have what it had in any of them", () => {
    const chain = chainOf(viewOf("ab"), ["", "c", 90], ["c", "d", 100]);
    const known = new Known("d", chain).heard(3, "a", 99);
    known.acks.told("c", 3, 0);
    assert.equal(known.mayGrow(100), false);
  });

  it("a leaver is waited for until it says that it has gone", () => {
    const known = new Known("a", chainOf(viewOf(letters(3)), ["c", "", 100])).heard(2, "ab", 99);
    assert.equal(known.mayGrow(100), false);
    known.acks.told("c", 2, 0);
    assert.equal(known.mayGrow(100), true);
  });

  it("one's own share is no obstacle", () => {
    const known = new Known("a", chainOf(viewOf("ab"), ["", "cd", 100])).heard(2, "b", 99);
    assert.equal(known.acks.of("a"), 0);
    assert.equal(known.mayGrow(100), true);
  });
});

describe("a view of which was asked who has more in older ones", () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;

  /** The chain after so many more views, each of them asked; and its first view, which knows all that came after it. */
  function askedOf(views: number): { readonly chain: Chain; readonly first: WeakRef<AgreedView> } {
    const known = new Known("a", chainOf(viewOf("ab")));
    const first = new WeakRef(known.chain.current);
    for (let weight = 1; weight <= views; weight++) {
      const { current } = known.chain;
      known.chain.adopt(commitOf(current, change(current, "", "", { reweighed: [{ position: 0, weight }] })));
      known.mayGrow(100);
    }
    return { chain: known.chain, first };
  }

  for (const [name, views, isKept] of [
    ["stays", CHAIN_KEPT - 1, true],
    ["does not stay", CHAIN_KEPT, false],
  ] as const) {
    it(`${name} in memory when its chain ${isKept ? "remembers" : "has forgotten"} it`, async () => {
      const { chain, first } = askedOf(views);
      // Until then nothing goes to which a weak reference was made.
      await setImmediate();
      collectGarbage();
      assert.deepEqual([chain.all().length, first.deref() !== undefined], [CHAIN_KEPT, isKept]);
    });
  }
});
