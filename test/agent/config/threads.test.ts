// Tests how many load threads an agent starts within its limits.

import assert from "node:assert/strict";
import { test } from "node:test";
import { threadsFor } from "../../../node/agent/config/threads.ts";
import { MIB, minLimitsFor } from "../../../node/budget/sizes.ts";

test("threads that just fit start without a warning", () => {
  assert.deepEqual(threadsFor(16, minLimitsFor(16)), { workers: 16, workersWarning: null });
});

test("the tighter limit lowers the threads, and the warning says what all would need", () => {
  for (const [files, expected, warning] of [
    [256, 6, /6 of 16 .* 512 MiB .* 1056 MiB/],
    [128, 2, /2 of 16 .* 128 open files .* 448 open files/],
  ]) {
    const { workers, workersWarning } = threadsFor(16, { memoryBytes: 512 * MIB, files });
    assert.equal(workers, expected);
    assert.match(workersWarning, warning);
  }
});

test("128 MiB hold one thread", () => {
  assert.equal(threadsFor(2, { memoryBytes: 128 * MIB, files: 1024 }).workers, 1);
});

test("limits that hold no thread are refused", () => {
  const least = minLimitsFor(1);
  for (const [key, message] of [
    ["memoryBytes", /MiB/],
    ["files", /open files/],
  ])
    assert.throws(() => threadsFor(2, { ...least, [key]: least[key] - 1 }), { code: "CONFIG_INVALID", message });
});
