// Kind: simulated, because the runs take virtual time.
// Tests that no output of a harmed run says PASSED, and that every output of an unharmed one does.

import assert from "node:assert/strict";
import { it } from "node:test";
import { seedsOf } from "../support/nightly.ts";
import { described, draw } from "./draw.ts";
import { faultsOf } from "./judge.ts";
import { simulate } from "./simulated.ts";

for (const seed of seedsOf("1-12", "1-1000")) {
  const run = draw(seed, "simulated");
  it(described(run), async () => {
    const { visits, outputs } = await simulate(run);
    assert.deepEqual(faultsOf(run, visits, outputs), [], outputs.text);
  });
}
