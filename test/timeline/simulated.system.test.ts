// Kind: simulated, because the runs take virtual time.
// Tests that the timeline names each cause that a seed has planted, with its side and its start, and nothing else.

import assert from "node:assert/strict";
import { it } from "node:test";
import { seedsOf } from "../support/nightly.ts";
import { draw } from "./draw.ts";
import { described, faultsOf } from "./judge.ts";
import { simulate } from "./simulated.ts";

for (const seed of seedsOf("1-100", "1-1000"))
  it(`seed ${seed}`, () => {
    const run = draw(seed);
    const [summary, ...others] = simulate(run);
    assert.deepEqual(faultsOf(run.causes, summary), [], described(run, summary));
    for (const other of others) assert.deepEqual(other.timeline, summary.timeline, "all agents tell the same");
  });
