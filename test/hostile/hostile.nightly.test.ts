// Tests real agents with a running load against floods and malformed data from peers that have the swarm key.
//
// node/mesh/peer-limits.ts lists what a holder of the key can still do.
// Kind: real-time, because it holds the agents' timers to a bound.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { MemoryCgroup } from "../support/memory-cgroup.ts";
import { Arena, type Attack, FRAMES } from "./attack.ts";
import { flooding, gossip, hoarding, identities, malformed, oversized, replayed } from "./floods.ts";

let arena: Arena;

const ATTACKS: readonly [string, Attack, number][] = [
  ["replays of its own frames", replayed, 0.3 * FRAMES],
  ["a flood of queries and updates", flooding, 0.2 * FRAMES],
  ["frames of the maximum size and larger", oversized, Math.max(1, FRAMES / 5000)],
  ["frames of the maximum size that are never completed", hoarding, Math.max(10, Math.min(30, FRAMES / 30_000))],
  ["a flood of malformed and redundant gossip", gossip, Math.max(2000, 0.1 * FRAMES)],
  ["more peers than may be linked at once", identities, Math.min(300, FRAMES / 1000)],
];

describe("a swarm with a running load withstands", { skip: MemoryCgroup.skip() }, () => {
  before(async () => {
    arena = await Arena.open({ isTimed: true });
  });
  after(() => arena?.[Symbol.asyncDispose]());

  it("malformed frames, and blocks their senders", async () => {
    const metrics = await arena.endures("malformed", () => malformed(arena, 0.4 * FRAMES));
    assert.ok(metrics.every(({ framesRefused, peersRefused }) => framesRefused > 10 && peersRefused > 0));
  });

  for (const [name, attack, frames] of ATTACKS) {
    it(name, () => arena.endures(attack.name, () => attack(arena, frames)).then(() => {}));
  }

  it("all of these without keeping their memory", () => arena.fallsBack());
});
