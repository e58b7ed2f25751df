// Keeps the sum of a run's time series on the querying agent, so that later queries fetch and add only its last intervals.

import { intervalsOf, mergeIntervals } from "../../metrics/merge.ts";
import { packedPoint } from "../../metrics/packed-sketch.ts";
import { type Interval, intervalMs, LAST_INTERVAL, RECENT_SECONDS } from "../../metrics/results.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import type { Part } from "../frame.ts";
import { SETTLED_MS } from "../limits.ts";
import type { MemberId, RunId, RunRecord } from "../records.ts";
import type { Reports } from "./reports.ts";

/** The maximum delay between a report's timestamp and its appearance in the agent's responses. */
const REPORTED_WITHIN_MS = 1000;

interface Sums {
  readonly intervals: readonly Interval[];
  readonly recent: readonly Interval[];
}

interface Kept extends Sums {
  /** The intervals before this index are kept. */
  readonly fromPoint: number;
  /** A member that has changed a kept interval since this swarm time must mark its response as stale. */
  readonly sinceMs: number;
  /** Names the members whose results are in the kept intervals. */
  readonly members: string;
  /** For each member that did not respond, the sequence number of the stored report that was added instead. */
  readonly sequences: ReadonlyMap<MemberId, number>;
  /** A long run's per-second intervals before this index are kept, or they would make up most of each response. */
  readonly fromSecond: number;
}

const NOTHING: Kept = {
  fromPoint: 0,
  sinceMs: 0,
  members: "",
  sequences: new Map(),
  intervals: [],
  fromSecond: 0,
  recent: [],
};

/**
 * Keeps the intervals that have settled. A sum cannot be corrected, so the whole series is fetched again if a kept
 * interval or the set of reporting members changes.
 */
export class Series {
  readonly #reports: Reports;
  readonly #kept = new Map<RunId, Kept>();

  constructor(reports: Reports) {
    this.#reports = reports;
  }

  wanted(run: RunId): Pick<Kept, "fromPoint" | "sinceMs" | "fromSecond"> {
    const { fromPoint, sinceMs, fromSecond } = this.#kept.get(run) ?? NOTHING;
    return { fromPoint, sinceMs, fromSecond };
  }

  /**
   * Returns the whole series: the kept intervals, the response to a query that started at `fromPoint`, and the stored
   * reports of the members that are not in `reported`. Returns null if the kept intervals are out of date.
   */
  complete(
    run: RunRecord,
    fromPoint: number,
    response: Pick<Part, "intervals" | "isStale" | "totals">,
    reported: ReadonlySet<MemberId>,
    askedAtMs: number,
  ): Sums | null {
    const { id, plan } = run.spec;
    const kept = (fromPoint > 0 && this.#kept.get(id)) || NOTHING;
    const absent = this.#reports.members(id).filter((member) => !reported.has(member));
    const members = `${[...reported].sort().join()} ${absent.join()}`;
    const hasChanged = (member: MemberId): boolean =>
      this.#reports.firstPointAfter(id, member, kept.sequences.get(member) ?? 0) < fromPoint;
    const fits = kept.fromPoint === fromPoint && kept.members === members && !response.isStale;
    if (fromPoint > 0 && (!fits || absent.some(hasChanged))) {
      this.#kept.delete(id);
      return null;
    }
    const fresh = this.#freshOf(id, kept, response, absent);
    const intervals = kept.intervals.concat(fresh.intervals);
    const recent = kept.recent.concat(fresh.recent).slice(-RECENT_SECONDS);
    const widthMs = intervalMs(maxDurationMs(plan));
    // Every report carries the previous interval too, so a wide interval goes on changing for longer than `SETTLED_MS`.
    const settledMs = askedAtMs - Math.max(SETTLED_MS, widthMs + REPORTED_WITHIN_MS);
    const settled = Math.min(LAST_INTERVAL, Math.floor((settledMs - (run.control.startAtMs ?? askedAtMs)) / widthMs));
    if (settled <= 0) return { intervals, recent };
    const fromSecond = Math.max(0, (recent.at(-1)?.index ?? 0) - SETTLED_MS / 1000);
    this.#kept.set(id, {
      fromPoint: settled,
      sinceMs: askedAtMs - REPORTED_WITHIN_MS,
      members,
      sequences: new Map(absent.map((member) => [member, this.#reports.sequence(id, member)])),
      intervals: packedBefore(intervals, settled, fresh.intervals.length),
      fromSecond,
      recent: packedBefore(recent, fromSecond, fresh.recent.length),
    });
    return { intervals, recent };
  }

  forget(run: RunId): void {
    this.#kept.delete(run);
  }

  /** Adds up what follows the kept intervals. */
  #freshOf(run: RunId, kept: Kept, response: Pick<Part, "intervals" | "totals">, absent: readonly MemberId[]): Sums {
    let intervals: readonly Interval[] = response.intervals.filter(({ index }) => index >= kept.fromPoint);
    let recent: readonly Interval[] = (response.totals.recent ?? []).filter(({ index }) => index >= kept.fromSecond);
    for (const member of absent) {
      const { points, seconds } = this.#reports.timeSeries(run, member, kept);
      intervals = mergeIntervals(intervals, intervalsOf(points));
      recent = mergeIntervals(recent, seconds);
    }
    return { intervals, recent };
  }
}

/** Returns the intervals before index `end`, all packed. Only the last `fresh` of them are not packed yet. */
function packedBefore(intervals: readonly Interval[], end: number, fresh: number): Interval[] {
  const before = intervals.slice(0, intervals.findLastIndex(({ index }) => index < end) + 1);
  for (let i = Math.max(0, intervals.length - fresh); i < before.length; i++) before[i] = packedPoint(before[i]!);
  return before;
}
