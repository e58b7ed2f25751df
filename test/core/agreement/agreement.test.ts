// These tests cover the agreement of one lineage as a whole: leases, lost members, votes and gossiped updates.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Agreement } from "../../../node/core/agreement/agreement.ts";
import type { Suspicion, Frame } from "../../../node/core/frame.ts";
import {
  ACTIVATION_WINDOWS,
  LEASE_RENEWAL_MS,
  LEASE_WINDOWS,
  SHORT_LEASE_WINDOWS,
  SILENT_MS,
  STABLE_MS,
  STALL_MS,
  startOf,
  DEGRADED_MS,
  windowOf,
} from "../../../node/core/limits.ts";
import { listed } from "../../../node/core/view/bitset.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import type { AgreedView } from "../../../node/core/view/view.ts";
import { agreementOf, LINEAGE, LocalSwarm, W, viewRequestsOf } from "./local-swarm.ts";
import { change, chainOf, commitOf, idsOf, letters, set, viewOf } from "./support.ts";

function present(view: AgreedView, ids: string, more: { window?: number; excluded?: string } = {}): Frame {
  const { window = W, excluded = "" } = more;
  return { heartbeats: [{ view: view.number, window, excluded: set(view, excluded), present: set(view, ids) }] };
}

describe("a member's lease", () => {
  const view = viewOf("abcd", { fromWindow: 0 });
  const nowMs = startOf(W) + 1;
  const rows: readonly [string, Frame, boolean][] = [
    ["is granted by a majority that includes the member itself", present(view, "b"), true],
    ["is not granted by its own heartbeat alone", {}, false],
    ["is not granted by members that exclude it", present(view, "bcd", { excluded: "a" }), false],
    ["is granted by members that exclude a different member", present(view, "bc", { excluded: "d" }), true],
    ["is granted by a majority in a past window", present(view, "bcd", { window: W - LEASE_WINDOWS }), true],
    [
      "is not granted by a majority older than the lease",
      present(view, "bcd", { window: W - LEASE_WINDOWS - 1 }),
      false,
    ],
    ["is granted by heartbeats from clocks that are one window ahead", present(view, "bcd", { window: W + 1 }), true],
    ["is not granted by heartbeats further in the future", present(view, "bcd", { window: W + 2 }), false],
    [
      "is not granted by heartbeats under an unknown view",
      { heartbeats: [{ ...present(view, "bcd").heartbeats![0]!, view: 2 }] },
      false,
    ],
  ];
  for (const [name, frame, expected] of rows) {
    it(name, () => {
      const a = agreementOf("a", view, nowMs);
      a.take(frame, nowMs);
      assert.equal(a.hasLease(nowMs), expected);
    });
  }

  it("is not granted by heartbeats under the previous view", () => {
    const a = agreementOf("a", view, nowMs);
    a.take({ commits: [commitOf(view, change(view, "d"))] }, nowMs);
    a.take(present(view, "bcd"), nowMs);
    assert.equal(a.hasLease(nowMs), false);
    a.take(present(a.view, "b"), nowMs);
    assert.equal(a.hasLease(nowMs), true);
  });

  it("never ends for the only member and does not exist for a non-member", () => {
    assert.equal(agreementOf("a", viewOf("a"), nowMs).leaseUntilMs(nowMs), Infinity);
    assert.equal(agreementOf("x", viewOf("a"), nowMs).leaseUntilMs(nowMs), -Infinity);
  });

  it("expires when no more heartbeats arrive", () => {
    const swarm = new LocalSwarm("abcd");
    assert.equal(swarm.of("a").hasLease(swarm.nowMs), true);
    for (const id of "bcd") swarm.silent.add(id);
    swarm.pass(12_000);
    assert.equal(swarm.of("a").hasLease(swarm.nowMs), false);
    swarm.silent.clear();
    swarm.pass(1000);
    assert.equal(swarm.of("a").hasLease(swarm.nowMs), true, "the lease is renewed when heartbeats resume");
  });
});

describe("losing members", () => {
  it("the survivors remove a lost member and take over after its lease ends, never exceeding the total load", () => {
    const swarm = new LocalSwarm("abcde");
    swarm.pass(2000);
    assert.equal(swarm.total(), 1);
    swarm.silent.add("e");
    let min = 1;
    for (let ms = 0; ms < 9000; ms += 50) {
      swarm.pass(50);
      // Member e receives nothing, but its clock keeps running, so its lease expires.
      swarm.of("e").turn(swarm.nowMs, swarm.nowMs);
      assert.ok(swarm.total() <= 1 + 1e-9, `${swarm.total()} after ${ms} ms`);
      min = Math.min(min, swarm.total());
    }
    assert.ok(Math.abs(min - 0.8) < 1e-6, String(min));
    assert.ok(Math.abs(swarm.total() - 1) < 1e-6, String(swarm.total()));
    assert.deepEqual(new Set(swarm.views()), new Set(["2:abcd"]));
    assert.equal(swarm.share("a"), 0.25);
  });

  it("after a majority is lost, no new view is agreed and no load is offered", () => {
    const swarm = new LocalSwarm("abcde");
    for (const id of "cde") swarm.silent.add(id);
    swarm.pass(12_000);
    assert.deepEqual(new Set(swarm.views()), new Set(["1:abcde"]));
    assert.deepEqual([swarm.share("a"), swarm.share("b")], [0, 0]);
  });

  it("after exactly half are lost, only the half with the first member continues", () => {
    for (const [gone, expected] of [
      ["cd", "2:ab"],
      ["ab", "1:abcd"],
    ] as const) {
      const swarm = new LocalSwarm("abcd");
      for (const id of gone) swarm.silent.add(id);
      swarm.pass(9000);
      assert.deepEqual(new Set(swarm.views()), new Set([expected]));
    }
  });

  it("many members are removed at once, even if some have lost most of their observers", () => {
    const swarm = new LocalSwarm(letters(12));
    const { view } = swarm.of("a");
    const lost = "dfhik";
    const observers = view.neighboursOf(view.positionOf("d")).map((position) => view.ids[position]!);
    assert.ok(observers.filter((id) => lost.includes(id)).length >= observers.length / 2);
    swarm.pass(3000);
    for (const id of lost) swarm.silent.add(id);
    swarm.pass(SILENT_MS + 2000);
    assert.deepEqual(
      [...new Set(swarm.views())].map((one) => one.split(":")[1]),
      ["abcegjl"],
    );
  });
});

describe("short-lease mode", () => {
  const view = viewOf("abc", { fromWindow: 0 });
  const signs: readonly [string, (a: Agreement, nowMs: number) => void, boolean][] = [
    ["a closed link to a member", (a, nowMs) => a.linkClosed("b", nowMs), true],
    ["a closed link to a non-member", (a, nowMs) => a.linkClosed("x", nowMs), false],
    [
      "a peer's suspicion that a link closed",
      (a, nowMs) => a.take({ suspicions: [suspicionOf("closed")] }, nowMs),
      true,
    ],
    [
      "a peer's suspicion that a member is silent",
      (a, nowMs) => a.take({ suspicions: [suspicionOf("silent")] }, nowMs),
      false,
    ],
    ["a neighbour's prolonged silence", (a, nowMs) => a.turn(nowMs + DEGRADED_MS, nowMs + DEGRADED_MS), true],
    ["a neighbour's brief silence", (a, nowMs) => a.turn(nowMs + DEGRADED_MS - 1, nowMs + DEGRADED_MS - 1), false],
    ["a stall of the agent itself", (a, nowMs) => a.turn(nowMs + 1, nowMs + 1 + STALL_MS), true],
  ];
  function suspicionOf(kind: Suspicion["kind"]): Suspicion {
    return { view: 1, target: view.positionOf("b"), observer: view.positionOf("c"), version: 1, kind };
  }
  for (const [name, sign, expected] of signs) {
    it(`${expected ? "is" : "is not"} started by ${name}, so ${expected ? "the lease is short" : "the lease is normal"}`, () => {
      const nowMs = startOf(W) + 1;
      const a = agreementOf("a", view, nowMs);
      a.take(present(view, "bc"), nowMs);
      sign(a, nowMs);
      const laterMs = startOf(W + SHORT_LEASE_WINDOWS + 1);
      for (const id of "bc") a.heard(id, laterMs, Infinity);
      assert.equal(a.leaseUntilMs(laterMs), expected ? -Infinity : laterMs + LEASE_RENEWAL_MS);
    });
  }
});

describe("joining and leaving", () => {
  it("a change is agreed quickly and takes effect for all members at once", () => {
    const swarm = new LocalSwarm("ab");
    swarm.pass(1000);
    swarm.request({ joining: "c", leaving: "b" });
    swarm.pass(STABLE_MS);
    assert.deepEqual(new Set(swarm.views()), new Set(["2:ac"]));
    const { view } = swarm.of("a");
    assert.ok(view.fromWindow <= windowOf(swarm.nowMs) + ACTIVATION_WINDOWS);
    assert.equal(view.memberOf("c")!.fromWindow, view.fromWindow);
    assert.equal(swarm.share("b"), 0.5, "a leaver offers its share until the view takes effect");
    swarm.pass(startOf(view.fromWindow) - swarm.nowMs, 25);
    assert.equal(swarm.of("b").followed(swarm.nowMs)?.stripeOf("b").width, 0);
  });

  it("a request is voted on as soon as it is stable, without waiting for the next window", () => {
    const a = agreementOf("a", viewOf("a"), startOf(W) + 1, { joining: "b", leaving: "" });
    assert.equal(a.nextMs(), startOf(W) + 1 + STABLE_MS);
    a.turn(a.nextMs(), a.nextMs());
    assert.equal(a.view.number, 2);
  });

  it("a further change waits until the previous one has taken effect", () => {
    const swarm = new LocalSwarm("ab");
    swarm.request({ joining: "c" });
    swarm.pass(STABLE_MS);
    swarm.request({ joining: "cd" });
    assert.equal(swarm.of("a").view.number, 2);
    swarm.pass(1000);
    assert.ok(windowOf(swarm.nowMs) < swarm.of("a").view.fromWindow);
    assert.equal(swarm.of("a").view.number, 2);
  });
});

describe("adopting a view", () => {
  const view = viewOf("abc", { fromWindow: 0 });
  const commit = commitOf(view, change(view, "c", "", { fromWindow: W + 2 }));
  const nowMs = startOf(W) + 1;

  it("the commit is forwarded and acknowledged at once", () => {
    const a = agreementOf("a", view, nowMs);
    a.takeUpdates();
    a.take({ commits: [commit] }, nowMs);
    const sent = a.takeUpdates();
    assert.deepEqual(sent.commits, [commit]);
    assert.deepEqual(
      sent.heartbeats!.map((heartbeat) => [heartbeat.view, heartbeat.window, listed(heartbeat.present)]),
      [[2, W, [0]]],
    );
    assert.deepEqual(
      a.takeAdopted().map((one) => [one.view.number, one.before.number]),
      [[2, 1]],
    );
    assert.deepEqual(a.takeAdopted(), []);
  });

  it("views are adopted in order, each exactly once", () => {
    const next = view.after(commit.change);
    const second = commitOf(next, change(next, "", "d", { fromWindow: W + 6 }));
    const a = agreementOf("a", view, nowMs);
    a.take({ commits: [second] }, nowMs);
    assert.equal(a.view.number, 1);
    a.take({ commits: [commit, second, commit] }, nowMs);
    assert.equal(a.view.number, 3);
    assert.deepEqual(
      a.takeAdopted().map((one) => one.view.number),
      [2, 3],
    );
  });

  it("a removed member keeps its share until the view takes effect and has none afterwards", () => {
    const c = agreementOf("c", view, nowMs);
    c.take(present(view, "ab"), nowMs);
    c.turn(nowMs, startOf(W + 1));
    assert.equal(c.followed(startOf(W + 1))?.number, 1);
    c.take({ commits: [commit] }, startOf(W + 1));
    c.turn(startOf(W + 1), startOf(W + 1));
    assert.equal(c.isMember(), false);
    assert.equal(c.hasLease(startOf(W + 1)), true);
    const widths = c.segments().map(({ fromMs, stripe }) => [fromMs, stripe.width > 0]);
    assert.deepEqual(widths.slice(-2), [
      [nowMs, true],
      [startOf(W + 2), false],
    ]);
    c.turn(startOf(W + 2), startOf(W + 2));
    assert.equal(c.followed(startOf(W + 2))?.stripeOf("c").width, 0);
  });

  it("late ballots for an adopted view are ignored and not forwarded", () => {
    const a = agreementOf("a", view, nowMs);
    a.take({ commits: [commit] }, nowMs);
    a.takeUpdates();
    const all = set(view, "ab");
    a.take({ ballots: [{ view: 1, ballot: W, change: change(view, "", "x"), votes: all, locks: all }] }, nowMs);
    a.turn(nowMs, nowMs);
    assert.deepEqual([a.view.number, a.hasUpdates()], [2, false]);
  });
});

describe("a suspicion", () => {
  it("is withdrawn when the suspect is heard again", () => {
    const swarm = new LocalSwarm("abcd");
    swarm.silent.add("d");
    swarm.pass(SILENT_MS + 50);
    assert.equal(swarm.of("a").isExcluded("d"), true);
    swarm.silent.clear();
    swarm.exchange();
    assert.equal(swarm.of("a").isExcluded("d"), false);
  });

  it("is also withdrawn by members that no longer observe the suspect", () => {
    const swarm = new LocalSwarm("abcd");
    swarm.silent.add("d");
    swarm.pass(SILENT_MS + 50);
    assert.equal(swarm.of("a").isExcluded("d"), true);
    // A view agreed just before adds so many members that few of d's former observers still observe it.
    const view = swarm.of("a").view;
    const commits = [commitOf(view, change(view, "", letters(26).slice(4), { fromWindow: W + 10 }))];
    for (const one of swarm.all.values()) one.take({ commits }, swarm.nowMs);
    const next = swarm.of("a").view;
    assert.ok(["a", "b", "c"].some((id) => !next.neighboursOf(next.positionOf("d")).includes(next.positionOf(id))));
    swarm.silent.clear();
    swarm.exchange();
    assert.deepEqual(
      [...swarm.all].filter(([, one]) => one.isExcluded("d")).map(([id]) => id),
      [],
    );
  });

  it("still counts after its observer has rebuilt its state in the same lineage", () => {
    const swarm = new LocalSwarm("abc");
    for (let i = 0; i < 3; i++) {
      swarm.silent.add("c");
      swarm.pass(SILENT_MS + 50);
      swarm.silent.clear();
      swarm.pass(50);
    }
    assert.equal(swarm.of("b").view.number, 1);
    // Agent a fell too far behind and rebuilt its state, so it has the same lineage and view but no history.
    swarm.all.set(
      "a",
      new Agreement("a", LINEAGE, Chain.of(swarm.of("b").state().chain!)!, viewRequestsOf(swarm.requests), swarm.nowMs),
    );
    swarm.pass(100);
    swarm.silent.add("c");
    swarm.pass(SILENT_MS + 50);
    assert.equal(swarm.of("b").isExcluded("c"), true);
  });

  it("is not raised by an agent that was stalled itself", () => {
    const a = agreementOf("a", viewOf("abc", { fromWindow: 0 }), startOf(W) + 1);
    const laterMs = startOf(W + 10);
    a.takeUpdates();
    a.turn(startOf(W) + 50, laterMs);
    assert.equal(a.takeUpdates().suspicions, undefined);
    a.turn(laterMs, laterMs + SILENT_MS - 1);
    assert.equal(a.takeUpdates().suspicions, undefined);
  });
});

describe("the complete state", () => {
  it("includes old adoptions, so that a newcomer need not wait for those members' leases to end", () => {
    const chain = chainOf(viewOf("abcd", { fromWindow: W - 50 }), ["", "x", W + 1]);
    const all = { view: 2, members: set(chain.current, "abcd"), byWindow: W };
    for (const [adoptions, expected] of [
      [[all], 2],
      [[{ ...all, view: 1 }], 1],
      [[], 1],
    ] as const) {
      const x = new Agreement(
        "x",
        LINEAGE,
        Chain.of(chain.data())!,
        viewRequestsOf({ joining: "", leaving: "" }),
        startOf(W),
      );
      x.take({ adoptions }, startOf(W));
      x.turn(startOf(W), startOf(W));
      assert.equal(x.followed(startOf(W + 1))?.number, expected);
    }
  });

  it("proves an adoption only from its `byWindow` on", () => {
    const chain = chainOf(viewOf("abcde", { fromWindow: W - 50 }), ["e", "", W]);
    const a = new Agreement(
      "a",
      LINEAGE,
      Chain.of(chain.data())!,
      viewRequestsOf({ joining: "", leaving: "" }),
      startOf(W),
    );
    a.take({ adoptions: [{ view: 2, members: set(chain.current, "bcd"), byWindow: W }] }, startOf(W));
    const grows: number[] = [];
    for (let window = W; window < W + 20; window++) {
      a.turn(startOf(window), startOf(window));
      grows.push(a.followed(startOf(window))?.number ?? 0);
    }
    assert.equal(grows.indexOf(2), LEASE_WINDOWS + 1, "e may have seen a majority until the current window");
  });

  it("gives a new agent everything that the sender knows", () => {
    const swarm = new LocalSwarm("abcd");
    swarm.silent.add("d");
    swarm.pass(SILENT_MS + 50);
    const state = structuredClone(swarm.of("a").state());
    const newcomer = new Agreement("x", LINEAGE, Chain.of(state.chain!)!, viewRequestsOf(swarm.requests), swarm.nowMs);
    newcomer.take(state, swarm.nowMs);
    newcomer.turn(swarm.nowMs, swarm.nowMs);
    assert.equal(newcomer.view.ids.join(""), swarm.of("a").view.ids.join(""));
    assert.equal(newcomer.isExcluded("d"), true);
    assert.deepEqual(
      { ...newcomer.state(), chain: 0 },
      { ...state, chain: 0, suspicions: newcomer.state().suspicions },
    );
    assert.equal(idsOf(newcomer.view, listed(state.heartbeats![0]!.present)).includes("a"), true);
  });
});
