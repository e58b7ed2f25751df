// Provides the timeout for requests that an agent can respond to only after it has queried its whole swarm.

const PROBE_EVERY_MS = 1000;
/** The overall limit is twice the time that a gather takes at the highest round-trip time that a swarm supports. */
const MAX_MS = 60_000;

export interface Timeout {
  readonly signal: AbortSignal;
  end(): void;
}

/** Returns a signal that aborts when the agent at `base` fails to respond to a liveness probe within `timeoutMs`. */
export function whileAlive(base: string, timeoutMs: number): Timeout {
  const controller = new AbortController();
  const sinceMs = performance.now();
  const probe = async (): Promise<void> => {
    if (performance.now() - sinceMs > MAX_MS) {
      return controller.abort(new Error(`the agent is alive, but has not sent its response within ${MAX_MS / 1000} s`));
    }
    try {
      const response = await fetch(`${base}/livez`, { redirect: "error", signal: AbortSignal.timeout(timeoutMs) });
      await response.body?.cancel();
    } catch (error) {
      controller.abort(error);
    }
  };
  const timer = setInterval(probe, PROBE_EVERY_MS);
  return { signal: controller.signal, end: () => clearInterval(timer) };
}
