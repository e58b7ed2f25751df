// Kind: simulated, because the runs take virtual time.
// Tests that each example equals a line of the target's log, that a planted cause is named, and that no other is.

import { it } from "node:test";
import { seedsOf } from "../support/nightly.ts";
import { draw } from "./draw.ts";
import { judge } from "./judge.ts";
import { simulate } from "./simulated.ts";

for (const seed of seedsOf("1-30,621,746", "1-2000")) {
  const run = draw(seed);
  it(`seed ${seed}: ${run.cause}`, (t) => {
    t.diagnostic(JSON.stringify(run));
    judge(run, simulate(run));
  });
}
