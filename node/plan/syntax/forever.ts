// Defines the duration `forever`, with which a run lasts until it is stopped.

export const FOREVER = "forever";

/**
 * `forever` stands for ten years. A finite time keeps schedules, permits and the wire as they are, and arrivals can
 * still be numbered exactly at 28 million a second.
 */
export const FOREVER_MS = 3650 * 86_400_000;

export function isForever(durationMs: number): boolean {
  return durationMs >= FOREVER_MS;
}
