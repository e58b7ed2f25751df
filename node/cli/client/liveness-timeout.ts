// How long an answer is waited for that an agent has to gather from its whole swarm first.

const ASK_EVERY_MS = 1000;
/** Of agents that are as far from each other as the swarm allows for it takes half of this. */
const MAX_MS = 60_000;

export interface Timeout {
  readonly signal: AbortSignal;
  end(): void;
}

/** Lasts while the agent at the origin `base` answers within `timeoutMs` that it lives. */
export function whileAlive(base: string, timeoutMs: number): Timeout {
  const over = new AbortController();
  const sinceMs = performance.now();
  const look = async (): Promise<void> => {
    if (performance.now() - sinceMs > MAX_MS) {
      return over.abort(new Error(`it lives, but has not answered for ${MAX_MS / 1000} s`));
    }
    try {
      const response = await fetch(`${base}/livez`, { redirect: "error", signal: AbortSignal.timeout(timeoutMs) });
      await response.body?.cancel();
    } catch (error) {
      over.abort(error);
    }
  };
  const timer = setInterval(look, ASK_EVERY_MS);
  return { signal: over.signal, end: () => clearInterval(timer) };
}
