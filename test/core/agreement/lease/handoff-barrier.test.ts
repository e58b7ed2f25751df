// These tests check that a stripe is taken over only after its member has released it or has lost its lease.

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
  LEASE_WINDOWS,
  PAIR_EXTRA_WINDOWS,
  SHORT_LEASE_WINDOWS,
  startOf,
} from "../../../../node/core/limits.ts";
import type { Chain } from "../../../../node/core/view/chain.ts";
import type { AgreedView } from "../../../../node/core/view/view.ts";
import { change, chainOf, commitOf, letters, set, viewMember, viewOf } from "../support.ts";

/** Holds what one agent knows about a chain of views. */
class AgentState {
  readonly chain: Chain;
  readonly acks: Acks;
  readonly heartbeats = new Heartbeats();
  readonly suspicions: Suspicions;
  readonly barrier: HandoffBarrier;

  constructor(self: string, chain: Chain) {
    this.chain = chain;
    this.acks = new Acks(chain);
    this.suspicions = new Suspicions(chain);
    this.barrier = new HandoffBarrier(self, chain, this.acks, this.heartbeats, this.suspicions);
  }

  /** Records that the given members first sent a heartbeat under view `number` in `window`. */
  heard(number: number, ids: string, window: number): this {
    const view = this.chain.at(number)!;
    this.acks.note(view, set(view, ids), window);
    return this;
  }

  /** Records heartbeats under view 1 in which the `present` members exclude the `excluded` ones. */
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

  /** Returns true if all shares that shrink are released at the start of `window`, as evaluated at the end of the previous window. */
  mayGrow(window: number): boolean {
    this.barrier.observe(window, startOf(window) - 1);
    return this.barrier.holders(this.chain.current, window).every(({ view, id }) => !this.#shrinks(view, id));
  }

  #shrinks(older: AgreedView, id: string): boolean {
    return older.stripeOf(id).width > this.chain.current.stripeOf(id).width + 1;
  }

  /** Returns each holder with the number of its view. */
  holders(window: number): string[] {
    return this.barrier.holders(this.chain.current, window).map(({ id, view }) => `${id}${view.number}`);
  }

  /** Returns the first window in which shares may grow. */
  first(from = 0, to = 300): number {
    for (let window = from; window <= to; window++) if (this.mayGrow(window)) return window;
    return Number.POSITIVE_INFINITY;
  }
}

/**
 * Members that locked a view that starts in window 100 stop their heartbeats under the old view from this window on.
 */
const BOUND = boundFrom(100 - ACTIVATION_WINDOWS);

/** Returns agent a's state after a view that takes effect in window 100 has removed the last of the members. */
const lost = (ids = "abcde") => new AgentState("a", chainOf(viewOf(ids), [ids.at(-1)!, "", 100]));

describe("after a member is lost", () => {
  it("growth waits until the lost member's lease has certainly ended", () => {
    // Member e could still see a majority of the old view in window 100. In window 101 only d and e can be left in it.
    assert.equal(lost().heard(2, "abc", 100).first(), 101 + LEASE_WINDOWS);
  });

  it("growth waits only for the short lease if enough observers saw its links close", () => {
    const known = lost().suspect("e", "abcd", "closed", startOf(101)).heard(2, "abc", 100);
    assert.equal(known.first(101), 101 + SHORT_LEASE_WINDOWS);
  });

  it("growth waits longer in a view of two, where the other member may notice the failure late", () => {
    const known = lost("ab").suspect("b", "a", "closed", startOf(101)).heard(2, "a", 100);
    assert.equal(known.first(101), 101 + SHORT_LEASE_WINDOWS + PAIR_EXTRA_WINDOWS);
  });

  it("growth is not allowed in the last window of the short lease", () => {
    const { barrier, chain } = lost().suspect("e", "abcd", "closed", startOf(101)).heard(2, "abc", 100);
    const ended = 101 + SHORT_LEASE_WINDOWS;
    barrier.observe(ended, startOf(ended) - 1);
    assert.deepEqual(
      [ended - 1, ended].map((window) => barrier.holders(chain.current, window).some(({ id }) => id === "e")),
      [true, false],
    );
  });

  it("an expired short lease stays expired after the closed-link hint has aged out", () => {
    const closedMs = startOf(101) - 10;
    const known = lost().suspect("e", "abcd", "closed", closedMs).heard(2, "abc", 100);
    for (let window = 101; window < 106; window++) known.mayGrow(window);
    assert.ok(startOf(109) - 1 - closedMs >= CLOSED_HINT_MS && 109 < 101 + LEASE_WINDOWS);
    assert.equal(known.mayGrow(109), true);
  });

  it("growth waits again if a majority may have renewed an expired short lease", () => {
    const known = lost().suspect("e", "abcd", "closed", startOf(95)).heard(2, "ab", 94);
    for (let window = 95; window <= 120; window++) if (window !== 105) known.excluding("e", "c", window);
    for (let window = 95; window <= 105; window++) known.mayGrow(window);
    assert.equal(known.mayGrow(105), true);
    for (let window = 106; window <= 105 + LEASE_WINDOWS; window++) {
      assert.equal(known.mayGrow(window), false, String(window));
    }
  });

  it("an expired closed-link hint does not shorten the wait", () => {
    const known = lost()
      .suspect("e", "abcd", "closed", startOf(101) - CLOSED_HINT_MS)
      .heard(2, "abc", 100);
    assert.equal(known.first(101), 101 + LEASE_WINDOWS);
  });

  it("growth waits until the lockers are bound if a majority may still hold the old view", () => {
    assert.equal(lost().heard(2, "ab", 100).first(), BOUND + LEASE_WINDOWS);
  });

  it("newcomers wait until the lockers are bound if all founders died before acknowledging the view", () => {
    const chain = chainOf(viewOf("abc"), ["", "defg", 100], ["abc", "", 104]);
    assert.equal(new AgentState("d", chain).heard(3, "defg", 104).first(104), BOUND + LEASE_WINDOWS);
  });

  it("a killed leaver delays growth by only one lease if the majority that left reported the new view", () => {
    const known = new AgentState("a", chainOf(viewOf("abcde"), ["bcde", "", 100])).heard(2, "a", 99);
    for (const id of "bcd") known.acks.noteReported(id, 2, 101);
    assert.equal(known.first(), 102 + LEASE_WINDOWS);
  });

  it("windows in which a majority excluded the member cannot have renewed its lease", () => {
    const known = lost().heard(2, "abc", 100);
    for (let window = 95; window <= 100; window++) known.excluding("e", "abc", window);
    assert.equal(known.first(), 95 + LEASE_WINDOWS);
  });

  it("windows in which a majority excluded a different member can have renewed its lease", () => {
    const known = lost().heard(2, "abc", 100);
    for (let window = 95; window <= 100; window++) known.excluding("d", "abc", window);
    assert.equal(known.first(), 101 + LEASE_WINDOWS);
  });

  it("members that moved on and members that excluded it are counted together", () => {
    const known = lost().heard(2, "ab", 94);
    for (let window = 95; window <= 120; window++) known.excluding("e", "c", window);
    assert.equal(known.first(), 95 + LEASE_WINDOWS);
  });

  it("a single window with a possible majority delays growth by a full lease", () => {
    const known = lost().heard(2, "ab", 94);
    for (let window = 95; window <= 120; window++) if (window !== 107) known.excluding("e", "c", window);
    assert.equal(known.mayGrow(107), true);
    for (let window = 108; window <= 107 + LEASE_WINDOWS; window++) {
      assert.equal(known.mayGrow(window), false, String(window));
    }
    assert.equal(known.mayGrow(108 + LEASE_WINDOWS), true);
  });

  it("growth does not wait for a member that has adopted the view that removes it", () => {
    const known = lost();
    known.acks.noteReported("e", 2, 0);
    assert.equal(known.first(), 1);
  });

  it("the lease must have ended under every view that the member may still hold", () => {
    const chain = chainOf(viewOf("abcde"), ["d", "", 90], ["e", "", 100]);
    const known = new AgentState("a", chain).heard(2, "abce", 91).heard(3, "ab", 100);
    // Members a, b and c left view 1 in window 91, which ends d's lease. Only a and b left view 2, but that half
    // includes the first member, so the remaining half is no quorum for e.
    assert.equal(known.first(), 101 + LEASE_WINDOWS);
    const first = new AgentState("a", chain).heard(2, "abce", 91).heard(3, "bc", 100).first();
    assert.equal(first, BOUND + LEASE_WINDOWS, "a and e could form a quorum until the lockers are bound");
  });

  it("growth waits for a member however small its share is", () => {
    const mayGrow = (count: number, gone: number) => {
      const ids = Array.from({ length: count }, (_, i) => `m${String(i).padStart(3, "0")}`);
      const view = viewOf("", { members: ids.map((id) => viewMember(id)) });
      const removed = ids.slice(-gone).map((id) => view.positionOf(id));
      const chain = chainOf(view);
      chain.adopt(commitOf(view, change(view, "", "", { fromWindow: 100, removed })));
      return new AgentState("m000", chain).mayGrow(100);
    };
    assert.deepEqual([mayGrow(40, 1), mayGrow(120, 1)], [false, false]);
  });
});

describe("when members join or weights change", () => {
  it("a newcomer waits until all members whose shares shrink have acknowledged the view", () => {
    const chain = chainOf(viewOf("ab"), ["", "c", 100]);
    const known = new AgentState("c", chain);
    assert.equal(known.heard(2, "a", 99).mayGrow(100), false);
    assert.equal(known.heard(2, "b", 99).mayGrow(100), true);
  });

  it("a member whose share grows holds its old stripe too, until the window after its acknowledgement", () => {
    const known = new AgentState("a", chainOf(viewOf("abc"), ["c", "", 100]));
    known.acks.noteReported("c", 2, 0);
    assert.deepEqual(known.holders(100), ["b1"]);
    known.heard(2, "b", 100);
    assert.deepEqual([known.holders(100), known.holders(101)], [["b1"], []]);
  });

  it("a member is assumed to hold its largest share since its last acknowledgement", () => {
    // Member b has a half in view 2, and a quarter in views 1 and 3.
    const chain = chainOf(viewOf("abcd"), ["cd", "", 90], ["", "cd", 100]);
    const known = new AgentState("c", chain).heard(3, "a", 99).heard(1, "b", 80);
    known.acks.noteReported("d", 3, 0);
    assert.equal(known.mayGrow(100), false);
    known.heard(2, "b", 91);
    assert.equal(known.mayGrow(100), false);
    known.heard(3, "b", 99);
    assert.equal(known.mayGrow(100), true);
  });

  it("shares from before a member's last acknowledgement do not count", () => {
    // Member b has a half in view 1, and a third in views 2 and 3.
    const chain = chainOf(viewOf("ab"), ["", "c", 90], ["c", "d", 100]);
    const known = new AgentState("d", chain).heard(3, "a", 99).heard(2, "bc", 91);
    known.acks.noteReported("c", 3, 0);
    assert.equal(known.mayGrow(100), true);
  });

  it("a member without any acknowledgement may hold its share of any remembered view", () => {
    const chain = chainOf(viewOf("ab"), ["", "c", 90], ["c", "d", 100]);
    const known = new AgentState("d", chain).heard(3, "a", 99);
    known.acks.noteReported("c", 3, 0);
    assert.equal(known.mayGrow(100), false);
  });

  it("growth waits for a leaver until it reports the view that removes it", () => {
    const known = new AgentState("a", chainOf(viewOf(letters(3)), ["c", "", 100])).heard(2, "ab", 99);
    assert.equal(known.mayGrow(100), false);
    known.acks.noteReported("c", 2, 0);
    assert.equal(known.mayGrow(100), true);
  });

  it("the agent's own old share does not delay growth", () => {
    const known = new AgentState("a", chainOf(viewOf("ab"), ["", "cd", 100])).heard(2, "b", 99);
    assert.equal(known.acks.of("a"), 0);
    assert.equal(known.mayGrow(100), true);
  });
});

describe("a view that the handoff barrier has checked", () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;

  /** Adopts and checks the given number of further views. Returns the chain and a weak reference to its first view. */
  function afterCheckedViews(views: number): { readonly chain: Chain; readonly first: WeakRef<AgreedView> } {
    const known = new AgentState("a", chainOf(viewOf("ab")));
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
      const { chain, first } = afterCheckedViews(views);
      // The target of a new WeakRef cannot be collected until the current job has ended.
      await setImmediate();
      collectGarbage();
      assert.deepEqual([chain.all().length, first.deref() !== undefined], [CHAIN_KEPT, isKept]);
    });
  }
});
