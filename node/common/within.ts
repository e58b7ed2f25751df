// Limits the wait for work that the caller can do without.

import { setTimeout as sleep } from "node:timers/promises";

/** Resolves to the result of `work`, or to null if it fails or takes too long. */
export async function within<T>(timeoutMs: number, work: Promise<T>): Promise<T | null> {
  const ended = new AbortController();
  try {
    return await Promise.race([work, sleep(timeoutMs, null, { signal: ended.signal })]);
  } catch {
    return null;
  } finally {
    ended.abort();
  }
}
