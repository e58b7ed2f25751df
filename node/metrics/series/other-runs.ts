// Names the series in which a run's reports tell of other runs.

import { INTERNAL_PREFIX } from "./series.ts";

/**
 * This gauge spans the times at which the run of the tags `run` and `owner` was active too. The tag `target` has one
 * host and port to which that run sent load, or is empty if none is known.
 */
export const OVERLAPS = `${INTERNAL_PREFIX}overlaps`;

/** The runs on one agent compete for these. */
export const SHARED_RESOURCES = ["cpu", "memory", "connections"] as const;
export type SharedResource = (typeof SHARED_RESOURCES)[number];

/** Returns the key of `PER_SECOND.taken` for the seconds in which `run` took most of a resource. */
export function takenKeyOf(resource: SharedResource, run: string): string {
  return `${resource} ${run}`;
}

/** Returns the value of the tag `target` for an origin. The scheme is left out, because one port may serve several. */
export function hostAndPortOf(origin: string): string {
  const url = URL.parse(origin);
  return url === null ? "" : `${url.hostname}:${url.port || (/^(https|wss):$/.test(url.protocol) ? 443 : 80)}`;
}
