// Merges the shared counters (arenas) of an agent's load threads into that agent's report on one run.

import { emptyTotals, mergeRefusals, mergeTotals } from "../../metrics/merge.ts";
import { packed } from "../../metrics/packed-sketch.ts";
import { intervalMs, nonEmpty, nonZero, type Point, type Snapshot, type Totals } from "../../metrics/results.ts";
import { GENERATOR_VERDICTS, worstVerdict } from "../../metrics/self-diagnosis.ts";
import type { Series } from "../../metrics/series/series.ts";
import { differenceOf, EMPTY_SKETCH, mergeSketch, type SketchData } from "../../metrics/sketch.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { Plan } from "../../plan/types.ts";
import type { ArenaShape } from "./arena-layout.ts";
import { allocateArena, Arena, type ArenaMemory, sumCounts } from "./arena.ts";
import { type MonitoredThread, type ThreadDiagnosis, RunDiagnosis } from "./diagnosis.ts";
import { IntervalChanges } from "./interval-changes.ts";
import { RecentSeconds } from "./recent-seconds.ts";
import { SeriesReader } from "./series-reader.ts";
import { shapeOf } from "./shape.ts";

/** The tolerance for floating-point error when sums of differences of swarm times are rounded to milliseconds. */
const TIME_ERROR_MS = 0.01;

/** This agent's cumulative counts for a run, which it exports as its own metrics. */
export interface Measured {
  readonly assignment: Assignment;
  /** Only `scenarios` and `refusals` are filled in here. */
  readonly totals: Totals;
  /** All series of all threads. The limit on reported series is not applied, so a count never moves to another series. */
  readonly series: readonly Series[];
  /** The diagnosis of each load thread for the latest second of the run. */
  readonly threads: readonly ThreadDiagnosis[];
}

export class RunReport {
  readonly shape: ArenaShape;
  readonly #run: string;
  readonly #member: string;
  readonly #plan: Plan;
  readonly #startAtMs: number;
  readonly #widthMs: number;
  readonly #arenas: Arena[] = [];
  readonly #changes: IntervalChanges[] = [];
  readonly #series: SeriesReader;
  /** Per-second counts for live figures. Null if the run's intervals are already one second wide. */
  readonly #recent: RecentSeconds | null;
  #sequence = 0;
  #reportedTotals: Totals | null = null;
  /** The index of the last interval in the previous report. */
  #reported = 0;
  /** The counts that each interval had when it was last sent. */
  readonly #sent: string[] = [];
  /** `#overall` holds all request durations sampled so far, and `#durations` splits them by interval. */
  #overall: SketchData = EMPTY_SKETCH;
  readonly #durations: SketchData[] = [];
  readonly #diagnosis = new RunDiagnosis();
  #threads: readonly ThreadDiagnosis[] = [];
  /** For each interval, the number of seconds that got each verdict, in the order of GENERATOR_VERDICTS. */
  readonly #verdicts: number[][] = [];
  /** The highest number of started iterations that `measure` has returned for each scenario. */
  readonly #exportedStarts: number[] = [];

  constructor(run: string, member: string, plan: Plan, startAtMs: number) {
    this.shape = shapeOf(plan);
    this.#run = run;
    this.#member = member;
    this.#series = new SeriesReader(member);
    this.#plan = plan;
    this.#startAtMs = startAtMs;
    this.#widthMs = intervalMs(maxDurationMs(plan));
    this.#recent = this.#widthMs > 1000 ? new RecentSeconds(startAtMs) : null;
  }

  /** Allocates the shared counters for one more load thread. */
  addArena(): { arena: Arena; memory: ArenaMemory } {
    const memory = allocateArena(this.shape);
    const arena = new Arena(this.shape, memory);
    this.#arenas.push(arena);
    this.#changes.push(new IntervalChanges(arena));
    this.#series.add(memory.series);
    return { arena, memory };
  }

  /**
   * Assigns the durations recorded since the last call to the latest interval in which requests ended. Call this at the
   * end of an interval, because any delay puts durations into the wrong interval. Returns the chosen interval as
   * `busy`, and the current interval as `last`.
   */
  sample(atMs: number): { busy: number; last: number } {
    const last = this.#intervalAt(atMs);
    const overall = this.#series.overall();
    const since = differenceOf(overall, this.#overall);
    let busy = last;
    while (busy > this.#reported && this.#point(busy).requests === 0) busy--;
    this.#durations[busy] = packed(mergeSketch(this.#durations[busy] ?? EMPTY_SKETCH, since));
    this.#overall = overall;
    return { busy, last };
  }

  /** Diagnoses the threads for the second that has just ended, and records the worst verdict. */
  diagnose(threads: readonly { readonly arena: Arena; readonly thread: MonitoredThread | null }[], atMs: number): void {
    this.#threads = this.#diagnosis.sample(threads);
    const verdict = GENERATOR_VERDICTS.indexOf(worstVerdict(this.#threads.map((thread) => thread.verdict)));
    (this.#verdicts[this.#intervalAt(atMs)] ??= GENERATOR_VERDICTS.map(() => 0))[verdict]!++;
    this.#recent?.add(this.#arenas, this.#overall, GENERATOR_VERDICTS[verdict]!, atMs);
  }

  /** Returns true if the threads have missed iterations that no diagnosis has seen. */
  hasMissedMore(arenas: readonly Arena[]): boolean {
    return this.#diagnosis.hasMissedMore(arenas);
  }

  /**
   * Returns the results up to swarm time `atMs`. Starts, drops, requests and failures are attributed to the interval in
   * which they happened.
   */
  snapshot(atMs: number, done: boolean): Snapshot {
    const { busy, last } = this.sample(atMs);
    const points: Point[] = [];
    const previous = Math.max(0, Math.min(this.#reported, last) - 1);
    const first = Math.min(previous, ...this.#changes.map((changes) => changes.readFrom(previous)));
    for (let index = done ? 0 : first; index <= last; index++) {
      const point = this.#point(index);
      const events = [point.started, point.dropped, point.requests, point.failed, point.vuMs, point.missedVuMs].join();
      if (!done && index < last - 1 && index !== busy && events === this.#sent[index]) continue;
      points.push(point);
      this.#sent[index] = events;
    }
    this.#reported = last;
    this.#reportedTotals = this.#totals();
    const totals = {
      ...this.#reportedTotals,
      ...nonEmpty({ series: this.#series.bounded(done) }),
      ...(!done && this.#load()),
      ...nonEmpty({ recent: this.#recent?.all ?? [] }),
    };
    return { run: this.#run, member: this.#member, sequence: ++this.#sequence, atMs, done, totals, points };
  }

  /** Returns everything that has been counted so far, for the agent's metrics. */
  measure(assignment: Assignment): Measured {
    // A sandbox calls this right after each snapshot, so it can reuse what that has read, and sends each histogram once.
    const { runsInSandbox } = this.#plan;
    const totals = this.#neverFalling((runsInSandbox && this.#reportedTotals) || this.#totals());
    const series = runsInSandbox ? this.#series.allAsLastRead() : this.#series.all();
    return { assignment, totals, series, threads: this.#threads };
  }

  /**
   * Keeps the exported count of started iterations from falling, which Prometheus would take for a restart. The count
   * can fall because a refused target turns a started iteration into a dropped one. The excess is reported as
   * interrupted, so that it does not seem to be in flight.
   */
  #neverFalling(totals: Totals): Totals {
    const scenarios = totals.scenarios.map((one, i) => {
      const started = (this.#exportedStarts[i] = Math.max(one.started, this.#exportedStarts[i] ?? 0));
      return { ...one, started, interrupted: one.interrupted + started - one.started };
    });
    return { ...totals, scenarios };
  }

  #load(): Pick<Totals, "loads"> {
    if (this.#threads.length === 0) return {};
    const percent = Math.round(100 * Math.max(...this.#threads.map((one) => one.utilization)));
    const verdict = GENERATOR_VERDICTS.indexOf(worstVerdict(this.#threads.map((one) => one.verdict)));
    return { loads: [{ member: this.#member, percent, verdict }] };
  }

  #intervalAt(atMs: number): number {
    const current = Math.floor((atMs - this.#startAtMs) / this.#widthMs);
    return Math.min(this.shape.intervals - 1, Math.max(0, current));
  }

  /** Merges the scenario counts and the refused targets of all load threads. */
  #totals(): Totals {
    const none = emptyTotals(this.shape.scenarios);
    const totals = this.#arenas.reduce((sum, arena) => mergeTotals(sum, arena.totals()), none);
    const refused = this.#arenas.flatMap((arena) => arena.refusedTargets());
    const refusals = mergeRefusals(
      refused.map((target) => ({ member: this.#member, target })),
      [],
    );
    return { ...totals, ...nonEmpty({ refusals }) };
  }

  #point(index: number): Point {
    const counts = sumCounts(this.#arenas.map((arena) => arena.interval(index)));
    const duration = this.#durations[index] ?? EMPTY_SKETCH;
    const [ok = 0, strained = 0, bottleneck = 0] = this.#verdicts[index] ?? [];
    const judged = ok + strained + bottleneck;
    return { index, ...counts, duration, judged, strained, bottleneck, ...this.#vuTime(index) };
  }

  /** Returns VU time in whole milliseconds, so that sums are exact. `missedVuMs` is rounded down and `vuMs` up. */
  #vuTime(index: number): Pick<Point, "vuMs" | "missedVuMs"> {
    const times = this.#arenas.map((arena) => arena.vuTimeOf(index));
    return nonZero({
      vuMs: Math.ceil(times.reduce((sum, { ranMs }) => sum + ranMs, -TIME_ERROR_MS)),
      missedVuMs: Math.floor(times.reduce((sum, { missedMs }) => sum + missedMs, TIME_ERROR_MS)),
    });
  }
}
