// Stores the newest report of each agent on each run: this agent's own, replicas for neighbours, and gathered reports.

import { packedPoint } from "../../metrics/packed-sketch.ts";
import {
  type Interval,
  nonEmpty,
  type Point,
  RECENT_SECONDS,
  type Snapshot,
  type Totals,
} from "../../metrics/results.ts";
import { Folding } from "../../metrics/series/folding.ts";
import type { Query, Report } from "../frame.ts";
import { MAX_HELD_SERIES } from "../limits.ts";
import type { MemberId, RunId } from "../records.ts";
import { SeriesChanges } from "./series-changes.ts";
import { NO_SERIES } from "./series.ts";

interface Held {
  /** The newest snapshot without its series and points, which are stored in `series` and `points`. */
  latest: Snapshot;
  readonly series: SeriesChanges;
  readonly folding: Folding;
  /** The newest point of each time interval, with the sequence number and swarm time of the report that carried it. */
  readonly points: Map<number, { readonly point: Point; readonly sequence: number; readonly atMs: number }>;
}

/** The results that an agent reports about itself. */
export interface OwnReport {
  readonly totals: Totals;
  /** The points of the time series, starting at the requested interval. */
  readonly points: readonly Point[];
  /** True if a point before the requested interval has changed. */
  readonly isStale: boolean;
  readonly isDone: boolean;
  /** The swarm time at which the report was made. */
  readonly atMs: number;
}

type Wanted = Required<Pick<Query, "fromPoint" | "sinceMs">> & Pick<Query, "fromSecond" | "isFolded">;

export function hasAllSeries({ snapshot, isSeriesDelta }: Report): boolean {
  return isSeriesDelta !== true && (snapshot.totals.series?.length ?? 0) > 0;
}

export class Reports {
  readonly #runs = new Map<RunId, Map<MemberId, Held>>();

  /**
   * Applies a report on top of the stored one. Returns false, and changes nothing, if the report is old or leaves a
   * gap.
   */
  add(report: Report): boolean {
    const { snapshot, since } = report;
    const members = this.#runs.get(snapshot.run) ?? new Map<MemberId, Held>();
    const held = members.get(snapshot.member);
    const known = held?.latest.sequence ?? 0;
    if (snapshot.sequence <= known || since > known) return false;
    const series = held?.series ?? new SeriesChanges();
    const { series: reported = [], ...totals } = snapshot.totals;
    // A report without any series also counts as a delta: it means that no series changed.
    const isDelta = !hasAllSeries(report);
    if (isDelta && series.count + reported.length > MAX_HELD_SERIES) return false;
    if (isDelta) series.addDelta(reported);
    else series.replace(reported, snapshot.sequence);
    const recent = joined(held?.latest.totals.recent ?? [], snapshot.totals.recent ?? []);
    const latest = { ...snapshot, points: [], totals: { ...totals, ...nonEmpty({ recent }) } };
    const points = held?.points ?? new Map();
    for (const point of snapshot.points)
      points.set(point.index, { point: packedPoint(point), sequence: snapshot.sequence, atMs: snapshot.atMs });
    if (held === undefined) members.set(snapshot.member, { latest, series, folding: new Folding(), points });
    else held.latest = latest;
    this.#runs.set(snapshot.run, members);
    return true;
  }

  /** Returns the sequence number of the member's newest stored report, or 0 if there is none. */
  sequence(run: RunId, member: MemberId): number {
    return this.#runs.get(run)?.get(member)?.latest.sequence ?? 0;
  }

  isDone(run: RunId, member: MemberId): boolean {
    return this.#runs.get(run)?.get(member)?.latest.done ?? false;
  }

  /** Returns the delta that a peer holding sequence `since` needs, or null if nothing is newer. */
  after(run: RunId, member: MemberId, since: number): Report | null {
    const held = this.#runs.get(run)?.get(member);
    if (held === undefined || held.latest.sequence <= since) return null;
    const points: Point[] = [];
    for (const { point, sequence } of held.points.values()) if (sequence > since) points.push(point);
    return { since, snapshot: { ...latestOf(held), points } };
  }

  /**
   * Returns a report like `after`, but with only the series that changed. Only the report's author may call this,
   * because a replica has not seen every report, and so does not know every series that the receiver may hold.
   */
  changesAfter(run: RunId, self: MemberId, since: number): Report | null {
    const whole = this.after(run, self, since);
    const report = whole === null || since === 0 ? whole : withNewSeconds(whole);
    if (report?.snapshot.totals.series === undefined || since === 0) return report;
    const series = this.#runs.get(run)!.get(self)!.series.after(since);
    if (series === null) return report;
    const { snapshot } = report;
    return { since, snapshot: { ...snapshot, totals: { ...snapshot.totals, series } }, isSeriesDelta: true };
  }

  /**
   * Returns a member's totals, its time series from `fromPoint` on, and whether an earlier point has changed since
   * `sinceMs`. Returns null if no report of the member is stored.
   */
  own(run: RunId, member: MemberId, { fromPoint, sinceMs, fromSecond = 0, isFolded }: Wanted): OwnReport | null {
    const held = this.#runs.get(run)?.get(member);
    if (held === undefined) return null;
    const points: Point[] = [];
    let isStale = false;
    for (const { point, atMs } of held.points.values()) {
      if (point.index >= fromPoint) points.push(point);
      else if (atMs >= sinceMs) isStale = true;
    }
    points.sort((a, b) => a.index - b.index);
    const { totals: all, done, atMs } = latestOf(held, isFolded);
    const { recent = [], ...bare } = all;
    const totals =
      fromPoint === NO_SERIES
        ? bare
        : { ...bare, ...nonEmpty({ recent: recent.filter(({ index }) => index >= fromSecond) }) };
    return { totals, points, isStale, isDone: done, atMs };
  }

  /** Returns how many of a member's series a query with `isFolded` would merge, rather than send one by one. */
  foldableCount(run: RunId, member: MemberId): number {
    const held = this.#runs.get(run)?.get(member);
    held?.folding.of(held.series.all);
    return held?.folding.count ?? 0;
  }

  /** Returns the runs for which reports are stored. */
  runs(): RunId[] {
    return [...this.#runs.keys()];
  }

  /** Returns the members whose reports on a run are stored. */
  members(run: RunId): MemberId[] {
    return [...(this.#runs.get(run)?.keys() ?? [])];
  }

  /** Returns every stored report on every run, as complete reports rather than deltas. */
  all(): Report[] {
    return [...this.#runs.keys()].flatMap((run) => this.of(run)).map((snapshot) => ({ since: 0, snapshot }));
  }

  /** Returns the complete snapshot of each member that has reported on a run and is not in `except`. */
  of(run: RunId, except?: ReadonlySet<MemberId>, isFolded = false): Snapshot[] {
    const snapshots: Snapshot[] = [];
    for (const held of this.#runs.get(run)?.values() ?? []) {
      if (except?.has(held.latest.member)) continue;
      const points = [...held.points.values()].map((entry) => entry.point);
      snapshots.push({ ...latestOf(held, isFolded), points: points.sort((a, b) => a.index - b.index) });
    }
    return snapshots;
  }

  forget(run: RunId): void {
    this.#runs.delete(run);
  }
}

function latestOf({ latest, series: { all }, folding }: Held, isFolded = false): Snapshot {
  return { ...latest, totals: { ...latest.totals, ...nonEmpty({ series: isFolded ? folding.of(all) : all }) } };
}

/** Appends a later report's per-second intervals to the stored ones, and keeps the last `RECENT_SECONDS`. */
function joined(held: readonly Interval[], later: readonly Interval[]): readonly Interval[] {
  const earlier = held.filter(({ index }) => index < (later[0]?.index ?? Infinity));
  return [...earlier, ...later.map(packedPoint)].slice(-RECENT_SECONDS);
}

/**
 * Drops the per-second intervals that the receiver already has. Keeps one interval for each report after `since`, and
 * three more in case the engine stalled.
 */
function withNewSeconds(report: Report): Report {
  const { since, snapshot } = report;
  const recent = snapshot.totals.recent?.slice(since - snapshot.sequence - 3);
  return recent === undefined
    ? report
    : { ...report, snapshot: { ...snapshot, totals: { ...snapshot.totals, recent } } };
}
