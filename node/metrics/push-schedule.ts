// Schedules metric pushes. Each agent has a fixed offset within the interval, so the agents' pushes are spread evenly.

/**
 * Returns the milliseconds from `nowMs` until this instance's next push, which is always more than half an interval
 * away.
 */
export function untilPush(nowMs: number, intervalMs: number, instance: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < instance.length; i++) hash = Math.imul(hash ^ instance.charCodeAt(i), 0x01000193) >>> 0;
  // The hash is mixed once more because the low bits of FNV-1a are poorly distributed.
  const offsetMs = ((Math.imul(hash, 2654435769) >>> 0) / 2 ** 32) * intervalMs;
  const sinceMs = (((nowMs - offsetMs) % intervalMs) + intervalMs) % intervalMs;
  const waitMs = intervalMs - sinceMs;
  return waitMs > intervalMs / 2 ? waitMs : waitMs + intervalMs;
}
