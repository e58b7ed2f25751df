// Tests what the threads of a process learn from their shared budget.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Budget } from "../../node/budget/budget.ts";
import { MIB } from "../../node/budget/sizes.ts";

test("memory is first short and then critical, for every thread", () => {
  const main = Budget.allocate(2, 100);
  const thread = new Budget(main.memory);
  for (const [freeBytes, ...expected] of [
    [300, 0, false],
    [150, -150, false],
    [149, -151, true],
  ]) {
    main.setFree(freeBytes);
    assert.deepEqual([thread.spareBytes, thread.isCritical()], expected);
  }
});

test("threads free memory once for each step that it falls while short, also after a recovery", () => {
  const budget = Budget.allocate(1, 100);
  assert.deepEqual(
    [900, 300, 299, 260, 248, 247, 900, 290].filter((freeBytes) => budget.setFree(freeBytes)),
    [299, 248, 290],
  );
});

test("memory is measured more often with less of it and with more threads", () => {
  for (const [threads, freeMiB, intervalMs] of [
    [1, 9000, 1000],
    [1, 400, 200],
    [4, 400, 50],
    [1, -1, 10],
  ]) {
    const budget = Budget.allocate(threads);
    budget.setFree(freeMiB * MIB);
    assert.equal(budget.intervalMs, intervalMs);
  }
});

test("a limit that a thread has reached is reported once", () => {
  const budget = Budget.allocate(1);
  new Budget(budget.memory).noteReached("files");
  assert.deepEqual([budget.takeReached(), budget.takeReached()], [["files"], []]);
});
