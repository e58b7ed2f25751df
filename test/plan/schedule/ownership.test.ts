// Tests that a thread claims no past instant at which another may have had its share.

import assert from "node:assert/strict";
import { test } from "node:test";
import { leasedMs, ownedShareAt, UNBOUNDED } from "../../../node/plan/schedule/lease.ts";
import { Ownership } from "../../../node/plan/schedule/ownership.ts";
import { cut, EMPTY_STRIPE as NONE } from "../../../node/plan/schedule/stripe.ts";

const [LOW, HIGH] = cut([1, 1]);
const LAPSED = { generation: 1, lapsedAtMs: 100, shareKeptSinceMs: 200, renewedAtMs: 300, untilMs: 900 };
const ownershipOf = (lease, more) =>
  new Ownership({
    startMs: 0,
    fromMs: -Infinity,
    segments: [{ fromMs: 0, stripe: LOW }],
    lease: () => ({ ...lease }),
    ...more,
  });

test("a share is certain up to a lapse, and from when it was kept until the lease ends", () => {
  assert.deepEqual(
    [100, 101, 199, 200, 900, 901].filter((atMs) => ownedShareAt(LAPSED, atMs)),
    [100, 200, 900],
  );
});

test("leased time excludes the whole lapse and everything after the expiry", () => {
  assert.deepEqual(
    [0, 150, 400, 950].map((fromMs) => leasedMs(LAPSED, fromMs, 1_000)),
    [700, 600, 500, 0],
  );
  assert.deepEqual(
    [50, 250, 400].map((toMs) => leasedMs(LAPSED, 0, toMs)),
    [50, 100, 200],
  );
});

test("a thread has no first stripe if it lacked the lease at the start, or replaces another", () => {
  assert.deepEqual(
    [50, 150, 250, 901].map((startMs) => ownershipOf(LAPSED, { startMs }).firstStripe()),
    [LOW, NONE, LOW, NONE],
  );
  assert.deepEqual(ownershipOf(UNBOUNDED, { fromMs: 1 }).firstStripe(), NONE);
});

test("the history keeps every stripe and lapse, and claims nothing from before it began", () => {
  const lease = { ...LAPSED };
  const ownership = ownershipOf(lease);
  ownership.retarget([{ fromMs: 500, stripe: HIGH }]);
  assert.deepEqual(ownership.stripesBetween(0, 500), [LOW, NONE, LOW]);
  Object.assign(lease, { generation: 2, lapsedAtMs: 900, renewedAtMs: 950, shareKeptSinceMs: 950, untilMs: 2_000 });
  assert.deepEqual(ownership.stripesBetween(0, 1_000), [LOW, NONE, LOW, HIGH, NONE, HIGH]);
  assert.deepEqual(ownership.stripesBetween(-1, 50), [NONE]);
});
