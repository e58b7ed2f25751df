// Tests which run a command follows if another command has published the same plan at the same moment.

import assert from "node:assert/strict";
import { it } from "node:test";
import { survivingRun } from "../../node/agent/surviving-run.ts";
import { NOW, plan, runOf } from "../core/support.ts";

const PUBLISHED = { run: runOf(plan(1, 1), NOW), created: true };

it("a command follows the preferred run, of which only the other members knew", async () => {
  const other = runOf(plan(1, 1), NOW, "other");
  let known = null;
  const ask = () => Promise.resolve().then(() => (known = other));
  assert.deepEqual(await survivingRun(PUBLISHED, { preferredTo: () => known }, ask, () => NOW), {
    run: other,
    created: false,
  });
});

it("a run stays published if the members cannot be asked", async () => {
  const ask = () => Promise.reject(new Error("no response"));
  assert.deepEqual(await survivingRun(PUBLISHED, { preferredTo: () => null }, ask, () => NOW), PUBLISHED);
});
