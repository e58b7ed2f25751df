// Tests that no output, file, route, label or manifest has a credential, wherever it came from and wherever it went.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { JMETER } from "../../support/jmeter.ts";
import { seedsOf } from "../../support/nightly.ts";
import { MAIN } from "../../support/program.ts";
import { LOCUST_2 } from "../../support/python.ts";
import { described, draw } from "./draw.ts";
import { Judge } from "./judge.ts";

describe("marked credentials", { concurrency: 3 }, () => {
  // The variable names the entry point of another release.
  const judge = new Judge(process.env["JUDGED_MAIN"] ?? MAIN);
  before(() => judge.start());
  after(async () => assert.deepEqual(await judge.end(), []));

  for (const seed of seedsOf("1-3", "1-200")) {
    const run = draw(seed);
    it(described(run), { skip: { locust: LOCUST_2, jmeter: JMETER }[run.kind]?.skip }, async () => {
      assert.deepEqual(await judge.faultsOf(run), []);
    });
  }
});
