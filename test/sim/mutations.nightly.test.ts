// These mutation tests break the core on purpose and check that the simulator finds each bug within a few seeds. The
// assertions are off, or they would hide whether the checks of the guarantees work.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { changesOf, MUTATIONS, runMutant } from "./mutations.ts";

const SEEDS = 100;
const NO_ASSERTIONS = ["assert.ts", "if (!holds)", "if (false)"];

describe("the simulator catches a deliberately broken core", () => {
  for (const mutation of MUTATIONS) {
    it(`${mutation.name} (scenario ${mutation.scenario})`, () => {
      const output = runMutant(mutation, [...changesOf(mutation), NO_ASSERTIONS], SEEDS);
      assert.match(output, /^seed \d+ violates: /);
      assert.match(output, mutation.breaks);
    });
  }
});
