// Defines the duration `forever`, with which a run lasts until it is stopped.

export const FOREVER = "forever";

/**
 * `forever` is represented as ten years. A finite time needs no special case in schedules, signed permits or network
 * messages, and arrivals can still be numbered exactly at up to 28 million per second.
 */
export const FOREVER_MS = 3650 * 86_400_000;

export function isForever(durationMs: number): boolean {
  return durationMs >= FOREVER_MS;
}
