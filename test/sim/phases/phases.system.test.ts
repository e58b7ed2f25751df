// Simulates scenarios in sequence and renewals, under crashes, partitions, joins, leaves, changes of the rate and stops.
//
// Faults also strike just when an agent proposes a start or marks it as agreed. SEEDS=1-1000 runs as many seeds as the
// nightly tests.

import assert from "node:assert/strict";
import { it } from "node:test";
import { violationsOf } from "../../../sim/phases/checks.ts";
import { runTrial } from "../../../sim/phases/run.ts";
import { trialOf } from "../../../sim/phases/trial.ts";
import { seedsOf } from "../../support/nightly.ts";

function check(trial) {
  const outcome = runTrial(trial);
  assert.deepEqual(violationsOf(trial, outcome), [], JSON.stringify(outcome.struck));
}

// In seed 104, an agent comes back with iterations of a predecessor just as the follower starts. In seed 852, a
// higher rate becomes known after it has begun, and moves numbers that one thread has sent to another thread.
for (const seed of seedsOf("1-30,104,852", "1-1000")) it(`seed ${seed}`, () => check(trialOf(seed)));

for (const trigger of ["proposed", "agreed"])
  for (const seed of seedsOf("1-4", "1-100"))
    it(`seed ${seed}, if an agent is cut off before anyone hears what it has ${trigger}`, () => {
      const fault = { kind: "partition", trigger, afterMs: 0, isAimed: true, pick: 0, forMs: 13_001.5 };
      check({ ...trialOf(seed), agents: 3, faults: [fault] });
    });
