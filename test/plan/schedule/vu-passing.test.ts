// Tests how far an arrival that finds no free VU is passed between agents.

import assert from "node:assert/strict";
import { test } from "node:test";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import { MAX_PASSES, Passing } from "../../../node/plan/schedule/vu-passing.ts";

/** The agent has the VUs 0 and 2 of four. */
const passingOf = (more) => new Passing(cut([1, 1])[0], { vus: 4, groups: 4, ...more });
const FRESH = { k: 7, passes: 0, busyVus: 0 };

test("an arrival goes to the next agent until it has found all VUs busy", () => {
  const passing = passingOf();
  const passed = passing.onward(FRESH, 0);
  assert.deepEqual([passed, passing.nextPlace], [{ k: 7, passes: 1, busyVus: 2 }, 1]);
  assert.deepEqual(
    [passing.hasTriedEnough({ busyVus: 1 }), passing.hasTriedEnough(passed), passing.onward(passed, 0)],
    [false, true, null],
  );
});

test("an arrival neither leaves its zone nor circles without end", () => {
  assert.equal(passingOf({ zones: cut([1, 1]) }).onward(FRESH, 0), null);
  assert.equal(passingOf().onward({ ...FRESH, passes: MAX_PASSES }, 0), null);
});

test("an agent passes one arrival in each millisecond, and saves up no more than a hundred", () => {
  const passing = passingOf();
  const passedAt = (nowMs) => Array.from({ length: 200 }, () => passing.onward(FRESH, nowMs)).filter(Boolean).length;
  assert.deepEqual([0, 10, 60_000].map(passedAt), [101, 10, 101]);
});
