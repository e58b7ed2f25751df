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
import { withoutExchanges } from "../../metrics/series/examples.ts";
import { Folding } from "../../metrics/series/folding.ts";
import type { Query, Report } from "../frame.ts";
import { MAX_HELD_SERIES } from "../limits.ts";
import type { MemberId, RunId } from "../records.ts";
import { PointChanges } from "./point-changes.ts";
import { SeriesChanges } from "./series-changes.ts";

/** A query with this value as `fromPoint` requests no time series at all. */
export const NO_SERIES = 2 ** 32 - 1;

interface Held {
  /** The newest snapshot without its series, points and per-second intervals, which are in the other fields. */
  readonly latest: Snapshot;
  readonly recent: readonly Interval[];
  readonly series: SeriesChanges;
  readonly folding: Folding;
  readonly points: PointChanges;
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

type Wanted = Required<Pick<Query, "fromPoint" | "sinceMs">> & Pick<Query, "fromSecond" | "isFolded" | "withExchanges">;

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
    const { series: reported = [], recent: seconds = [], ...totals } = snapshot.totals;
    // A report without any series also counts as a delta: it means that no series changed.
    const isDelta = !hasAllSeries(report);
    if (isDelta && series.count + reported.length > MAX_HELD_SERIES) return false;
    if (isDelta) series.addDelta(reported);
    else series.replace(reported, snapshot.sequence);
    const points = held?.points ?? new PointChanges();
    points.add(snapshot);
    members.set(snapshot.member, {
      latest: { ...snapshot, points: [], totals },
      recent: joined(held?.recent ?? [], seconds),
      series,
      folding: held?.folding ?? new Folding(),
      points,
    });
    this.#runs.set(snapshot.run, members);
    return true;
  }

  /** Returns the member's newest stored report, without its series and its time series. */
  latest(run: RunId, member: MemberId): Snapshot | undefined {
    return this.#runs.get(run)?.get(member)?.latest;
  }

  /** Returns the sequence number of the member's newest stored report, or 0 if there is none. */
  sequence(run: RunId, member: MemberId): number {
    return this.latest(run, member)?.sequence ?? 0;
  }

  isDone(run: RunId, member: MemberId): boolean {
    return this.latest(run, member)?.done ?? false;
  }

  /** Returns the delta that a peer holding sequence `since` needs, or null if nothing is newer. */
  after(run: RunId, member: MemberId, since: number): Report | null {
    const held = this.#runs.get(run)?.get(member);
    if (held === undefined || held.latest.sequence <= since) return null;
    const snapshot = latestOf(held);
    const totals = { ...snapshot.totals, ...nonEmpty({ recent: held.recent }) };
    return { since, snapshot: { ...snapshot, totals, points: held.points.from(held.points.firstAfter(since), since) } };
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
  own(run: RunId, member: MemberId, wanted: Wanted): OwnReport | null {
    const { fromPoint, sinceMs, fromSecond = 0, isFolded, withExchanges } = wanted;
    const held = this.#runs.get(run)?.get(member);
    if (held === undefined) return null;
    const { totals: whole, done: isDone, atMs } = latestOf(held, isFolded);
    // Exchanges would make up most of each response during a run. At its end, the history needs them with the summary.
    const isWhole = withExchanges || (isDone && !isFolded) || whole.series === undefined;
    const totals = isWhole ? whole : { ...whole, series: withoutExchanges(whole.series!) };
    if (fromPoint === NO_SERIES) return { totals, points: [], isStale: false, isDone, atMs };
    const { points, seconds } = this.timeSeries(run, member, { fromPoint, fromSecond });
    const isStale = held.points.hasChangedBefore(fromPoint, sinceMs);
    return { totals: { ...totals, ...nonEmpty({ recent: seconds }) }, points, isStale, isDone, atMs };
  }

  /** Returns the end of the time series and of the per-second intervals of a member whose report is stored. */
  timeSeries(
    run: RunId,
    member: MemberId,
    { fromPoint, fromSecond }: Required<Pick<Query, "fromPoint" | "fromSecond">>,
  ): { readonly points: readonly Point[]; readonly seconds: readonly Interval[] } {
    const { points, recent } = this.#runs.get(run)!.get(member)!;
    const seconds = recent.slice(recent.findLastIndex(({ index }) => index < fromSecond) + 1);
    return { points: points.from(fromPoint), seconds };
  }

  /** Returns the index of the earliest point that a member has changed after its report `since`, or Infinity. */
  firstPointAfter(run: RunId, member: MemberId, since: number): number {
    return this.#runs.get(run)?.get(member)?.points.firstAfter(since) ?? Number.POSITIVE_INFINITY;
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
    return this.runs().flatMap((run) => this.of(run).map((snapshot) => ({ since: 0, snapshot })));
  }

  /** Returns the complete snapshot of each member that has reported on a run. */
  of(run: RunId): Snapshot[] {
    return this.members(run).map((member) => this.after(run, member, 0)!.snapshot);
  }

  /** Returns the snapshot of each member that has reported on a run and is not in `except`, without its time series. */
  totalsOf(run: RunId, except: ReadonlySet<MemberId>, isFolded = false): Snapshot[] {
    const all = [...(this.#runs.get(run)?.values() ?? [])];
    return all.filter(({ latest }) => !except.has(latest.member)).map((held) => latestOf(held, isFolded));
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
  const earlier = held.slice(0, held.findLastIndex(({ index }) => index < (later[0]?.index ?? Infinity)) + 1);
  return earlier.concat(later.map(packedPoint)).slice(-RECENT_SECONDS);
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
