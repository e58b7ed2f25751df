// Tests with real agents and tools that no output of a harmed run says PASSED, and that every output of an unharmed one does.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { JMETER } from "../support/jmeter.ts";
import { seedsOf } from "../support/nightly.ts";
import { LOCUST_2 } from "../support/python.ts";
import { described, draw } from "./draw.ts";
import { faultsOf } from "./judge.ts";
import { runReally } from "./real.ts";

describe("real runs with one harm or none", { concurrency: 2 }, () => {
  for (const seed of seedsOf("1,8,12", "1-30")) {
    const run = draw(seed, "real");
    it(described(run), { skip: { locust: LOCUST_2, jmeter: JMETER }[run.kind]?.skip }, async () => {
      const { visits, outputs } = await runReally(run);
      assert.deepEqual(faultsOf(run, visits, outputs), [], outputs.text);
    });
  }
});
