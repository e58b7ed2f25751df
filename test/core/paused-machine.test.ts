// Tests an agent whose clock was paused, as during the migration of a virtual machine. It recovers swarm time from its
// neighbours' frames.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Effect } from "../../node/core/events.ts";
import type { Frame, PeerStatus } from "../../node/core/frame.ts";
import { CATCH_UP_MS, SILENT_MS } from "../../node/core/limits.ts";
import { GossipFixture } from "./gossip/single-agent.ts";
import { plan } from "./support.ts";
import { Swarm } from "./swarm.ts";

const PAUSE_MS = 3000;

describe("a frame with a timestamp in the future", () => {
  const rows: readonly [string, string, (peerStatus: PeerStatus) => Frame, number][] = [
    [
      "reveals the length of a clock pause if it comes from a neighbour",
      "b",
      (peerStatus) => ({ peerStatus }),
      PAUSE_MS,
    ],
    [
      "is ignored if it comes from another swarm",
      "b",
      (peerStatus) => ({ peerStatus: { ...peerStatus, lineage: "other" } }),
      0,
    ],
    ["is ignored if it has no peer status", "b", () => ({}), 0],
    ["is ignored if its sender has no link", "c", (peerStatus) => ({ peerStatus }), 0],
    ["is ignored if its sender is not a neighbour", "x", (peerStatus) => ({ peerStatus }), 0],
  ];
  for (const [name, from, frame, expected] of rows) {
    it(name, () => {
      const a = new GossipFixture("bc").link("b", "x");
      const peerStatus = a.peerStatus({ sentAtMs: a.nowMs + PAUSE_MS });
      assert.equal(a.gossip.catchUp(from, frame(peerStatus), a.nowMs), expected);
      assert.deepEqual(a.out.take(), expected === 0 ? [] : [{ kind: "clock", offsetMs: expected }]);
    });
  }
});

describe("an agent whose clock was paused", () => {
  /**
   * Returns the effects of `b`, one of three agents with a run, after it hears its peers again. Each effect has its
   * local time since that moment.
   */
  function resumed(pauseMs: number): { readonly atMs: number; readonly effect: Effect }[] {
    const swarm = Swarm.of("abc");
    swarm.input("a", {
      kind: "publish",
      token: 1,
      plan: plan(10, 600),
      document: "{}",
      planHash: "hash",
      keyHash: null,
    });
    swarm.pass(3000);
    const done: { atMs: number; effect: Effect }[] = [];
    const { machine } = swarm.of("b");
    const { nowMs } = swarm;
    for (const from of "ac") {
      const { peerStatus } = swarm.of(from).sent("b").at(-1)!;
      const frame = { peerStatus: { ...peerStatus!, sentAtMs: nowMs + pauseMs } };
      for (const effect of machine.handle({ kind: "frame", from, frame }, nowMs)) done.push({ atMs: 0, effect });
    }
    for (let atMs = 10; atMs <= CATCH_UP_MS; atMs += 10) {
      for (const effect of machine.handle({ kind: "wake" }, nowMs + atMs)) done.push({ atMs, effect });
    }
    return done;
  }

  const rows: readonly [string, number, readonly [number, boolean][]][] = [
    [
      "for less than its lease generates no load until it has read all queued frames",
      700,
      [
        [0, false],
        [CATCH_UP_MS, true],
      ],
    ],
    ["for longer than its lease generates no load until it sees a majority", PAUSE_MS, [[0, false]]],
  ];
  for (const [name, pauseMs, expected] of rows) {
    it(name, () => {
      const leases = resumed(pauseMs).flatMap(({ atMs, effect }) =>
        effect.kind === "lease" ? [[atMs, effect.untilMs > 0]] : [],
      );
      assert.deepEqual(leases, expected);
    });
  }

  it("suspects no member for the silence during the pause", () => {
    const frames = resumed(PAUSE_MS).flatMap(({ effect }) => (effect.kind === "send" ? [effect.frame] : []));
    assert.ok(frames.length > 0 && PAUSE_MS > SILENT_MS);
    assert.deepEqual(
      frames.flatMap((frame) => frame.suspicions ?? []),
      [],
    );
  });
});
