// Keeps the results of one script run on this agent, even if the run's sandbox process dies and is replaced.

import { emptyTotals, intervalsOf, mergeInterval, mergeTotals } from "../../metrics/merge.ts";
import { packedPoint } from "../../metrics/packed-sketch.ts";
import { nonEmpty, type Point, type Snapshot, type Totals } from "../../metrics/results.ts";
import { mergeSeries, sortSeries } from "../../metrics/series/merge.ts";
import { FAILURES, type Series, THREAD_CRASH } from "../../metrics/series/series.ts";
import type { WithRanges } from "../../plan/schedule/pools.ts";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { Measured } from "../recording/report.ts";
import { reservedTags, seriesKey } from "../session/keys.ts";
import { applyChanges } from "./list-changes.ts";
import type { ReportMessage } from "./messages.ts";
import { applySeriesChanges } from "./series-changes.ts";

/** The results that one or more sandboxes have reported. The series are kept in `reported` and `all`, not in `totals`. */
interface Results {
  readonly totals: Totals;
  readonly reported: readonly Series[];
  readonly measured: Totals;
  readonly all: readonly Series[];
}

/** The cause is only logged, because it may quote the stderr of the sandbox, in which no secret is masked. */
const CRASH_TAGS = { name: "load thread", status: "0", kind: THREAD_CRASH, reason: "the script's process ended" };

export class RunResults {
  readonly #run: string;
  readonly #member: string;
  readonly #none: Totals;
  /** The sum of the sandboxes that have died, or null if none has. */
  #past: Results | null = null;
  #current: Results;
  /** The time series of all sandboxes together, and that of those which have died. */
  readonly #points = new Map<number, Point>();
  #pastPoints = new Map<number, Point>();
  #threads: Measured["threads"] = [];
  #sequence = 0;

  constructor({ run, plan }: Assignment, member: string) {
    this.#run = run;
    this.#member = member;
    this.#none = emptyTotals(plan.scenarios.length);
    this.#current = this.#empty();
  }

  /** Takes a report of the current sandbox, and returns the agent's snapshot. */
  take({ snapshot, reported, recent, measured, all }: ReportMessage): Snapshot & WithRanges {
    const before = this.#current;
    for (const point of snapshot.points) this.#points.set(point.index, packedPoint(this.#withPast(point)));
    const seconds = applyChanges(before.totals.recent ?? [], recent).map(packedPoint);
    const series = applySeriesChanges(before.all, all);
    this.#threads = measured.threads;
    this.#current = {
      totals: { ...snapshot.totals, ...nonEmpty({ recent: seconds }) },
      reported: applyChanges(series, reported),
      measured: measured.totals,
      all: series,
    };
    const { ranges } = snapshot as WithRanges;
    return { ...this.snapshot(snapshot.atMs, snapshot.done, snapshot.points), ...(ranges && { ranges }) };
  }

  /** Adds a dead sandbox's results to `#past`. Returns the number of iterations that it had in flight. */
  abandon(): number {
    const { totals, measured } = this.#current;
    this.#current = { ...this.#current, totals: interrupted(totals), measured: interrupted(measured) };
    this.#past = this.#sum();
    this.#pastPoints = new Map(this.#points);
    this.#current = this.#empty();
    return totals.scenarios.reduce((sum, one) => sum + one.started - one.completed - one.interrupted, 0);
  }

  /** Records that a sandbox has crashed. Its interrupted iterations count as started, so no ledger shows their loss. */
  countCrash(): void {
    const value = { type: "failures", count: 1, sample: "" } as const;
    const crash = { ...seriesKey(FAILURES, reservedTags(CRASH_TAGS)), value };
    const past = this.#past ?? this.#empty();
    this.#past = { ...past, reported: mergeSeries(past.reported, [crash]), all: sortSeries([...past.all, crash]) };
  }

  /** Builds a snapshot with the intervals in `changed`, or with all of them if `changed` is omitted or the run is `done`. */
  snapshot(atMs: number, done: boolean, changed?: readonly Point[]): Snapshot {
    const { totals, reported } = this.#sum();
    const points = this.#points;
    return {
      run: this.#run,
      member: this.#member,
      sequence: ++this.#sequence,
      atMs,
      done,
      totals: { ...totals, ...nonEmpty({ series: reported }) },
      points: changed === undefined || done ? [...points.values()] : changed.map(({ index }) => points.get(index)!),
    };
  }

  measure(assignment: Assignment): Measured {
    const { measured, all } = this.#sum();
    return { assignment, totals: measured, series: all, threads: this.#threads };
  }

  #empty(): Results {
    return { totals: this.#none, reported: [], measured: this.#none, all: [] };
  }

  #withPast(point: Point): Point {
    const past = this.#pastPoints.get(point.index);
    if (past === undefined) return point;
    const { agents: _agents, ...sum } = intervalsOf([past, point]).reduce(mergeInterval);
    return sum;
  }

  #sum(): Results {
    const [past, current] = [this.#past, this.#current];
    if (past === null) return current;
    return {
      totals: mergeTotals(past.totals, current.totals),
      reported: mergeSeries(past.reported, current.reported),
      measured: mergeTotals(past.measured, current.measured),
      all: sortSeries([...past.all, ...current.all]),
    };
  }
}

function interrupted(totals: Totals): Totals {
  return {
    ...totals,
    scenarios: totals.scenarios.map((one) => ({ ...one, interrupted: one.started - one.completed })),
  };
}
