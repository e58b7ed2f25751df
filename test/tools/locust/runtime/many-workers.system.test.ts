// Checks that the master's work grows with the number of its workers, and not with the square of it.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";
import { LOCUST_2 } from "../../../support/python.ts";

const PYTHONPATH = join(import.meta.dirname, "../../../../node/tools/locust/runtime/python");
const SCRIPT = join(import.meta.dirname, "files/many_workers.py");

async function perWorker(workers) {
  const options = { env: { PYTHONPATH }, timeout: 120_000 };
  const { stdout } = await promisify(execFile)(LOCUST_2.python, ["-B", SCRIPT, workers], options);
  const { bytes, calls, dealt, handedOver } = JSON.parse(stdout);
  // Each list has the owners of the users, as a worker of release 0.4 and one of ours see them.
  const inTurn = Array.from({ length: 3 * workers }, (_, user) => user % workers);
  assert.deepEqual(dealt, [inTurn, inTurn]);
  const moved = inTurn.map((owner, user) => (owner < workers - 3 ? owner : user % (workers - 3)));
  assert.deepEqual(handedOver, [moved, moved]);
  return { bytes: bytes / (workers - 1), calls: calls / workers };
}

it("a worker costs the master as much among 200 as among 10, and the users are dealt in turn", LOCUST_2, async (t) => {
  const [few, many] = await Promise.all([10, 200].map(perWorker));
  t.diagnostic(JSON.stringify({ few, many }));
  assert.ok(many.bytes < 1.25 * few.bytes && many.calls < 1.25 * few.calls);
});
