// Provides the timeout for requests that take long, such as those for which an agent queries its whole swarm.

import { type Endpoint, fetchFrom } from "./endpoint.ts";

const PROBE_EVERY_MS = 1000;
/** The overall limit is twice the time that a gather takes at the highest round-trip time that a swarm supports. */
const MAX_MS = 60_000;

export interface Timeout {
  readonly signal: AbortSignal;
  end(): void;
}

/** Returns a signal that aborts after `maxMs`, or when the agent fails to respond to a liveness probe within `timeoutMs`. */
export function whileAlive(route: () => Promise<Endpoint>, timeoutMs: number, maxMs = MAX_MS): Timeout {
  const controller = new AbortController();
  const sinceMs = performance.now();
  let isProbing = false;
  const probe = async (): Promise<void> => {
    if (performance.now() - sinceMs > maxMs) {
      const seconds = Math.round(maxMs / 1000);
      return controller.abort(new Error(`the agent is alive, but has not sent its response within ${seconds} s`));
    }
    // Each further probe would need a connection of its own, which makes a late agent later.
    if (isProbing) return;
    isProbing = true;
    try {
      const response = await fetchFrom(await route(), "/livez", { signal: AbortSignal.timeout(timeoutMs) });
      await response.body?.cancel();
    } catch (error) {
      const isLate = error instanceof Error && error.name === "TimeoutError";
      controller.abort(isLate ? new Error(`no response within ${Math.round(timeoutMs / 1000)} s`) : error);
    }
    isProbing = false;
  };
  const timer = setInterval(probe, PROBE_EVERY_MS);
  return { signal: controller.signal, end: () => clearInterval(timer) };
}
