// Tests whom an agent that has a part of the VUs blames for its drops.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DropCause } from "../../../node/engine/executors/drop-cause.ts";
import { allocateFreeVus, FreeVus } from "../../../node/engine/executors/free-vus.ts";
import { forSeeds } from "../../support/random.ts";

/** Runs `own` of 60 VUs at their part of 100 arrivals a second. Returns the fractions of the arrivals that were dropped. */
function dropsOf(own, durationMs) {
  const cause = new DropCause(60);
  const drops = { elsewhere: 0, plan: 0 };
  let running = [];
  for (let i = 0; i < 2000; i++) {
    const nowMs = (i * 600) / own;
    for (const { beganMs, endMs } of running) if (endMs <= nowMs) cause.onEnd(beganMs, endMs);
    running = running.filter(({ endMs }) => endMs > nowMs);
    if (running.length === own) drops[cause.wasFreeElsewhere(nowMs, 100) ? "elsewhere" : "plan"] += 1 / 2000;
    else {
      cause.onStart(nowMs);
      running.push({ beganMs: nowMs, endMs: nowMs + durationMs() });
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

test("a thread finds each free VU of the other threads once", () => {
  const [memory] = allocateFreeVus(1, 3);
  const threads = [0, 1, 2].map((thread) => new FreeVus(memory, thread));
  [5, 1, 2].forEach((free, thread) => threads[thread].set(free));
  assert.deepEqual(
    [0, 1, 2, 3].map(() => threads[0].claim()),
    [2, 1, 2, -1],
  );
});
