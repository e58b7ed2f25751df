// Runs short forms of the nightly attacks concurrently against real agents with a running load. Timing
// is not asserted, because it depends mostly on the test machine.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { MemoryCgroup } from "../support/memory-cgroup.ts";
import { Arena, type Attack } from "./attack.ts";
import { flooding, gossip, malformed, oversized, replayed } from "./floods.ts";
import { fakes, fates, floodOfRuns, lineages, records, reports, runs, times, views } from "./lies.ts";

const ATTACKS: readonly (readonly [Attack, number])[] = [
  [malformed, 3000],
  [replayed, 3000],
  [flooding, 2000],
  [oversized, 18],
  [gossip, 400],
  [records, 0],
  [times, 0],
  [views, 0],
  [lineages, 0],
  [fates, 0],
  [reports, 100],
  [runs, 0],
  [floodOfRuns, 20],
  [fakes, 300],
];

let arena: Arena;

describe("a swarm with a running load", { skip: MemoryCgroup.skip() }, () => {
  before(async () => {
    arena = await Arena.open({ isTimed: false });
  });
  after(() => arena?.[Symbol.asyncDispose]());

  it("is unaffected by concurrent attacks", async () => {
    const metrics = await arena.endures("all at once", async () => {
      const sent = await Promise.all(ATTACKS.map(([attack, frames]) => attack(arena, frames)));
      return sent.reduce((sum, frames) => sum + frames, 0);
    });
    const all = (name: keyof (typeof metrics)[number]) => metrics.reduce((sum, one) => sum + one[name], 0);
    for (const name of ["framesRefused", "framesUnheard", "membersRefused", "runsRefused"] as const) {
      assert.ok(all(name) > 0, `${name} counts what was refused`);
    }
  });

  it("returns the memory afterwards", () => arena.fallsBack());
});
