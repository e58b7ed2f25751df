// Tests that concurrent callers share an expensive result, and that computing it takes at most 10 % of the time.

import assert from "node:assert/strict";
import { it } from "node:test";
import { singleFlight } from "../../node/api/single-flight.ts";

function setUp() {
  const state = { nowMs: 0, made: 0, tookMs: 20, fails: false };
  const get = singleFlight(
    async () => {
      state.made++;
      await Promise.resolve();
      state.nowMs += state.tookMs;
      if (state.fails) throw new Error("not yet");
      return state.made;
    },
    () => state.nowMs,
  );
  return { state, get };
}

it("concurrent callers get the same result", async () => {
  const { get } = setUp();
  assert.deepEqual(await Promise.all([get(), get(), get()]), [1, 1, 1]);
});

it("a result is cached for nine times as long as it took to compute", async () => {
  const { state, get } = setUp();
  await get();
  state.nowMs += 179;
  assert.equal(await get(), 1);
  state.nowMs += 1;
  assert.equal(await get(), 2);
});

it("a very slow result is cached for only one second", async () => {
  const { state, get } = setUp();
  state.tookMs = 60_000;
  await get();
  state.nowMs += 1000;
  assert.equal(await get(), 2);
});

it("a result that took no time is computed again on every call", async () => {
  const { state, get } = setUp();
  state.tookMs = 0;
  assert.deepEqual([await get(), await get()], [1, 2]);
});

it("a failure reaches all waiting callers and is not cached", async () => {
  const { state, get } = setUp();
  state.fails = true;
  const failed = await Promise.allSettled([get(), get()]);
  assert.deepEqual(
    failed.map(({ status }) => status),
    ["rejected", "rejected"],
  );
  state.fails = false;
  assert.equal(await get(), 2);
});
