// The time bounds hold only while no agent is short of CPU, which many agents that start on two cores briefly are.

import { setTimeout as sleep } from "node:timers/promises";
import { LEASE_WINDOWS, WINDOW_MS } from "../../node/core/limits.ts";
import { until } from "../support/until.ts";

/** Waits until the swarm has not been slowed down for as long as a lease lasts. `ask` gets `/api/v1/members`. */
export async function untilFullPace(ask: () => Promise<{ slowedBy: number }>): Promise<void> {
  let slowedAtMs = performance.now();
  await until(
    "the swarm is no longer slowed down",
    async () => {
      await sleep(WINDOW_MS);
      if ((await ask()).slowedBy > 1) slowedAtMs = performance.now();
      return performance.now() > slowedAtMs + LEASE_WINDOWS * WINDOW_MS;
    },
    90_000,
  );
}
