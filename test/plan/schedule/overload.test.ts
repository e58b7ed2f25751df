// Tests when a load thread counts as overloaded.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OverloadWatch } from "../../../node/plan/schedule/overload.ts";

/** Returns the first time at which a thread is overloaded that has been busy for `busyMs(atMs)` by then. */
function firstMs(busyMs, checksMs = Array.from({ length: 500 }, (_, i) => 10 * i)) {
  const watch = new OverloadWatch();
  return checksMs.find((atMs) => watch.check(atMs, () => busyMs(atMs)));
}

test("a thread that stays busy is overloaded within a second, and one with time to spare never", () => {
  assert.deepEqual([firstMs((atMs) => 0.9 * atMs), firstMs((atMs) => 0.7 * atMs)], [800, undefined]);
});

test("one stall is no overload, however long it is", () => {
  assert.equal(
    firstMs((atMs) => Math.min(atMs, 3000), [0, 3000, 3400, 3800]),
    undefined,
  );
});
