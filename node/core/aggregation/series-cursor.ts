// Lets a client that follows a run fetch only the end of its time series.
//
// A cursor names a number of points and has a checksum of them. Any agent can therefore tell whether the client's points
// are still right, without knowing the client. They change if a report comes late or if an agent is found to be lost.
// In a long run, a second part after a full stop does the same for the per-second points.

import { type Interval, RECENT_SECONDS } from "../../metrics/results.ts";
import type { VuLedger } from "./vu-time.ts";

/** The cursor of a client that reads no points, and so is content with the last few whatever came before them. */
export const ANY_POINTS = "any";

/** The last complete points may still change, which would cost the client the whole series. */
const UNSETTLED_MS = 3000;

/** The checksum covers this many seconds. Agents keep only 20 more, so a client that pauses for longer gets them all. */
const CHECKED_SECONDS = RECENT_SECONDS - 20;

/** `known` points need not be sent, and `next` is the cursor for the client's next request. */
export interface Advance {
  readonly known: number;
  readonly next: string | null;
}

/** This is all that the points are made from, besides the plan. */
export interface PointSources {
  readonly intervals: readonly Interval[];
  readonly vuLedger: VuLedger | null;
  /** Returns the rare events before a point, such as changes of the members, in a form that JSON can hold. */
  eventsBefore(index: number): unknown;
}

/** Advances a cursor in the time series. Every agent has reported on the first `complete` points. */
export function advanceInSeries(
  cursor: string | undefined,
  sources: PointSources,
  complete: number,
  widthMs: number,
): Advance {
  const { intervals, vuLedger, eventsBefore } = sources;
  return advance(cursor?.split(".")[0], complete - Math.ceil(UNSETTLED_MS / widthMs), (count) => {
    let hash = checksumOf(intervals, 0, count);
    if (vuLedger !== null) for (let i = 0; i < count; i++) hash = mix(hash, vuLedger.plannedMs[i]);
    const events = JSON.stringify(eventsBefore(count));
    for (let i = 0; i < events.length; i++) hash = mix(hash, events.charCodeAt(i));
    return hash;
  });
}

/** Advances a cursor in the per-second intervals, of which those before second `complete` are complete. */
export function advanceInSeconds(cursor: string | undefined, seconds: readonly Interval[], complete: number): Advance {
  const checksumAt = (count: number): number => checksumOf(seconds, count - CHECKED_SECONDS, count);
  return advance(cursor?.split(".").at(-1), complete - UNSETTLED_MS / 1000, checksumAt);
}

function advance(cursor: string | undefined, settled: number, checksumAt: (count: number) => number): Advance {
  if (settled <= 0) return { known: 0, next: null };
  if (cursor === ANY_POINTS) return { known: settled, next: null };
  const cursorAt = (count: number): string => `${count}-${(checksumAt(count) >>> 0).toString(36)}`;
  const next = cursorAt(settled);
  if (cursor === next) return { known: settled, next };
  const count = Number.parseInt(cursor ?? "", 10);
  return { known: count > 0 && count < settled && cursor === cursorAt(count) ? count : 0, next };
}

function checksumOf(intervals: readonly Interval[], from: number, to: number): number {
  return intervals.reduce((hash, one) => (one.index >= from && one.index < to ? withInterval(hash, one) : hash), 0);
}

function withInterval(before: number, one: Interval): number {
  let hash = mix(mix(mix(before, one.index), one.started), one.agents);
  hash = mix(mix(mix(hash, one.requests), one.failed), 1024 * one.duration.sum);
  hash = mix(mix(mix(mix(hash, one.vus), one.vuMs), one.strained), one.bottleneck);
  // A query may give a small fraction, so the number of values counts too.
  for (const value of Object.values(one.queried ?? {})) hash = mix(mix(hash, 1), 1024 * value);
  return mix(mix(hash, 1024 * (one.targetCpu ?? 0)), one.targetMemory);
}

/** One step of FNV-1a, with a whole number in the place of a byte. */
function mix(hash: number, value = 0): number {
  return Math.imul(hash ^ value, 16_777_619);
}
