// Composes this agent's reports on one run from the snapshots of its load engine and from what the engine does not
// count: the series of setup and teardown, the busy VUs, observations of the target, the agent's own problems, and why
// it is not ready.

import { highestObserved, mergeRefusals, NO_TOTALS, type Observed } from "../../metrics/merge.ts";
import {
  intervalMs,
  LAST_INTERVAL,
  nonEmpty,
  nonZero,
  type Point,
  type Refusal,
  type Snapshot,
} from "../../metrics/results.ts";
import { BOTTLENECK_UTILIZATION, STRAINED_UTILIZATION } from "../../metrics/self-diagnosis.ts";
import { ofMember } from "../../metrics/series/example.ts";
import { examplesIn, withExamples } from "../../metrics/series/examples.ts";
import { mergeSeries, positionOf, sortSeries, union } from "../../metrics/series/merge.ts";
import { keyOfWhere, PER_SECOND, seriesOfSlots, slotAt, startMsOf } from "../../metrics/series/per-second.ts";
import { ofRenewal } from "../../metrics/series/renewals.ts";
import { INTERNAL_PREFIX, REFUSED_HOSTS, type Series } from "../../metrics/series/series.ts";
import { trendBucketOf, trendSketch } from "../../metrics/series/trend.ts";
import { warmUpKeyOf } from "../../metrics/series/warm-up.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import { LEDGER_SERIES } from "../../plan/syntax/ledger.ts";
import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import type { Observation } from "../events.ts";
import { MAX_REASON_LENGTH, NEVER } from "../limits.ts";
import type { MemberId, Phase, RunRecord } from "../records.ts";
import { endAtMs } from "../runs/run-record.ts";
import type { Problem } from "./own-problems.ts";
import { seriesOfReading } from "./own-readings.ts";

export class OwnReport {
  readonly #self: MemberId;
  #sequence = 0;
  #latest: Snapshot | null = null;
  #series: readonly Series[] = [];
  #unready: string | null = null;
  /** Only the first error is kept, so that a message that varies cannot add a series with every scrape. */
  #scrapeError: string | null = null;
  #hasEndedQueries = false;
  /**
   * These are keyed by time interval. `#points` has the engine's newest point, and `#added` has the values that this
   * class adds to it. `#changed` lists the intervals that must be sent again.
   */
  readonly #points = new Map<number, Point>();
  readonly #added = new Map<number, Observed & Pick<Point, "vus">>();
  readonly #changed = new Set<number>();
  /** The intervals that lie wholly within a pause of this agent. */
  readonly #paused = new Set<number>();
  /** The latest slot of time that has been counted for each kind of problem. */
  readonly #countedSlots = new Map<string, number>();
  /** The utilisation of the busiest load thread in the previous report. */
  #percent = 0;

  constructor(self: MemberId) {
    this.#self = self;
  }

  /** Returns whether the engine has finished this agent's part of the run. */
  get isDone(): boolean {
    return this.#latest?.done ?? false;
  }

  get hasEndedQueries(): boolean {
    return this.#hasEndedQueries;
  }

  get isEmpty(): boolean {
    return this.#sequence === 0;
  }

  take(run: RunRecord, snapshot: Snapshot): void {
    this.#latest = snapshot;
    for (const point of snapshot.points) {
      this.#points.set(point.index, point);
      this.#changed.add(point.index);
    }
    const busy = snapshot.totals.scenarios.reduce((sum, one) => sum + one.started - one.completed - one.interrupted, 0);
    const index = intervalAt(run, snapshot.atMs);
    const added = this.#added.get(index);
    if (busy > (added?.vus ?? 0)) this.#add(index, { ...added, ...nonZero({ vus: busy }) });
  }

  /** Counts the seconds of these problems, and the latest second if the engine was too busy in it. */
  noteProblems(run: RunRecord, problems: readonly Problem[]): void {
    const { atMs, totals } = this.#latest!;
    const [{ percent = 0, verdict = 0 } = {}] = totals.loads ?? [];
    const metric = percent > 100 * BOTTLENECK_UTILIZATION ? PER_SECOND.busy : PER_SECOND.behind;
    const isBusy = verdict > 0 && percent > 100 * STRAINED_UTILIZATION;
    for (const problem of problems) {
      this.#count(run, problem);
      if (problem.metric === PER_SECOND.paused) this.#notePause(run, problem);
    }
    // The load is that of the run's last whole second. The load before it shows how much of that second was busy too.
    const untilMs = atMs - ((atMs - (run.control.startAtMs ?? atMs)) % 1000);
    if (isBusy) this.#count(run, { metric, fromMs: untilMs - 1000 - 10 * this.#percent, untilMs });
    this.#percent = percent;
  }

  #notePause({ spec, control }: RunRecord, { fromMs, untilMs }: Problem): void {
    if (control.startAtMs === null) return;
    const widthMs = intervalMs(maxDurationMs(spec.plan));
    const first = Math.max(0, Math.ceil((fromMs - control.startAtMs) / widthMs));
    const end = Math.min(LAST_INTERVAL, Math.floor((untilMs - control.startAtMs) / widthMs));
    for (let index = first; index < end; index++) {
      if (!this.#paused.has(index)) this.#changed.add(index);
      this.#paused.add(index);
    }
  }

  /** A second counts if the problem covers its middle. */
  #count(run: RunRecord, { metric, fromMs, untilMs }: Problem): void {
    const startAtMs = run.control.startAtMs ?? NEVER;
    const lastMs = Math.min(untilMs, endAtMs(run)) - startAtMs - 500;
    const first = Math.max(slotAt(fromMs - startAtMs + 499), (this.#countedSlots.get(metric) ?? -1) + 1);
    if (!(lastMs >= 0) || first > slotAt(lastMs)) return;
    const last = slotAt(lastMs);
    const times = { type: "gauge", value: lastMs, atMs: 0, min: startMsOf(first), max: lastMs } as const;
    this.#countedSlots.set(metric, last);
    this.addSeries(seriesOfSlots(metric, first, last));
    if (metric !== PER_SECOND.behind && metric !== PER_SECOND.overdue)
      this.addSeries([{ ...keyOfWhere(metric, "", this.#self), value: times }]);
  }

  addSeries(series: readonly Series[]): void {
    this.#series = mergeSeries(this.#series, series);
  }

  /** The setup meets the target at its coldest, so it is a part of the warm-up, like the renewals within that. */
  addPhase({ spec: { plan }, control }: RunRecord, phase: Phase, series: readonly Series[]): void {
    const { warmUpMs } = plan;
    const isEarly =
      phase === "renew" && (control.renewal?.latest.beganAtMs ?? 0) < (control.startAtMs ?? NEVER) + (warmUpMs ?? 0);
    const isOfWarmUp = warmUpMs !== undefined && (phase === "setup" || isEarly);
    const own = series.map((one) =>
      withExamples(
        one,
        examplesIn(one).map((example) => ofMember(example, this.#self)),
      ),
    );
    const marked = phase === "renew" ? sortSeries(own.map(ofRenewal)) : own;
    this.addSeries(isOfWarmUp ? marked.map((one) => ({ ...warmUpKeyOf(one), value: one.value })) : marked);
  }

  /** Records how far this agent's clock may be off. The summary uses that as the error bound of end-to-end latency. */
  noteClockError(value: number, atMs: number): void {
    this.addSeries([
      { metric: LEDGER_SERIES.clockError, tags: [], value: { type: "gauge", value, atMs, min: value, max: value } },
    ]);
  }

  /** Sets or withdraws the reason why this agent is not ready. Reports leave it out once the agent has sent load. */
  setUnready(reason: string | null): void {
    this.#unready = reason?.slice(0, MAX_REASON_LENGTH) ?? null;
  }

  observe(run: RunRecord, observation: Observation, nowMs: number): void {
    const { atMs, isQueried, values, error, role } = observation;
    this.#hasEndedQueries ||= role === "last";
    if (error !== null) this.#scrapeError ??= error.slice(0, MAX_REASON_LENGTH) || "the scrape failed";
    this.addSeries(sortSeries(seriesOfReading(run, observation, error === null ? null : this.#scrapeError, nowMs)));
    const index = intervalAt(run, atMs);
    for (const [name, value] of Object.entries(values)) {
      if (!isQueried && !(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) continue;
      const metric = TARGET_PREFIX + name;
      const sketch = trendSketch([[trendBucketOf(value), 1]], value, value, value);
      // The trend gives thresholds the aggregations over all values, which a gauge lacks.
      const series: Series[] = [
        { metric: INTERNAL_PREFIX + metric, tags: [], value: { type: "trend", sketch } },
        { metric, tags: [], value: { type: "gauge", value, atMs, min: value, max: value } },
      ];
      const { warmUpMs } = run.spec.plan;
      if (warmUpMs === undefined || atMs >= (run.control.startAtMs ?? atMs) + warmUpMs) this.addSeries(series);
      const added = this.#added.get(index) ?? {};
      const observed = isQueried
        ? { queried: { [name]: Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value)) } }
        : { [name === "cpu" ? "targetCpu" : "targetMemory"]: value };
      this.#add(index, { ...added, ...highestObserved(added, observed) });
    }
  }

  /**
   * Returns the next report. It keeps the time of the engine's latest snapshot, from which the end of the load is
   * computed. An agent that is not ready reports that it is done, so that no summary waits for it.
   */
  next({ spec }: RunRecord, isReady: boolean): Snapshot {
    const { atMs = spec.publishedAtMs, done = !isReady, totals = NO_TOTALS } = this.#latest ?? {};
    const points = [...this.#changed].flatMap((index) => {
      const point = this.#points.get(index);
      if (point === undefined) return [];
      return [{ ...(this.#paused.has(index) ? ofPause(point) : point), ...this.#added.get(index) }];
    });
    this.#changed.clear();
    const series = this.#series.length === 0 ? (totals.series ?? []) : union(totals.series ?? [], this.#series);
    const hasSent = totals.scenarios.some(({ started }) => started > 0);
    const unready = this.#unready === null || hasSent ? [] : [{ member: this.#self, reason: this.#unready }];
    const refusals = mergeRefusals(totals.refusals ?? [], this.#refusedHosts(series));
    const all = { ...totals, ...nonEmpty({ series }), ...nonEmpty({ unready }), ...nonEmpty({ refusals }) };
    return { run: spec.id, member: this.#self, sequence: ++this.#sequence, atMs, done, totals: all, points };
  }

  #add(index: number, added: Observed & Pick<Point, "vus">): void {
    this.#added.set(index, added);
    this.#changed.add(index);
  }

  /** Lists the hosts that this agent refused. This is done before merging, since merged series do not name the agent. */
  #refusedHosts(series: readonly Series[]): Refusal[] {
    const from = (metric: string): number =>
      positionOf(series, { metric, tags: [], value: { type: "counter", sum: 0 } });
    return series
      .slice(from(REFUSED_HOSTS), from(`${REFUSED_HOSTS}\0`))
      .flatMap(({ tags }) => tags.filter(({ name, value }) => name === "host" && value !== ""))
      .map(({ value }) => ({ member: this.#self, target: 0, host: value.slice(0, MAX_REASON_LENGTH) }));
  }
}

/**
 * The engine counts VU time while it has a lease, and the lease of a lone agent outlasts any pause. A main thread can also
 * stall while the load goes on, so the time is missed only if the engine did nothing either.
 */
function ofPause(point: Point): Point {
  if (point.started + point.requests > 0) return point;
  const { vuMs = 0, missedVuMs = 0, ...rest } = point;
  return { ...rest, ...nonZero({ missedVuMs: vuMs + missedVuMs }) };
}

function intervalAt({ spec, control }: RunRecord, atMs: number): number {
  const lastsMs = maxDurationMs(spec.plan);
  const elapsedMs = Math.min(atMs - (control.startAtMs ?? atMs), lastsMs - 1);
  return Math.min(LAST_INTERVAL, Math.floor(Math.max(0, elapsedMs) / intervalMs(lastsMs)));
}
