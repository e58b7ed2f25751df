// Computes the delay before a push is retried: exponential backoff with full jitter, and never less than Retry-After.

export interface BackoffLimits {
  /** The upper bound of the first delay. The bound doubles with every attempt. */
  readonly firstMs: number;
  /** The upper bound of the delay stops doubling at this value. */
  readonly maxMs: number;
}

/**
 * The delay is capped at 30 s, so a receiver that recovers is noticed within half a minute. At that cap, 200 agents
 * retry 13 times per second in total.
 */
export const BACKOFF: BackoffLimits = { firstMs: 500, maxMs: 30_000 };

/** The shortest delay. A random delay can be close to 0, which would retry an overloaded receiver immediately. */
const MIN_MS = 50;
/** Retry-After is capped at this value, because a longer one is either a mistake or effectively a refusal. */
const MAX_RETRY_AFTER_MS = 300_000;

/**
 * Returns a random delay between zero and the bound, so that agents that failed together do not retry together (full
 * jitter; Brooker, "Exponential Backoff And Jitter"). `attempt` counts from 0, `random` is in [0, 1), and
 * `retryAfterMs` is null if the receiver sent no Retry-After.
 */
export function backoffMs(attempt: number, random: number, retryAfterMs: number | null, limits = BACKOFF): number {
  const bound = Math.min(limits.maxMs, limits.firstMs * 2 ** Math.min(attempt, 30));
  const jitterMs = Math.max(Math.min(MIN_MS, limits.firstMs), random * bound);
  return retryAfterMs === null ? jitterMs : Math.min(retryAfterMs, MAX_RETRY_AFTER_MS) + jitterMs;
}

/**
 * Converts a Retry-After header (seconds or a date) to milliseconds. Returns null if the header is missing or invalid.
 */
export function retryAfterMs(header: string | null, nowMs: number): number | null {
  if (header === null) return null;
  const text = header.trim();
  if (/^\d+$/.test(text)) return Number(text) * 1000;
  const atMs = /^[A-Z][a-z]{2}, /.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(atMs) ? null : Math.max(0, atMs - nowMs);
}
