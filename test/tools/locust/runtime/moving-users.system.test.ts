// Checks that a Locust user never runs in two processes at once.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";
import { LOCUST_2 } from "../../../support/python.ts";

const PYTHONPATH = join(import.meta.dirname, "../../../../node/tools/locust/runtime/python");
const SCRIPT = join(import.meta.dirname, "files/moving_users.py");

/** Counts four users while one is held elsewhere, when none is, after all have moved, and after their tasks' end. */
async function countsOf(placement) {
  const options = { env: { PYTHONPATH }, timeout: 120_000 };
  return JSON.parse((await promisify(execFile)(LOCUST_2.python, ["-B", SCRIPT, placement], options)).stdout);
}

it("a user that moves finishes its task, and one that runs elsewhere does not start", LOCUST_2, async () => {
  assert.deepEqual(await countsOf("hashed"), [3, 4, 4, 0]);
});

it("so does a user that the master has dealt", LOCUST_2, async () => {
  assert.deepEqual(await countsOf("dealt"), [3, 4, 4, 0]);
});
