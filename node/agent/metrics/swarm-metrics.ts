// Exports the metrics that need results from the whole swarm. These are the state of the thresholds, the messages that
// subscribers missed, the durations of all requests, the final totals and, in large swarms, requests by name.
// For each run, only one agent exports these metrics. That agent, the reporter, is the first member in hash order.

import { durationsOf } from "../../core/aggregation/metrics.ts";
import type { Summary } from "../../core/summary-type.ts";
import { firstInHashOrder } from "../../core/view/rings.ts";
import type { Measured } from "../../engine/recording/report.ts";
import { RUN_METERS as M } from "../../metrics/catalogue/meters.ts";
import { labelValue, type Reading } from "../../metrics/catalogue/reading.ts";
import { differenceOf, EMPTY_SKETCH, mergeSketch, type SketchData } from "../../metrics/sketch.ts";
import { requestsOf } from "../../plan/requests.ts";
import { E2E_ERROR } from "../../plan/syntax/ledger.ts";
import { allRequests } from "../../summary/warm-up.ts";

/** The swarm is queried at most this often. The value is just below the default push interval, so each push can query. */
const REFRESH_MS = 4500;
/**
 * Collecting results from the swarm costs more with more series. So between queries that only feed dashboards, the
 * agent waits this long per series. Even with the maximum number of series, a graph's shortest time window still
 * contains one query.
 */
const REFRESH_PER_SERIES_MS = 2.5;
/** Up to this many agents, dashboards sum the per-request series of all agents. Above it, one agent merges them. */
export const MERGED_ABOVE_MEMBERS = 10;

export type SwarmResults = Pick<
  Summary,
  | "state"
  | "requests"
  | "warmUp"
  | "thresholds"
  | "steps"
  | "endpoints"
  | "delivery"
  | "metrics"
  | "tablesAtSeconds"
  | "iterations"
  | "vuTime"
>;

type Summarise = (run: string, tablesAtSeconds?: number) => Promise<SwarmResults>;

export interface ExportedRun extends Pick<Measured, "assignment" | "series"> {
  readonly isLean: boolean;
  /** True if this agent has finished its part of the run. */
  readonly hasEnded: boolean;
}

const QUANTILES = [
  ["0.5", "med"],
  ["0.95", "p(95)"],
  ["0.99", "p(99)"],
] as const;

interface CachedResults {
  atMs: number;
  stepsAtMs: number;
  gathered: SwarmResults | null;
  /** The highest counts so far for each request, so that counters never decrease when a query misses an agent. */
  readonly counts: Map<string, { ok: number; fail: number }>;
  /** The highest count seen in each bucket. It is null until the first result after taking over from another agent. */
  highest: SketchData | null;
  /** The exported histogram. It omits counts that another agent exported earlier, which would look like a burst. */
  durations: SketchData;
}

interface RunState {
  /** True once the swarm has exceeded `MERGED_ABOVE_MEMBERS`. It stays true, as dashboards keep using the merged series. */
  isLarge: boolean;
  hadOtherReporter: boolean;
  /** Null while another agent is the reporter, which exports the run's swarm-wide metrics. */
  cached: CachedResults | null;
}

export class SwarmMetrics {
  readonly #self: string;
  readonly #summary: Summarise;
  readonly #agentStartMs: number;
  readonly #runs = new Map<string, RunState>();

  constructor(self: string, agentStartMs: number, summary: Summarise) {
    this.#self = self;
    this.#agentStartMs = agentStartMs;
    this.#summary = summary;
  }

  /**
   * Returns the cached swarm-wide readings of the runs that this agent exports, and refreshes them for the next read.
   */
  read(runs: readonly ExportedRun[], members: readonly string[], nowMs: number): Reading[] {
    for (const run of this.#runs.keys())
      if (!runs.some(({ assignment }) => assignment.run === run)) this.#runs.delete(run);
    return runs.flatMap(({ assignment: { run, plan, startAtMs }, series, isLean, hasEnded }) => {
      const state = this.#runs.getOrInsertComputed(run, () => {
        return { isLarge: false, hadOtherReporter: this.#agentStartMs > startAtMs, cached: null };
      });
      state.isLarge ||= members.length > MERGED_ABOVE_MEMBERS;
      if (!firstInHashOrder(run, members, 1).includes(this.#self)) {
        state.hadOtherReporter ||= nowMs >= startAtMs;
        state.cached = null;
        return [];
      }
      const cached = (state.cached ??= nothingCached(state.hadOtherReporter));
      const isUrgent =
        isLean || plan.thresholds.length > 0 || requestsOf(plan).some(({ step }) => step.method === "SUBSCRIBE");
      const { gathered, counts, durations } = cached;
      const isFinal = hasFinalResults(cached);
      const waitMs = isUrgent || (hasEnded && !isFinal) ? 0 : REFRESH_PER_SERIES_MS * series.length;
      if (nowMs >= startAtMs && nowMs - cached.atMs >= Math.max(REFRESH_MS, waitMs)) {
        const stepsAtMs = cached.stepsAtMs + REFRESH_PER_SERIES_MS * series.length;
        void this.#refresh(run, cached, (isLean || state.isLarge) && nowMs >= stepsAtMs, nowMs);
      }
      if (gathered === null) return [];
      return [
        ...thresholdReadings(run, gathered, startAtMs),
        ...deliveryReadings(run, gathered, startAtMs),
        { meter: M.mergedRequestDuration, labels: [run], value: durations, startMs: startAtMs },
        ...(isLean || state.isLarge ? requests(run, gathered, counts, startAtMs) : []),
        ...(isFinal ? finalReadings(run, gathered, startAtMs) : []),
      ];
    });
  }

  /** Queries the swarm now, if this agent is the run's reporter and lacks its final results. */
  async gatherFinal(run: string, nowMs: number): Promise<void> {
    const cached = this.#runs.get(run)?.cached;
    if (cached && !hasFinalResults(cached)) await this.#refresh(run, cached, true, nowMs);
  }

  #refresh(run: string, cached: CachedResults, needsSteps: boolean, nowMs: number): Promise<void> {
    cached.atMs = nowMs;
    if (needsSteps) cached.stepsAtMs = nowMs;
    // Passing Infinity says that our per-step tables are up to date, so the agents send only sums over all steps.
    return this.#summary(run, needsSteps ? undefined : Number.POSITIVE_INFINITY).then(
      (gathered) => {
        // Rows are not split by method here, because dashboards and alerts select them by their names.
        const rows = gathered.endpoints ?? gathered.steps;
        const steps = gathered.tablesAtSeconds === undefined ? rows : (cached.gathered?.steps ?? {});
        cached.gathered = { ...gathered, steps };
        addDurations(cached, durationsOf(gathered.requests));
      },
      // The query fails if the run is briefly unknown or this agent is leaving. The cached result stays until the next
      // refresh.
      () => {},
    );
  }
}

function hasFinalResults({ gathered }: CachedResults): boolean {
  return gathered !== null && gathered.state !== "scheduled" && gathered.state !== "running";
}

function nothingCached(hadOtherReporter: boolean): CachedResults {
  const highest = hadOtherReporter ? null : EMPTY_SKETCH;
  const atMs = Number.NEGATIVE_INFINITY;
  return { atMs, stepsAtMs: atMs, gathered: null, counts: new Map(), highest, durations: EMPTY_SKETCH };
}

function addDurations(cached: CachedResults, all: SketchData | undefined): void {
  if (all === undefined) return;
  cached.highest ??= all;
  const added = differenceOf(all, cached.highest);
  cached.highest = mergeSketch(cached.highest, added);
  cached.durations = mergeSketch(cached.durations, added);
}

/** Exports the summary's totals. The agents' counters lack a killed agent's last seconds, and the load that it owed. */
function finalReadings(run: string, results: SwarmResults, startMs: number): Reading[] {
  const { requests, warmUp, iterations, vuTime } = results;
  // Dashboards show these counts in place of the agents' counters, which include the warm-up.
  const [total, failed] = [allRequests(results), requests.failed + (warmUp?.failed ?? 0)];
  const ofIterations = iterations.scheduled > 0 ? iterations.started / iterations.scheduled : 1;
  const ofVuTime = vuTime?.plannedSeconds ? 1 - vuTime.lostSeconds / vuTime.plannedSeconds : 1;
  return [
    { meter: M.finalLoad, labels: [run], value: Math.min(ofIterations, ofVuTime), startMs },
    { meter: M.finalRequests, labels: [run, "ok"], value: total - failed, startMs },
    { meter: M.finalRequests, labels: [run, "fail"], value: failed, startMs },
  ];
}

function thresholdReadings(run: string, { thresholds }: SwarmResults, startMs: number): Reading[] {
  return thresholds.map(({ metric, expression, ok, level }) => {
    const labels = [run, labelValue(`${metric}: ${expression}`)];
    // Thresholds at level "warn" have a separate metric, so that they do not trigger the alerts on failed thresholds.
    if (level === "warn") return { meter: M.thresholdWarning, labels, value: ok ? 0 : 1, startMs };
    return { meter: M.thresholdOk, labels, value: ok ? 1 : 0, startMs };
  });
}

/** These counts are gauges, because a message that seemed to be missing may still arrive. */
function deliveryReadings(run: string, { delivery, metrics }: SwarmResults, startMs: number): Reading[] {
  if (delivery === undefined) return [];
  const readings = Object.entries(delivery).flatMap(([name, row]) =>
    Object.entries(row).map(([result, value]): Reading => {
      return { meter: M.delivery, labels: [run, labelValue(name), result], value, startMs };
    }),
  );
  const error = metrics[E2E_ERROR];
  if (error?.type === "gauge" && !error.noData)
    readings.push({ meter: M.deliveryError, labels: [run], value: error.value / 1000, startMs });
  return readings;
}

function requests(run: string, { steps }: SwarmResults, counts: CachedResults["counts"], startMs: number): Reading[] {
  return Object.entries(steps).flatMap(([name, step]) => {
    const before = counts.get(name) ?? { ok: 0, fail: 0 };
    const fail = Math.max(before.fail, step.failed);
    const ok = Math.max(before.ok, step.requests - step.failed);
    counts.set(name, { ok, fail });
    const request = labelValue(name);
    return [
      { meter: M.swarmRequests, labels: [run, request, "ok"], value: ok, startMs },
      { meter: M.swarmRequests, labels: [run, request, "fail"], value: fail, startMs },
      ...(step.duration.count === 0 ? [] : QUANTILES).map(([quantile, name]) => {
        return {
          meter: M.swarmRequestDuration,
          labels: [run, request, quantile],
          value: step.duration[name] / 1000,
          startMs,
        };
      }),
    ];
  });
}
