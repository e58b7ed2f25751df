// Simulates scenarios in sequence and renewals, under crashes, partitions, joins, leaves, changes of the rate and stops.
//
// SEEDS=1-1000 runs as many seeds as the nightly tests.

import assert from "node:assert/strict";
import { it } from "node:test";
import { violationsOf } from "../../../sim/phases/checks.ts";
import { runTrial } from "../../../sim/phases/run.ts";
import { aimedTrialOf, leaverTrialOf, loginTrialOf, trialOf } from "../../../sim/phases/trial.ts";
import { seedsOf } from "../../support/nightly.ts";

function check(trial) {
  const outcome = runTrial(trial);
  assert.deepEqual(violationsOf(trial, outcome), [], JSON.stringify(outcome.struck));
}

// In seed 104, an agent comes back with iterations of a predecessor just as the dependent starts. In seed 852, a
// higher rate becomes known after it has begun, and moves numbers that one thread has sent to another thread.
for (const seed of seedsOf("1-10,104,852", "1-1000")) it(`seed ${seed}`, () => check(trialOf(seed)));

for (const seed of seedsOf("1-5", "1-300"))
  it(`seed ${seed}, with a fault just when a start is set`, () => check(aimedTrialOf(seed)));

for (const seed of seedsOf("1-2", "1-50"))
  it(`seed ${seed}, with a leaver that still runs the predecessor`, () => check(leaverTrialOf(seed)));

// In seed 555, a renewal passes on an agent that is cut off, while it has iterations with the old token.
for (const seed of seedsOf("1-10,555", "1-1000"))
  it(`seed ${seed}, with tokens that expire`, () => check(loginTrialOf(seed)));
