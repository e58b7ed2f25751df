// Checks that the master's work grows with the number of its workers, and not with the square of it.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";
import { LOCUST_2 } from "../../../support/python.ts";

const PYTHONPATH = join(import.meta.dirname, "../../../../node/tools/locust/runtime/python");
const SCRIPT = join(import.meta.dirname, "files/many_workers.py");

// Each list of owners has the worker of each user. There are two of each, as two different workers see them.
async function play(workers, sizes) {
  const options = { env: { PYTHONPATH }, timeout: 120_000 };
  const { stdout } = await promisify(execFile)(LOCUST_2.python, ["-B", SCRIPT, workers, sizes], options);
  const { bytes, calls, messages, dealt, handedOver, swapped } = JSON.parse(stdout);
  const inTurn = dealt[0].map((_, user) => user % workers);
  assert.deepEqual(dealt, [inTurn, inTurn]);
  const staying = sizes === "equal" ? workers - 3 : 3;
  // Workers that quit one by one pass a user on several times, so any of those that stay may end up with it.
  const heirOf = (user) => (sizes === "equal" ? user : handedOver[0][user]) % staying;
  const moved = inTurn.map((owner, user) => (owner < staying ? owner : heirOf(user)));
  assert.deepEqual(handedOver, [moved, moved]);
  const rest = [...Array(staying).keys()].filter((worker) => worker !== 2);
  const last = moved.map((owner, user) => (owner === 2 ? rest[user % rest.length] : owner < 2 ? 1 - owner : owner));
  assert.deepEqual(swapped, [last, last]);
  return { bytes: bytes / (workers - 1), calls: calls / workers, messages: messages / workers };
}

it("a worker costs the master as much among 200 as among 10, and the users are dealt in turn", LOCUST_2, async (t) => {
  const [few, many] = await Promise.all([10, 200].map((workers) => play(workers, "equal")));
  t.diagnostic(JSON.stringify({ few, many }));
  assert.ok(many.bytes < 1.25 * few.bytes && many.calls < 1.25 * few.calls);
});

it("costs as much among 1,000 as among 100 if the workers are unequal and quit one by one", LOCUST_2, async (t) => {
  const [few, many] = await Promise.all([100, 1000].map((workers) => play(workers, "unequal")));
  t.diagnostic(JSON.stringify({ few, many }));
  assert.ok(many.messages < 1.25 * few.messages && many.calls < 1.25 * few.calls);
  // Each worker must learn the size of every other worker, and which ones have quit.
  assert.ok(many.bytes < 1.25 * few.bytes + 3 * 1000);
});
