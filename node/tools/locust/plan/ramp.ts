// Turns Locust's user counts and spawn rates into stages.

import { vusAt } from "../../../plan/schedule/vu-time.ts";
import type { RampingVusExecutor } from "../../../plan/types.ts";
import type { UsersChange } from "./types.ts";

/** A plan with a locustfile has one scenario of this name. */
export const LOCUST_SCENARIO = "locust";

type Stage = RampingVusExecutor["stages"][number];

/** Builds the executor. As in Locust, users start in one batch per second, and the first batch starts immediately. */
export function executorOf(changes: readonly UsersChange[], durationMs: number, stopMs: number): RampingVusExecutor {
  const stages: Stage[] = [];
  const hold = (ms: number, target: number): unknown => ms > 0 && stages.push({ durationMs: ms, target });
  const executor = { kind: "ramping-vus", startVUs: 0, stages, gracefulRampDownMs: stopMs } as const;
  hold(Math.min(durationMs, changes[0]?.atMs ?? durationMs), 0);
  let from = 0;
  for (const [i, { atMs, users, spawnRate }] of changes.entries()) {
    const leftMs = Math.min(durationMs, changes[i + 1]?.atMs ?? durationMs) - atMs;
    if (leftMs <= 0) continue;
    const vus = Math.max(1, Math.floor(spawnRate));
    const steps = { vus, everyMs: (1000 * vus) / spawnRate };
    const rampMs = Math.min(
      leftMs,
      Math.ceil(Math.max(0, Math.ceil(Math.abs(users - from) / vus) - 1) * steps.everyMs),
    );
    const ramp = { durationMs: rampMs, target: users, steps };
    // If the next change interrupts the ramp, the ramp ends at the user count that it has reached by then.
    const target = rampMs < leftMs ? users : vusAt({ ...executor, startVUs: from, stages: [ramp] }, rampMs - 0.001);
    if (target !== from) stages.push({ ...ramp, target });
    hold(target === from ? leftMs : leftMs - rampMs, target);
    from = target;
  }
  return executor;
}
