// Runs a thousand histories in which runs take turns. histories.system.test.ts has the first few.

import assert from "node:assert/strict";
import { it } from "node:test";
import { replay, runTrial } from "../../../sim/histories/trial.ts";
import { seedsOf } from "../../support/nightly.ts";

it("queued runs take turns under faults and wrong clocks", () => {
  const trials = seedsOf("1-1000").map((seed) => ({ kind: "queue", seed, without: [] }));
  const failures = trials.flatMap((trial) =>
    runTrial(trial).findings.map(({ guarantee, detail }) => `${guarantee}: ${detail}; ${replay(trial)}`),
  );
  assert.deepEqual(failures, []);
});
