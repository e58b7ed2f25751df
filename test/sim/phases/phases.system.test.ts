// Simulates scenarios in sequence and renewals, under crashes, partitions, joins, leaves, changes of the rate and stops.

import assert from "node:assert/strict";
import { it } from "node:test";
import { violationsOf } from "../../../sim/phases/checks.ts";
import { runTrial } from "../../../sim/phases/run.ts";
import { trialOf } from "../../../sim/phases/trial.ts";
import { seedsOf } from "../../support/nightly.ts";

for (const seed of seedsOf("1-40", "1-1000"))
  it(`seed ${seed}`, () => {
    const trial = trialOf(seed);
    const outcome = runTrial(trial);
    assert.deepEqual(violationsOf(trial, outcome), [], JSON.stringify(outcome.struck));
  });
