// Tests fixed iterations in a simulated swarm. Under any fault, no iteration starts twice and all are accounted for.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Summary } from "../../../node/core/summary-type.ts";
import type { Plan } from "../../../node/plan/types.ts";
import { constantRate } from "../../../sim/world/plan.ts";
import { World } from "../../../sim/world/world.ts";

const ITERATIONS = 1_999;
const VUS = 60;
/** The run starts this long after it is published. */
const LEAD_MS = 2_000;
/** The time that the VUs need for all iterations if no agent is lost. */
const BUSY_MS = (ITERATIONS / VUS) * 250;

function planOf(): Plan {
  const timed = constantRate("fixed", 1, 1);
  const executor = { kind: "shared-iterations", vus: VUS, iterations: ITERATIONS, maxDurationMs: 120_000 } as const;
  return { ...timed, scenarios: [{ ...timed.scenarios[0]!, executor }] };
}

interface Outcome {
  readonly world: World;
  readonly hits: number;
  readonly states: readonly unknown[];
  readonly summary: Summary;
}

/**
 * Runs the plan on a swarm and calls `what` at `afterMs` from the start of the run. A negative time is before the
 * start.
 */
function outcomeOf(
  seed: number,
  agents: number,
  afterMs: number,
  what: (world: World, ids: readonly string[]) => void,
): Outcome {
  const world = new World(seed, { skewMs: 5_000, driftPpm: 100 });
  for (let i = 0; i < agents; i++) {
    world.join();
    world.runFor(100);
  }
  world.runFor(15_000);
  let run = "";
  world.publish(world.living()[0]!, planOf(), (reply) => {
    if (reply.kind === "published") run = reply.run.spec.id;
  });
  world.runFor(LEAD_MS + afterMs);
  what(world, world.living());
  world.runFor(40_000);
  const living = world.living();
  const reply = world.summary(living.at(-1)!, run);
  assert.equal(reply.kind, "summary");
  const states = living.map((id) => world.agent(id).runs.get(run)?.control.stopReason ?? null);
  return { world, hits: world.target.timesMs.length, states, summary: (reply as { summary: Summary }).summary };
}

function assertAccounted({ world, hits, states, summary }: Outcome, maxUnreported: number): void {
  const { scheduled, started, dropped, lost } = summary.iterations;
  const droppedTotal = Object.values(dropped).reduce((sum, count) => sum + count, 0);
  assert.equal(world.target.duplicates, 0, "started twice");
  assert.ok(hits <= ITERATIONS);
  assert.deepEqual([summary.state, scheduled, started + droppedTotal + lost], ["finished", ITERATIONS, ITERATIONS]);
  assert.ok(
    hits >= started && hits - started <= maxUnreported,
    `the target counted ${hits}, but ${started} were reported`,
  );
  assert.deepEqual(
    new Set(states),
    new Set(["finished"]),
    "every agent knows that the run has ended, long before maxDuration",
  );
}

/**
 * Each row has a label, the fault, whether all iterations still start, and how many started iterations may go
 * unreported.
 */
const EVENTS: readonly (readonly [string, (world: World, ids: readonly string[]) => void, boolean, number])[] = [
  ["nothing happens", () => {}, true, 0],
  ["two agents join", (world) => [world.join(), world.join()], true, 0],
  ["an agent leaves", (world, ids) => world.leave(ids[1]!), true, 0],
  ["an agent crashes", (world, ids) => world.crash(ids[1]!), false, VUS * 5],
  ["a host loses power", (world, ids) => world.unplug(ids[1]!), false, VUS * 5],
  ["all agents are paused for two seconds", (world, ids) => ids.map((id) => world.pause(id, 2_000)), true, 0],
  ["an agent is paused for three seconds", (world, ids) => world.pause(ids[1]!, 3_000), false, 0],
  ["an agent is paused for fifteen seconds", (world, ids) => world.pause(ids[1]!, 15_000), false, 0],
  [
    "an agent is partitioned and rejoins",
    (world, ids) => {
      const partition = world.partition({ style: "silent", oneWay: false, parts: [1, 4] }, [
        ids.slice(0, 1),
        ids.slice(1),
      ]);
      world.at(world.elapsedMs + 12_000, () => world.heal(partition));
    },
    false,
    0,
  ],
];

describe("fixed iterations are all accounted for and none starts twice when", () => {
  for (const [name, what, isComplete, maxUnreported] of EVENTS) {
    it(`${name}, before or during the run`, () => {
      for (const [seed, afterMs] of [
        [1, -1_500],
        [2, -300],
        [3, 1_200],
        [4, BUSY_MS - 500],
      ] as const) {
        const outcome = outcomeOf(seed, 5, afterMs, what);
        assertAccounted(outcome, maxUnreported);
        if (isComplete) assert.deepEqual([outcome.hits, outcome.summary.iterations.lost], [ITERATIONS, 0]);
      }
    });
  }
});

it("an agent whose lease lapses briefly at the start runs all of its fixed iterations", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const outcome = outcomeOf(seed, 3, -1_000, (world, ids) => world.pause(ids[1], 1_050));
    assertAccounted(outcome, 0);
    assert.equal(outcome.hits, ITERATIONS, `seed ${seed}`);
  }
});
