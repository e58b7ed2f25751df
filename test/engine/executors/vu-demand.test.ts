// Tests what a thread that has a part of the VUs concludes about all of them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allocateFreeVus, FreeVus } from "../../../node/engine/executors/free-vus.ts";
import { VuDemand } from "../../../node/engine/executors/vu-demand.ts";
import { forSeeds } from "../../support/random.ts";

/** Runs `own` of 60 VUs at their part of 100 arrivals a second. Returns the fractions of the arrivals that were dropped. */
function dropsOf(own, durationMs) {
  const demand = new VuDemand();
  const drops = { elsewhere: 0, plan: 0 };
  let running = [];
  for (let i = 0; i < 2000; i++) {
    const nowMs = (i * 600) / own;
    for (const { vu, endMs } of running) if (endMs <= nowMs) demand.onEnd(vu, endMs);
    running = running.filter(({ endMs }) => endMs > nowMs);
    if (running.length === own) drops[demand.areVusToSpare(nowMs, 600) ? "elsewhere" : "plan"] += 1 / 2000;
    else {
      demand.onStart(i, nowMs, 0);
      running.push({ vu: i, endMs: nowMs + durationMs() });
    }
  }
  return drops;
}

test("the drops of VUs that are half busy with random durations come from the division", () => {
  forSeeds(5, (random) => {
    const { elsewhere, plan } = dropsOf(2, () => -300 * Math.log(1 - random.next()));
    assert.ok(elsewhere > 0.03 && plan < elsewhere / 10, `${elsewhere} and ${plan}`);
  });
});

test("the drops of a target that is too slow for all VUs come from the plan's limit", () => {
  for (const durationMs of [640, 1000, 5000]) {
    const { elsewhere, plan } = dropsOf(20, () => durationMs);
    assert.ok(plan > 0.05 && elsewhere === 0, `${elsewhere} and ${plan}`);
  }
});

test("the VUs are too few while recent iterations outlast a round of arrivals", () => {
  const demand = new VuDemand();
  let nowMs = 0;
  const after = (count, durationMs) => {
    for (let i = 0; i < count; i++) {
      demand.onStart(0, nowMs, 0);
      demand.onEnd(0, (nowMs += durationMs));
    }
    return demand.areVusTooFew(nowMs, 100, false);
  };
  assert.deepEqual(
    [after(0), after(1000, 50), after(1, 200), after(32, 200), after(64, 50)],
    [false, false, false, true, false],
  );
});

test("a pause makes the VUs seem neither too few nor enough", () => {
  for (const usualMs of [90, 110]) {
    const demand = new VuDemand();
    demand.onStart(0, 0, 0);
    demand.onEnd(0, usualMs);
    demand.onStart(0, 200, 0);
    demand.onPause(2000);
    assert.equal(demand.areVusTooFew(2200, 100, true), usualMs > 100);
    demand.onEnd(0, 2200);
    assert.equal(demand.areVusTooFew(2200, 100, false), usualMs > 100);
  }
});

test("the VUs are too few once all have waited a round for a target that hangs", () => {
  const demand = new VuDemand();
  demand.onStart(0, 0, 0);
  demand.onStart(1, 50, 0);
  assert.equal(demand.areVusTooFew(150, 100, true), false);
  assert.equal(demand.areVusTooFew(151, 100, true), true);
  assert.equal(demand.areVusTooFew(151, 100, false), false);
});

test("a VU is delayed by its late start and by later pauses", () => {
  const demand = new VuDemand();
  demand.onPause(500);
  demand.onStart(0, 500, 7);
  demand.onStart(1, 500, 1);
  demand.onPause(20);
  assert.deepEqual(
    [0, 1, null].map((vu) => demand.delayMs(vu)),
    [27, 21, 27],
  );
  demand.onEnd(0, 530);
  assert.equal(demand.delayMs(null), 21);
});

test("the delay of an iteration that has ended is forgotten, and that of the others is not", () => {
  const demand = new VuDemand();
  [5, 900, 800, 1].forEach((lateMs, vu) => demand.onStart(vu, vu, lateMs));
  const delaysMs = [1, 0, 2].map((vu) => {
    demand.onEnd(vu, 10);
    return demand.delayMs(null);
  });
  assert.deepEqual(delaysMs, [800, 800, 1]);
});

test("overdue arrivals explain at most as many drops as they are, and none while no VU becomes free", () => {
  const demand = new VuDemand();
  for (const vu of [0, 1]) demand.onStart(vu, 1000, 900, true);
  assert.equal(demand.claimOverdue(1000), false);
  demand.onEnd(0, 1500);
  demand.onStart(0, 1500, 500);
  assert.deepEqual(
    [0, 1, 2].map(() => demand.claimOverdue(1100)),
    [true, true, false],
  );
});

test("a VU that starts a second iteration trips an assertion", () => {
  const demand = new VuDemand();
  demand.onStart(0, 0, 0);
  assert.throws(() => demand.onStart(0, 1, 0), /one iteration at a time/);
});

test("a thread finds each free VU of the other threads once", () => {
  const [memory] = allocateFreeVus(1, 3);
  const threads = [0, 1, 2].map((thread) => new FreeVus(memory, thread));
  [5, 1, 2].forEach((free, thread) => threads[thread].set(free));
  assert.deepEqual(
    [0, 1, 2, 3].map(() => threads[0].claim()),
    [2, 1, 2, -1],
  );
});
