// Tests that the core's assertions stop a planted fault before the target notices it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { changesOf, MUTATIONS, runMutant } from "./mutations.ts";

describe("an assertion ends the simulation before the target gets anything twice", () => {
  for (const mutation of MUTATIONS.filter(({ trips }) => trips !== undefined)) {
    it(`if ${mutation.name}`, () => {
      assert.equal(runMutant(mutation, changesOf(mutation), 1), `seed 1 trips after 0 duplicates: ${mutation.trips}\n`);
    });
  }
});

it("the source text of every mutation still exists", () => {
  const isGone = ([file, from]) =>
    !readFileSync(new URL(`../../node/core/${file}`, import.meta.url), "utf8").includes(from);
  assert.deepEqual(MUTATIONS.flatMap(changesOf).filter(isGone), []);
});
