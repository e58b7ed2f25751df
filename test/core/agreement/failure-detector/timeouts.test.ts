// Tests the bounds on the timeouts that lateness stretches.

import assert from "node:assert/strict";
import { it } from "node:test";
import { FailureDetector } from "../../../../node/core/agreement/failure-detector/failure-detector.ts";
import { Slowdown } from "../../../../node/core/agreement/failure-detector/slowdown.ts";
import { DEGRADED_MS, LEASE_WINDOWS, SILENT_MS, SLOWDOWN } from "../../../../node/core/limits.ts";

function assertSuspectedAt(detector, dueMs) {
  assert.deepEqual(
    [dueMs - 1, dueMs].map((ms) => detector.silent(ms, true).includes("a")),
    [false, true],
  );
}

it("at most doubles the timeout of a late member, and does not extend that of one that was suspected", () => {
  for (const wasSuspected of [false, true]) {
    const detector = new FailureDetector(0);
    detector.watch([..."ab"], 0);
    if (wasSuspected) detector.refused("a");
    detector.heard("a", 9000);
    assertSuspectedAt(detector, 9000 + (wasSuspected ? 1 : 2) * SILENT_MS);
  }
});

it("suspects later in a slowdown, but shortens its own lease as early as ever", () => {
  const slowdown = new Slowdown();
  slowdown.hear(16, 0);
  const detector = new FailureDetector(0, slowdown);
  detector.watch([..."ab"], 0);
  assert.equal(detector.degradedFromMs(), DEGRADED_MS);
  assertSuspectedAt(detector, 16 * SILENT_MS);
});

it("keeps the largest slowdown for its whole time, whatever arrives after it", () => {
  const slowdown = new Slowdown();
  const last = 100 + SLOWDOWN.holdWindows * 16;
  slowdown.hear(16, 100);
  slowdown.hear(16, 90);
  slowdown.hear(2, last);
  assert.equal(slowdown.scale(1, "capped"), SLOWDOWN.maxCappedFactor);
  slowdown.advance(last);
  assert.equal(slowdown.factor, 16);
  slowdown.advance(last + 1);
  assert.equal(slowdown.factor, 2);
});

it("never shortens a known long lease, and believes a peer whose clock is one window ahead", () => {
  const slowdown = new Slowdown();
  slowdown.grant(100);
  slowdown.grant(99);
  slowdown.hearOfLongLease(101, 100);
  assert.equal(slowdown.longLeaseUntil, 100 + LEASE_WINDOWS);
  slowdown.hearOfLongLease(1000, 100);
  assert.equal(slowdown.longLeaseUntil, 101 + LEASE_WINDOWS);
});
