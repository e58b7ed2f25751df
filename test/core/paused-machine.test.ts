// A machine that stood still with its clock, as virtual ones do while they are moved: back in the swarm's time by what it hears.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Effect } from "../../node/core/events.ts";
import type { Frame, PeerStatus } from "../../node/core/frame.ts";
import { CATCH_UP_MS, SILENT_MS } from "../../node/core/limits.ts";
import { One } from "./gossip/single-agent.ts";
import { plan } from "./support.ts";
import { Swarm } from "./swarm.ts";

const STILL_MS = 3000;

describe("a frame that was sent later than it comes", () => {
  const rows: readonly [string, string, (peerStatus: PeerStatus) => Frame, number][] = [
    ["by a neighbour tells for how long the own clock stood still", "b", (peerStatus) => ({ peerStatus }), STILL_MS],
    [
      "by an agent of another swarm tells nothing",
      "b",
      (peerStatus) => ({ peerStatus: { ...peerStatus, lineage: "other" } }),
      0,
    ],
    ["without saying so tells nothing", "b", () => ({}), 0],
    ["by somebody without a link tells nothing", "c", (peerStatus) => ({ peerStatus }), 0],
    ["by an agent that is no neighbour tells nothing", "x", (peerStatus) => ({ peerStatus }), 0],
  ];
  for (const [name, from, frame, expected] of rows) {
    it(name, () => {
      const a = new One("bc").link("b", "x");
      const peerStatus = a.peerStatus({ sentAtMs: a.nowMs + STILL_MS });
      assert.equal(a.gossip.catchUp(from, frame(peerStatus), a.nowMs), expected);
      assert.deepEqual(a.out.take(), expected === 0 ? [] : [{ kind: "clock", offsetMs: expected }]);
    });
  }
});

describe("an agent whose clock stood still", () => {
  /** What `b` of three that carry a run does once it hears the others again, and how much later by its own clock. */
  function resumed(stillMs: number): { readonly atMs: number; readonly effect: Effect }[] {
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
      const frame = { peerStatus: { ...peerStatus!, sentAtMs: nowMs + stillMs } };
      for (const effect of machine.handle({ kind: "frame", from, frame }, nowMs)) done.push({ atMs: 0, effect });
    }
    for (let atMs = 10; atMs <= CATCH_UP_MS; atMs += 10) {
      for (const effect of machine.handle({ kind: "wake" }, nowMs + atMs)) done.push({ atMs, effect });
    }
    return done;
  }

  const rows: readonly [string, number, readonly [number, boolean][]][] = [
    [
      "for less than its lease offers nothing until all that has waited is read",
      700,
      [
        [0, false],
        [CATCH_UP_MS, true],
      ],
    ],
    ["for longer offers nothing before it has heard of a majority", STILL_MS, [[0, false]]],
  ];
  for (const [name, stillMs, expected] of rows) {
    it(name, () => {
      const told = resumed(stillMs).flatMap(({ atMs, effect }) =>
        effect.kind === "lease" ? [[atMs, effect.untilMs > 0]] : [],
      );
      assert.deepEqual(told, expected);
    });
  }

  it("blames nobody for what it did not hear meanwhile", () => {
    const frames = resumed(STILL_MS).flatMap(({ effect }) => (effect.kind === "send" ? [effect.frame] : []));
    assert.ok(frames.length > 0 && STILL_MS > SILENT_MS);
    assert.deepEqual(
      frames.flatMap((frame) => frame.suspicions ?? []),
      [],
    );
  });
});
