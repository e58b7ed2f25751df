// Tests real agents with a running load against well-formed but false frames from peers that have the swarm key.
// Kind: real-time, because it holds the agents' timers to a bound.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { MAX_ACTIVE_RUNS, MAX_ENDED_RUNS, PEER_RUNS_FACTOR } from "../../node/core/limits.ts";
import { MemoryCgroup } from "../support/memory-cgroup.ts";
import { Arena, type Attack, FRAMES } from "./attack.ts";
import { fakes, fates, floodOfRuns, lineages, records, reports, runOf, runs, times, views } from "./lies.ts";

let arena: Arena;

const LIES: readonly [string, Attack, number][] = [
  ["far-future times and windows, and votes on views that do not exist", times, 0],
  ["lineages that claim to be older and equally busy", lineages, 0],
  ["claims that live members are gone or had shares at other times", fates, 0],
  ["reports of members that do not exist", reports, FRAMES / 20],
  ["members without links, whether or not their records are signed", fakes, Math.min(10_000, FRAMES / 20)],
];

describe("a swarm with a running load ignores", { skip: MemoryCgroup.skip() }, () => {
  before(async () => {
    arena = await Arena.open({ isTimed: true });
  });
  after(() => arena?.[Symbol.asyncDispose]());

  it("member records that their members have not signed", async () => {
    const metrics = await arena.endures("records", () => records(arena, 0));
    assert.ok(
      metrics[0]!.membersRefused > 10,
      `${metrics[0]!.membersRefused} records were refused for their signatures`,
    );
  });

  it("votes, heartbeats and views from non-members", async () => {
    const [before] = await arena.swarm.metrics();
    const [now] = await arena.endures("views", () => views(arena, 0));
    assert.ok(now!.framesUnheard >= before!.framesUnheard + 6, "the refusal was counted");
  });

  it("other plans for its run, and starts in the far future", async () => {
    const [now] = await arena.endures("runs", () => runs(arena, 0));
    assert.ok(now!.runsRefused > 0, "the refusal was counted");
    // Each agent must still send the original plan to a newly connected peer.
    for (const agent of arena.swarm.agents.keys()) {
      const peer = await arena.peer(agent);
      await peer.stop();
      assert.equal(JSON.stringify(runOf(arena, peer).spec.plan).includes("500"), false);
      assert.ok(
        (await arena.swarm.runs(agent)).every(({ startsAt }) => startsAt === null || startsAt < "2100"),
        "no run starts in the far future",
      );
    }
  });

  it("more runs than it would accept from a user", async () => {
    await arena.endures("flood of runs", () => floodOfRuns(arena, FRAMES / 200));
    const kept = await arena.swarm.runs(1);
    assert.ok(kept.length <= PEER_RUNS_FACTOR * MAX_ACTIVE_RUNS + MAX_ENDED_RUNS, `${kept.length} runs are kept`);
  });

  for (const [name, attack, howMany] of LIES) {
    it(name, () => arena.endures(attack.name, () => attack(arena, howMany)).then(() => {}));
  }

  it("all of these without keeping their memory", () => arena.fallsBack());
});
