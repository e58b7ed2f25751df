// Tests constant pacing: its arithmetic in virtual time, and its effect on a target in a real load thread.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PacedUsers } from "../../../node/engine/executors/paced-users.ts";
import { planOf, run, scenario, startTarget, step } from "../support.ts";

test("a start that a timer delayed keeps the rhythm, and a long iteration is not made up for", () => {
  const paced = new PacedUsers(1_000);
  const user = { dueMs: Number.NEGATIVE_INFINITY, isPaced: false };
  const dueTimes = [0, 1_002, 3_500].map((nowMs) => {
    paced.onStart(user, nowMs);
    return user.dueMs;
  });
  assert.deepEqual(dueTimes, [1_000, 2_000, 4_500]);
  const released = [];
  for (const nowMs of [4_499, 4_500, 9_000]) paced.release(nowMs, () => released.push(nowMs));
  assert.deepEqual([released, paced.nextAtMs], [[4_500], Number.POSITIVE_INFINITY]);
});

test(
  "paced VUs start at most once per period, and the wait neither counts nor delays the end",
  { timeout: 50_000 },
  async () => {
    await using target = await startTarget();
    const paced = (name, executor, pacingMs) =>
      scenario(executor, [step(`/${name}`)], { name, pacingMs, gracefulStopMs: 600_000 });
    const fixed = (kind, vus, iterations) => ({ kind, vus, iterations, maxDurationMs: 600_000 });
    const beganMs = performance.now();
    const { last } = await run(
      planOf(
        target.url,
        paced("constant", { kind: "constant-vus", vus: 2, durationMs: 1_900 }, 500),
        paced("once", { kind: "constant-vus", vus: 1, durationMs: 1_900 }, 600_000),
        paced("each", fixed("per-vu-iterations", 2, 3), 1_000),
        paced("shared", fixed("shared-iterations", 3, 3), 300_000),
      ),
    );
    const count = (name) => target.seen.filter((url) => url === `/${name}`).length;
    assert.deepEqual([count("once"), count("each"), count("shared")], [1, 6, 3]);
    assert.ok(count("constant") > 2 && count("constant") <= 8, String(count("constant")));
    assert.ok(performance.now() - beganMs >= 2_000);
    assert.deepEqual(
      last.totals.scenarios.map(({ interrupted }) => interrupted),
      [0, 0, 0, 0],
    );
  },
);
