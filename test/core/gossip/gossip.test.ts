// Tests gossip over links: one frame for all peers, the full state on request, and the closing of unneeded links.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Frame, PeerStatus } from "../../../node/core/frame.ts";
import {
  IDLE_AFTER_WINDOWS,
  ECHO_EVERY_MS,
  FIRST_ECHO_EVERY_MS,
  FLUSH_LATE_FACTOR,
  FLUSH_MS,
  FLUSH_SOON_MS,
  PULL_APART_EVERY_MS,
  PULL_EVERY_MS,
  QUIET_FLUSH_MS,
  SPARE_LINK_MS,
  WINDOW_MS,
  windowOf,
  ZOMBIE_LINK_MS,
} from "../../../node/core/limits.ts";
import { change, commitOf, letters } from "../agreement/support.ts";
import { member, NOW } from "../support.ts";
import { frames, GossipFixture, pulls } from "./single-agent.ts";

describe("a new link", () => {
  it("starts with the peer status and nothing else", () => {
    const a = new GossipFixture();
    a.gossip.linkUp("b", NOW);
    assert.deepEqual(a.sent(), [{ peerStatus: a.peerStatus() }]);
  });

  it("carries the lineage, its age, the activity, view, digest and time", () => {
    const a = new GossipFixture("b");
    a.activity = 2;
    a.time.adopt(NOW + 5000, NOW);
    const { id, bornMs } = a.membership.agreement.lineage;
    const digest = a.membership.members.digest;
    const idleFrom = windowOf(NOW) + IDLE_AFTER_WINDOWS;
    assert.deepEqual(a.peerStatus(), {
      lineage: id,
      bornMs,
      rank: 2,
      view: 2,
      digest,
      runs: 0,
      sentAtMs: NOW + 5000,
      idleFrom,
    });
    a.runsDigest = -1;
    assert.equal(a.peerStatus().digest, ~digest >>> 0, "the digest is an unsigned 32-bit number");
  });
});

describe("a frame", () => {
  it("applies to an agent only if it comes from the same lineage", () => {
    const a = new GossipFixture().link("b");
    const heard = [{ peerStatus: a.peerStatus() }, { peerStatus: a.peerStatus({ lineage: "other" }) }, {}];
    assert.deepEqual(
      heard.map((frame) => a.hear("b", frame)),
      [true, false, false],
    );
  });

  it("that requests the full state gets it, from any lineage, at a limited rate", () => {
    const a = new GossipFixture().link("b");
    a.hear("b", { pull: true, peerStatus: a.peerStatus({ lineage: "other" }) });
    a.hear("b", { pull: true });
    assert.deepEqual(a.stateSentTo, ["b"]);
    a.nowMs += PULL_EVERY_MS;
    a.hear("b", { pull: true });
    assert.deepEqual(a.stateSentTo, ["b", "b"]);
  });

  it("has its timestamp echoed at once the first time and periodically afterwards", () => {
    const a = new GossipFixture().link("b");
    a.turn();
    a.hear("b", { peerStatus: a.peerStatus({ sentAtMs: NOW - 7 }) });
    assert.deepEqual(
      a.sent("b").map((frame) => frame.echo),
      [{ sentAtMs: NOW - 7, heldMs: 0 }],
    );
    a.hear("b", { peerStatus: a.peerStatus() });
    assert.deepEqual(a.sent("b"), []);
    const echoes: number[] = [];
    for (let ms = 0; ms < 2 * ECHO_EVERY_MS; ms += 50) {
      if (frames(a.turn(50), "b").some((frame) => frame.echo !== undefined)) echoes.push(ms);
    }
    assert.ok(echoes.length >= 4 && echoes.length <= 6, String(echoes));
    assert.ok(echoes[0]! >= FIRST_ECHO_EVERY_MS - 50 && echoes.at(-1)! - echoes.at(-2)! >= ECHO_EVERY_MS);
  });

  it("gives the time only if its sender has a share, and the round trip if its sender is a member", () => {
    const rows = [
      ["b", true, 8],
      ["c", false, 8],
      ["x", false, 0],
    ] as const;
    for (const [peer, isSynchronised, roundTripMs] of rows) {
      const a = new GossipFixture("b").link(peer);
      const { agreement } = a.membership;
      const fromWindow = windowOf(a.nowMs) + 1;
      agreement.take({ commits: [commitOf(agreement.view, change(agreement.view, "", "c", { fromWindow }))] }, a.nowMs);
      const { sentAtMs } = a.peerStatus();
      a.nowMs += 10;
      a.hear(peer, { peerStatus: a.peerStatus(), echo: { sentAtMs, heldMs: 2 } });
      assert.deepEqual([a.time.isSynchronised(a.nowMs), a.time.roundTripMs()], [isSynchronised, roundTripMs]);
    }
  });
});

describe("the full state", () => {
  const rows: readonly [string, Partial<PeerStatus>, number][] = [
    ["is pulled from a peer with a newer view", { view: 3 }, 1],
    ["is not pulled from a peer with an older view", { view: 1, digest: 1 }, 0],
    ["is not pulled from a peer with the same digest", {}, 0],
    ["is pulled from a peer whose lineage should be followed", { lineage: "other", bornMs: 0 }, 1],
    ["is not pulled from a peer whose lineage should not be followed", { lineage: "other", bornMs: NOW + 1 }, 0],
  ];
  for (const [name, part, expected] of rows) {
    it(name, () => {
      const a = new GossipFixture("b").link("b");
      a.hear("b", { peerStatus: a.peerStatus(part) });
      assert.equal(pulls(a.sent("b")), expected);
    });
  }

  it("is pulled from another busy swarm at first contact and again when its digest changes", () => {
    const a = new GossipFixture("b").link("b");
    a.activity = 2;
    const heard = (digest: number, lineage = "other") => {
      a.hear("b", { peerStatus: a.peerStatus({ lineage, bornMs: 0, rank: 2, digest }) });
      const effects = a.out.take();
      const met = effects.filter((one) => one.kind === "emit" && one.event.type === "apart").length;
      return [effects.filter((one) => one.kind === "send" && one.frame.pull === true).length, met];
    };
    assert.deepEqual(
      [heard(1), heard(1), heard(2), heard(3, "third")],
      [
        [1, 1],
        [0, 0],
        [0, 0],
        [0, 0],
      ],
    );
    a.nowMs += PULL_APART_EVERY_MS;
    assert.deepEqual(
      [heard(1), heard(2), heard(3, "third")],
      [
        [0, 0],
        [1, 0],
        [0, 0],
      ],
    );
    a.nowMs += PULL_APART_EVERY_MS;
    assert.deepEqual(heard(3, "third"), [1, 1]);
    a.nowMs += PULL_APART_EVERY_MS;
    assert.deepEqual(
      [heard(2), heard(3, "third")],
      [
        [0, 0],
        [0, 0],
      ],
      "the digest of each swarm is remembered",
    );
    a.activity = 0;
    a.nowMs += PULL_APART_EVERY_MS;
    assert.deepEqual(heard(4), [1, 0], "followed");
  });

  it("is pulled from a peer whose digest keeps differing", () => {
    const a = new GossipFixture("b").link("b");
    const other = { digest: a.peerStatus().digest ^ 1 };
    const pulledAtMs: number[] = [];
    for (let ms = 0; ms <= 3 * PULL_EVERY_MS; ms += 100) {
      a.hear("b", { peerStatus: a.peerStatus(other) });
      if (pulls(a.sent("b")) > 0) pulledAtMs.push(ms);
      a.nowMs += 100;
    }
    assert.deepEqual(
      pulledAtMs,
      [1, 2, 3].map((times) => times * PULL_EVERY_MS),
    );
  });

  it("is pulled from one differing peer at a time, and not while member updates are spreading", () => {
    const a = new GossipFixture("bcd").link("b", "c", "d");
    const pulledAtMs: number[] = [];
    for (let ms = 0; ms <= 4 * PULL_EVERY_MS; ms += 100) {
      // Member records keep changing during the first second.
      if (ms <= PULL_EVERY_MS) a.membership.take([member("x", { incarnation: ms + 1 })], a.nowMs);
      a.turn(ms === 0 ? 0 : 100);
      for (const from of "bcd") a.hear(from, { peerStatus: a.peerStatus({ digest: a.peerStatus().digest ^ 1 }) });
      pulledAtMs.push(...Array<number>(pulls(a.sent())).fill(ms));
    }
    assert.ok(pulledAtMs[0]! >= 2 * PULL_EVERY_MS, String(pulledAtMs));
    assert.ok(
      pulledAtMs.length >= 2 && pulledAtMs.every((ms, i) => i === 0 || ms >= pulledAtMs[i - 1]! + PULL_EVERY_MS),
      String(pulledAtMs),
    );
  });

  it("is not pulled from a peer whose digest differs only briefly", () => {
    const a = new GossipFixture("b").link("b");
    for (let ms = 0; ms <= 3 * PULL_EVERY_MS; ms += 100) {
      const { digest } = a.peerStatus();
      a.hear("b", { peerStatus: a.peerStatus({ digest: ms % 900 === 0 ? digest : digest ^ 1 }) });
      a.nowMs += 100;
    }
    assert.equal(pulls(a.sent("b")), 0);
  });

  it("is pulled at a rate that is limited separately for each peer", () => {
    const a = new GossipFixture("bc").link("b", "c");
    for (const from of ["b", "b", "c"]) a.hear(from, { peerStatus: a.peerStatus({ view: 3 }) });
    assert.deepEqual([pulls(frames(a.out.take()))], [2]);
    a.nowMs += PULL_EVERY_MS;
    a.hear("b", { peerStatus: a.peerStatus({ view: 3 }) });
    assert.equal(pulls(a.sent("b")), 1);
  });
});

describe("an update", () => {
  /** Advances the agent until it sends a frame, and returns how long that took. */
  function waits(a: GossipFixture, maxMs = 2 * WINDOW_MS): number {
    for (let ms = 0; ms <= maxMs; ms++) if (frames(a.turn(ms === 0 ? 0 : 1)).length > 0) return ms;
    return Number.POSITIVE_INFINITY;
  }

  it("goes to all peers in the same frame object, so that it is encoded once", () => {
    const a = new GossipFixture("bc").link("b", "c");
    a.turn(WINDOW_MS);
    a.membership.take([member("d")], a.nowMs);
    a.turn(FLUSH_MS);
    const effects = a.turn(FLUSH_MS);
    const [one, other] = ["b", "c"].map((peer) => frames(effects, peer)[0]);
    assert.equal(one, other);
    assert.deepEqual(one!.members, [member("d", { fromMs: Infinity })]);
    assert.deepEqual(a.membership.takeUpdates(), []);
  });

  it("waits only briefly after a quiet period", () => {
    const a = new GossipFixture("b").link("b");
    a.turn(WINDOW_MS);
    a.turn(WINDOW_MS - FLUSH_MS);
    a.membership.take([member("d")], a.nowMs);
    assert.equal(waits(a), FLUSH_SOON_MS);
  });

  it("is batched for a while after the previous frame", () => {
    const a = new GossipFixture("b").link("b");
    a.turn(WINDOW_MS);
    a.membership.take([member("d")], a.nowMs);
    assert.equal(waits(a), FLUSH_MS);
  });

  it("is batched for longer if it holds only routine heartbeats", () => {
    const a = new GossipFixture("b").link("b");
    a.turn(WINDOW_MS);
    const { agreement } = a.membership;
    agreement.turn(a.nowMs, a.nowMs);
    assert.deepEqual([agreement.hasUpdates(), agreement.hasUrgentUpdates(a.nowMs)], [true, false]);
    assert.equal(waits(a), QUIET_FLUSH_MS);
  });

  for (const [lateMs, expected] of [
    [-1, FLUSH_MS],
    [10, FLUSH_MS + 10 * FLUSH_LATE_FACTOR],
    [5000, QUIET_FLUSH_MS],
  ] as const) {
    it(`is batched for ${expected} ms after two turns that were ${lateMs} ms late, then as usual again`, () => {
      const a = new GossipFixture("b").link("b");
      a.gossip.turn(a.nowMs, lateMs);
      a.nowMs += WINDOW_MS;
      a.gossip.turn(a.nowMs, lateMs);
      a.out.take();
      a.membership.take([member("d")], a.nowMs);
      assert.equal(waits(a), expected);
      a.membership.take([member("e")], a.nowMs);
      assert.equal(waits(a), FLUSH_MS);
    });
  }

  it("that is urgent does not wait for routine ones", () => {
    const a = new GossipFixture("b").link("b");
    a.turn(WINDOW_MS);
    a.membership.agreement.turn(a.nowMs, a.nowMs);
    a.turn();
    a.membership.take([member("d")], a.nowMs);
    assert.equal(waits(a), FLUSH_MS);
  });

  it("that may follow from received messages is checked for soon, then at the batching interval", () => {
    const a = new GossipFixture("b").link("b");
    a.turn(WINDOW_MS);
    a.turn(2 * FLUSH_MS);
    const { agreement } = a.membership;
    const nextCheckMs = (): number => {
      agreement.requestsChanged();
      for (let ms = 0; ; ms++) {
        assert.deepEqual(a.turn(ms === 0 ? 0 : 1), [], "there is nothing to send");
        if (!a.gossip.isDue(a.nowMs + 1)) continue;
        a.nowMs++;
        agreement.turn(a.nowMs, a.nowMs);
        a.turn();
        return ms + 1;
      }
    };
    agreement.turn(a.nowMs, a.nowMs);
    agreement.takeUpdates();
    assert.deepEqual([nextCheckMs(), nextCheckMs()], [FLUSH_SOON_MS, FLUSH_MS]);
  });

  it("is not needed for a frame to be sent in every window", () => {
    const a = new GossipFixture("b").link("b");
    a.turn();
    assert.equal(a.gossip.nextMs(), NOW + WINDOW_MS);
    assert.equal(waits(a), WINDOW_MS);
  });

  it("is not scheduled by an agent without links", () => {
    const a = new GossipFixture("b");
    a.turn();
    assert.equal(a.gossip.nextMs(), Infinity);
  });

  it("is sent on time after a switch to a swarm time that is an hour earlier", () => {
    const a = new GossipFixture("b").link("b");
    a.turn();
    a.time.adopt(NOW - 3_600_000, NOW);
    a.membership.take([member("d")], a.nowMs);
    assert.equal(waits(a), FLUSH_MS);
  });
});

describe("a link", () => {
  const ids = letters(26).slice(1);
  /** Returns an agent linked to `x`, which is a member but not its neighbour. */
  function spare(): { a: GossipFixture; x: string } {
    const a = new GossipFixture(ids);
    const x = [...ids].find((id) => !a.membership.neighbours.includes(id))!;
    return { a: a.link(x), x };
  }
  /** Returns when the link is closed if the peer sends the given frame every 100 ms, or Infinity if it stays open. */
  function closes(a: GossipFixture, peer: string, frameOf: () => Frame, forMs = 30_000): number {
    for (let ms = 0; ms < forMs; ms += 100) {
      a.hear(peer, frameOf());
      if (a.turn(100).some((effect) => effect.kind === "unlink" && effect.peer === peer)) return ms + 100;
    }
    return Number.POSITIVE_INFINITY;
  }

  it("that is not needed is closed deliberately after a while", () => {
    const { a, x } = spare();
    const closedMs = closes(a, x, () => ({ peerStatus: a.peerStatus() }));
    assert.ok(closedMs >= SPARE_LINK_MS && closedMs <= SPARE_LINK_MS + 2 * WINDOW_MS, String(closedMs));
    assert.equal(a.gossip.linkDown(x), "deliberate");
  });

  it("carries a goodbye before it is closed", () => {
    const { a, x } = spare();
    a.hear(x, { peerStatus: a.peerStatus() });
    const effects = a.turn(SPARE_LINK_MS + WINDOW_MS);
    const kinds = effects.map((one) => (one.kind === "send" && one.frame.goodbye === true ? "goodbye" : one.kind));
    assert.deepEqual(kinds.slice(-2), ["goodbye", "unlink"]);
  });

  it("that is not needed carries no updates", () => {
    const { a, x } = spare();
    a.hear(x, { peerStatus: a.peerStatus() });
    a.out.take();
    a.membership.take([member("zz")], a.nowMs);
    assert.deepEqual(
      frames(a.turn(WINDOW_MS), x).filter((frame) => frame.echo === undefined),
      [],
    );
  });

  const stays: readonly [string, (a: GossipFixture) => Frame][] = [
    ["that carries queries for results", (a) => ({ peerStatus: a.peerStatus(), query: { id: 1, run: "r", have: [] } })],
    ["to a peer with another view", (a) => ({ peerStatus: a.peerStatus({ view: 1 }) })],
    ["to a peer in another lineage", (a) => ({ peerStatus: a.peerStatus({ lineage: "other" }) })],
  ];
  for (const [name, frameOf] of stays) {
    it(`${name} stays open`, () => {
      const { a, x } = spare();
      assert.equal(
        closes(a, x, () => frameOf(a)),
        Infinity,
      );
    });
  }

  it("to a neighbour stays open while frames arrive, even after a goodbye, and is closed when they stop", () => {
    const a = new GossipFixture("b").link("b");
    assert.equal(
      closes(a, "b", () => ({ peerStatus: a.peerStatus(), goodbye: true })),
      Infinity,
    );
    const effects = Array.from({ length: 70 }, () => a.turn(100).some((one) => one.kind === "unlink"));
    const closedMs = 100 * (effects.indexOf(true) + 1);
    assert.ok(closedMs >= ZOMBIE_LINK_MS && closedMs <= ZOMBIE_LINK_MS + 2 * WINDOW_MS, String(closedMs));
    assert.equal(effects.filter(Boolean).length, 1, "once");
  });

  it("that failed is distinguished from one that was closed deliberately", () => {
    const a = new GossipFixture("bc").link("b", "c");
    a.hear("c", { goodbye: true });
    assert.deepEqual(
      [a.gossip.linkDown("b"), a.gossip.linkDown("c"), a.gossip.linkDown("x")],
      ["unexpected", "deliberate", "unexpected"],
    );
    assert.equal(a.gossip.peer("b"), undefined);
  });
});
