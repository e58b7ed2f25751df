// Shares an expensive result among concurrent callers and caches it briefly, so that untrusted clients cannot keep the
// agent busy computing it.

/** A result is cached for 9 times as long as it took to compute, so computing takes at most 10% of the time. */
const CACHE_FACTOR = 9;
/** The cache time is capped, so that one slow computation does not leave the result stale for long. */
const MAX_CACHE_MS = 1000;

/**
 * Wraps `make` so that callers share its result for a short time. Failures are not cached. `now` returns milliseconds.
 */
export function singleFlight<T>(make: () => Promise<T>, now: () => number): () => Promise<T> {
  let latest: Promise<T> | null = null;
  let cachedUntilMs = Number.POSITIVE_INFINITY;
  return () => {
    if (latest !== null && now() < cachedUntilMs) return latest;
    const startMs = now();
    cachedUntilMs = Number.POSITIVE_INFINITY;
    const pending = make();
    latest = pending;
    pending.then(
      () => {
        cachedUntilMs = now() + Math.min(MAX_CACHE_MS, CACHE_FACTOR * (now() - startMs));
      },
      () => {
        latest = null;
      },
    );
    return pending;
  };
}
