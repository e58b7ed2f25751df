// These tests check how long a lease lasts, in normal and in short-lease mode, and that only a newer majority renews an
// expired one.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Lease } from "../../../../node/core/agreement/lease/lease.ts";
import {
  LEASE_RENEWAL_MS,
  LEASE_WINDOWS,
  SHORT_LEASE_WINDOWS,
  startOf,
  SHORT_LEASE_MODE_WINDOWS,
} from "../../../../node/core/limits.ts";

const W = 1000;
const NONE = Number.NEGATIVE_INFINITY;
const NEVER = Number.POSITIVE_INFINITY;

function seen(window = W): Lease {
  const lease = new Lease();
  lease.sawMajority(window);
  return lease;
}

describe("a lease", () => {
  it("does not exist before a majority has been seen", () => {
    const lease = new Lease();
    assert.deepEqual(
      [lease.untilMs(W), lease.renewedUntilMs(W, startOf(W), NEVER), lease.majorityWindow],
      [NONE, NONE, NONE],
    );
  });

  for (const [name, isShort, windows] of [
    ["", false, LEASE_WINDOWS],
    [" in short-lease mode", true, SHORT_LEASE_WINDOWS],
  ] as const) {
    it(`lasts for ${windows} windows after the last majority${name}`, () => {
      for (const [later, expected] of [
        [0, true],
        [windows, true],
        [windows + 1, false],
      ] as const) {
        const lease = seen();
        if (isShort) lease.shorten(W);
        assert.equal(lease.untilMs(W + later), expected ? startOf(W + windows + 1) : NONE, `after ${later} windows`);
      }
    });
  }

  it("that has expired is renewed only by a newer majority", () => {
    const lease = seen();
    assert.equal(lease.untilMs(W + LEASE_WINDOWS + 1), NONE);
    lease.sawMajority(W);
    assert.equal(lease.untilMs(W + LEASE_WINDOWS), NONE, "asking for an earlier window does not revive the lease");
    lease.sawMajority(W + 1);
    assert.equal(lease.untilMs(W + 2), startOf(W + 1 + LEASE_WINDOWS + 1));
  });

  it("that expired in short-lease mode stays expired after that mode ends", () => {
    const lease = seen();
    lease.shorten(W - SHORT_LEASE_MODE_WINDOWS + SHORT_LEASE_WINDOWS + 2);
    const last = W + SHORT_LEASE_WINDOWS + 1;
    assert.deepEqual([lease.isShort(last), lease.untilMs(last)], [true, NONE]);
    assert.deepEqual(
      [lease.isShort(last + 1), lease.untilMs(last + 1)],
      [false, NONE],
      "the normal lease would not have expired yet",
    );
  });

  it("is extended only by newer majorities", () => {
    const lease = seen();
    const after = [W - 1, W, W + 1].map((window) => {
      lease.sawMajority(window);
      return lease.majorityWindow;
    });
    assert.deepEqual(after, [W, W, W + 1]);
  });
});

describe("short-lease mode", () => {
  it("lasts for a fixed number of windows after the last sign of a link failure", () => {
    const lease = new Lease();
    assert.equal(lease.isShort(W), false);
    lease.shorten(W);
    assert.deepEqual(
      [W, W + SHORT_LEASE_MODE_WINDOWS - 1, W + SHORT_LEASE_MODE_WINDOWS].map((window) => lease.isShort(window)),
      [true, true, false],
    );
    lease.shorten(W + 5);
    assert.equal(lease.isShort(W + 5 + SHORT_LEASE_MODE_WINDOWS - 1), true);
  });

  it("lasts longer than the other members assume the short lease", () => {
    assert.ok(SHORT_LEASE_MODE_WINDOWS >= LEASE_WINDOWS + 2);
  });
});

describe("the deadline of the load threads", () => {
  it("is at most `LEASE_RENEWAL_MS` away and never after the end of the lease", () => {
    const lease = seen();
    assert.equal(lease.renewedUntilMs(W, startOf(W) + 3, NEVER), startOf(W) + 3 + LEASE_RENEWAL_MS);
    const end = startOf(W + LEASE_WINDOWS + 1);
    assert.equal(lease.renewedUntilMs(W + LEASE_WINDOWS, end - 10, NEVER), end);
  });

  it("is the end of the short lease or the start of short-lease mode, whichever is later", () => {
    const short = startOf(W + SHORT_LEASE_WINDOWS + 1);
    const window = W + SHORT_LEASE_WINDOWS;
    const untilMs = (degradedFromMs: number) => seen().renewedUntilMs(window, short - 50, degradedFromMs);
    assert.deepEqual(
      [untilMs(short - 400), untilMs(short + 30), untilMs(NEVER)],
      [short, short + 30, short - 50 + LEASE_RENEWAL_MS],
    );
  });
});
