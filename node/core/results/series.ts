// Caches the older intervals of a run's time series on the querying agent, so that later queries fetch only new ones.

import { packedPoint } from "../../metrics/packed-sketch.ts";
import { type Interval, intervalMs, LAST_INTERVAL, RECENT_SECONDS } from "../../metrics/results.ts";
import { durationMs } from "../../plan/schedule/duration.ts";
import type { Part } from "../frame.ts";
import { SETTLED_MS } from "../limits.ts";
import type { MemberId, RunId, RunRecord } from "../records.ts";

/** A query with this value as `fromPoint` requests no time series at all. */
export const NO_SERIES = 2 ** 32 - 1;

interface Kept {
  /** The intervals before this index are cached. */
  readonly fromPoint: number;
  /** A member that has changed a cached interval since this swarm time must mark its response as stale. */
  readonly sinceMs: number;
  /** The sorted, comma-separated ids of the members whose results are in the cached intervals. */
  readonly members: string;
  readonly intervals: readonly Interval[];
  /** A long run's per-second intervals before this index are cached, or they would make up most of each response. */
  readonly fromSecond: number;
  readonly recent: readonly Interval[];
}

const NOTHING: Kept = { fromPoint: 0, sinceMs: 0, members: "", intervals: [], fromSecond: 0, recent: [] };

/**
 * Caches the intervals older than `SETTLED_MS`. A sum cannot be corrected, so the whole series is fetched again if a
 * cached interval or the set of reporting members changes.
 */
export class Series {
  readonly #kept = new Map<RunId, Kept>();

  wanted(run: RunId): Pick<Kept, "fromPoint" | "sinceMs" | "fromSecond"> {
    const { fromPoint, sinceMs, fromSecond } = this.#kept.get(run) ?? NOTHING;
    return { fromPoint, sinceMs, fromSecond };
  }

  /**
   * Joins the cached intervals and the response to a query that started at `fromPoint` into the whole series. Returns
   * null if the cache does not match the response.
   */
  complete(
    run: RunRecord,
    fromPoint: number,
    response: Pick<Part, "intervals" | "isStale" | "totals">,
    reported: ReadonlySet<MemberId>,
    askedAtMs: number,
  ): Pick<Kept, "intervals" | "recent"> | null {
    const { id, plan } = run.spec;
    const kept = this.#kept.get(id) ?? NOTHING;
    const members = [...reported].sort().join();
    const fits = kept.fromPoint === fromPoint && kept.members === members && !response.isStale;
    if (fromPoint > 0 && !fits) {
      this.#kept.delete(id);
      return null;
    }
    const intervals = fromPoint > 0 ? [...kept.intervals, ...response.intervals] : response.intervals;
    const cached = fromPoint > 0 ? kept : NOTHING;
    const fresh = (response.totals.recent ?? []).filter(({ index }) => index >= cached.fromSecond);
    const recent = [...cached.recent, ...fresh].slice(-RECENT_SECONDS);
    const startAtMs = run.control.startAtMs ?? askedAtMs;
    const settled = Math.min(
      LAST_INTERVAL,
      Math.floor((askedAtMs - startAtMs - SETTLED_MS) / intervalMs(durationMs(plan))),
    );
    if (settled <= 0) return { intervals, recent };
    const sinceMs = askedAtMs - REPORTED_WITHIN_MS;
    const before = intervals.filter(({ index }) => index < settled).map(packedPoint);
    const fromSecond = Math.max(0, (recent.at(-1)?.index ?? 0) - SETTLED_MS / 1000);
    const seconds = recent.filter(({ index }) => index < fromSecond).map(packedPoint);
    this.#kept.set(id, { fromPoint: settled, sinceMs, members, intervals: before, fromSecond, recent: seconds });
    return { intervals, recent };
  }

  forget(run: RunId): void {
    this.#kept.delete(run);
  }
}

/** The maximum delay between a report's timestamp and its appearance in the agent's responses. */
const REPORTED_WITHIN_MS = 1000;
