// Lets a client that follows a run fetch only the end of its time series.
//
// A cursor names a number of points and has a checksum of them. Any agent can therefore tell whether the client's points
// are still right, without knowing the client. They change if a report comes late or if an agent is found to be lost.

import type { Interval } from "../../metrics/results.ts";
import type { VuLedger } from "./vu-time.ts";

/** The cursor of a client that reads no points, and so is content with the last few whatever came before them. */
export const ANY_POINTS = "any";

/** The last complete points may still change, which would cost the client the whole series. */
const UNSETTLED_MS = 3000;

/** This is all that the points are made from, besides the plan. */
export interface PointSources {
  readonly intervals: readonly Interval[];
  readonly vuLedger: VuLedger | null;
  /** Returns the rare events before a point, such as changes of the members, in a form that JSON can hold. */
  eventsBefore(index: number): unknown;
}

/**
 * Returns how many points the client with `cursor` has already, and its next cursor. Every agent has reported on the
 * first `complete` points.
 */
export function advanceCursor(
  cursor: string | undefined,
  sources: PointSources,
  complete: number,
  widthMs: number,
): { readonly known: number; readonly next: string | null } {
  const settled = complete - Math.ceil(UNSETTLED_MS / widthMs);
  if (settled <= 0) return { known: 0, next: null };
  if (cursor === ANY_POINTS) return { known: settled, next: null };
  const next = cursorAt(settled, sources);
  if (cursor === next) return { known: settled, next };
  const count = Number.parseInt(cursor ?? "", 10);
  return { known: count > 0 && count < settled && cursor === cursorAt(count, sources) ? count : 0, next };
}

function cursorAt(count: number, { intervals, vuLedger, eventsBefore }: PointSources): string {
  let hash = 0;
  for (let i = 0; i < intervals.length && intervals[i]!.index < count; i++) hash = withInterval(hash, intervals[i]!);
  for (let i = 0; vuLedger !== null && i < count; i++) hash = mix(hash, vuLedger.plannedMs[i]);
  const events = JSON.stringify(eventsBefore(count));
  for (let i = 0; i < events.length; i++) hash = mix(hash, events.charCodeAt(i));
  return `${count}-${(hash >>> 0).toString(36)}`;
}

function withInterval(before: number, one: Interval): number {
  let hash = mix(mix(mix(before, one.index), one.started), one.agents);
  hash = mix(mix(mix(hash, one.requests), one.failed), 1024 * one.duration.sum);
  hash = mix(mix(mix(mix(hash, one.vus), one.vuMs), one.strained), one.bottleneck);
  return mix(mix(hash, 1024 * (one.targetCpu ?? 0)), one.targetMemory);
}

/** One step of FNV-1a, with a whole number in the place of a byte. */
function mix(hash: number, value = 0): number {
  return Math.imul(hash ^ value, 16_777_619);
}
