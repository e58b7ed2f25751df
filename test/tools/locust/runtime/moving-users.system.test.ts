// Checks that a Locust user never runs in two processes at once, and starts again only if it has moved.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";
import { LOCUST_2 } from "../../../support/python.ts";

const PYTHONPATH = join(import.meta.dirname, "../../../../node/tools/locust/runtime/python");

async function outputOf(file, ...words) {
  const args = ["-B", join(import.meta.dirname, "files", file), ...words];
  const options = { env: { PYTHONPATH }, timeout: 120_000 };
  return JSON.parse((await promisify(execFile)(LOCUST_2.python, args, options)).stdout);
}

/** Counts four users while one is held elsewhere, when none is, after all have moved, and after their tasks' end. */
const countsOf = (placement) => outputOf("moving_users.py", placement);

it("a user that moves finishes its task, and one that runs elsewhere does not start", LOCUST_2, async () => {
  assert.deepEqual(await countsOf("hashed"), [3, 4, 4, 0]);
});

it("so does a user that the master has dealt", LOCUST_2, async () => {
  assert.deepEqual(await countsOf("dealt"), [3, 4, 4, 0]);
});

it("users with any client wait for the lease, and end only if they have moved meanwhile", LOCUST_2, async () => {
  const { first, lapsed, renewed, moved } = await outputOf("waiting_users.py");
  assert.deepEqual([first.start, lapsed.stop], [6, undefined]);
  assert.ok(Math.max(...Object.values(lapsed)) <= 1, `only what had begun may arrive: ${JSON.stringify(lapsed)}`);
  assert.deepEqual(Object.keys(renewed).sort(), ["child", "fast", "http", "native", "raw", "tasks"]);
  // As in Locust, a greenlet outlives the user that has spawned it. It has one request left, unless the lease ended
  // during that request.
  const { child = 0, ...others } = moved;
  assert.ok(child <= 1, `the greenlet sent ${child} requests`);
  assert.deepEqual(others, { stop: 6 });
});
