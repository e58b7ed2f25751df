// Exports the metrics that need results from the whole swarm. These are the run's report, the state of the thresholds,
// the messages that subscribers missed, the durations of all requests, the final totals and requests by name.
// For each run, only one agent exports these metrics. That agent, the reporter, is the first member in hash order.

import { durationsOf } from "../../core/aggregation/metrics.ts";
import type { MemberShare } from "../../core/events.ts";
import type { RunRecord } from "../../core/records.ts";
import type { Summary } from "../../core/summary-type.ts";
import { firstInHashOrder } from "../../core/view/rings.ts";
import { RUN_METERS as M } from "../../metrics/catalogue/meters.ts";
import { labelValue, type Reading } from "../../metrics/catalogue/reading.ts";
import { differenceOf, EMPTY_SKETCH, mergeSketch, type SketchData } from "../../metrics/sketch.ts";
import { requestsOf } from "../../plan/requests.ts";
import { E2E_ERROR } from "../../plan/syntax/ledger.ts";
import { hasEnded } from "../../summary/state.ts";
import { allRequests } from "../../summary/warm-up.ts";
import {
  loadRatioOf,
  type Moment,
  QUANTILES,
  reportReadings,
  revisionOf,
  type Waiting,
  waitingReadings,
} from "./report-readings.ts";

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

export interface SwarmSources {
  readonly self: string;
  readonly agentStartMs: number;
  /** The interval at which this agent pushes. */
  readonly pushMs: number;
  /** Gathers a run's summary from the whole swarm. */
  summary(run: string, tablesAtSeconds?: number): Promise<Summary>;
  waitingOf(run: string): Waiting;
}

export interface ExportedRun {
  readonly record: RunRecord;
  /** The number of series that this agent has recorded in the run. */
  readonly series: number;
  readonly isLean: boolean;
  /** True if this agent has nothing more to do in the run. */
  readonly hasEnded: boolean;
}

export interface Swarm {
  readonly members: readonly Pick<MemberShare, "member" | "state">[];
  readonly hasQuorum: boolean;
}

interface CachedResults {
  atMs: number;
  stepsAtMs: number;
  gathered: Summary | null;
  /** This is the best summary so far. Its readings are made by the next read, where an error cannot end the agent. */
  report: { readonly summary: Summary; readonly moment: Moment; readings?: readonly Reading[] } | null;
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
  readonly #sources: SwarmSources;
  readonly #runs = new Map<string, RunState>();
  #noQuorumSinceMs: number | null = null;

  constructor(sources: SwarmSources) {
    this.#sources = sources;
  }

  /**
   * Returns the cached swarm-wide readings of the runs that this agent exports, and refreshes them for the next read.
   */
  read(runs: readonly ExportedRun[], { members, hasQuorum }: Swarm, nowMs: number): Reading[] {
    const { self, agentStartMs, waitingOf } = this.#sources;
    for (const run of this.#runs.keys()) if (!runs.some(({ record }) => record.spec.id === run)) this.#runs.delete(run);
    this.#noQuorumSinceMs = hasQuorum ? null : (this.#noQuorumSinceMs ?? nowMs);
    // Without a quorum the view cannot change, so a reporter that has crashed would never be replaced.
    const candidates = members.flatMap(({ member, state }) => (hasQuorum || state !== "unreachable" ? member.id : []));
    return runs.flatMap((exported) => {
      const { record } = exported;
      const startAtMs = record.control.startAtMs ?? Number.POSITIVE_INFINITY;
      const state = this.#runs.getOrInsertComputed(record.spec.id, () => {
        return { isLarge: false, hadOtherReporter: agentStartMs > startAtMs, cached: null };
      });
      state.isLarge ||= members.length > MERGED_ABOVE_MEMBERS && nowMs >= startAtMs;
      if (!firstInHashOrder(record.spec.id, candidates, 1).includes(self)) {
        state.hadOtherReporter ||= nowMs >= startAtMs;
        state.cached = null;
        return [];
      }
      const cached = (state.cached ??= nothingCached(state.hadOtherReporter));
      if (nowMs >= startAtMs || exported.hasEnded) return this.#readingsOf(exported, cached, state.isLarge, nowMs);
      return waitingReadings(record, waitingOf(record.spec.id), this.#momentAt(nowMs));
    });
  }

  #momentAt(nowMs: number): Moment {
    return { nowMs, pushMs: this.#sources.pushMs, noQuorumSinceMs: this.#noQuorumSinceMs };
  }

  #readingsOf(exported: ExportedRun, cached: CachedResults, isLarge: boolean, nowMs: number): Reading[] {
    const { record, series, isLean } = exported;
    const { id: run, plan } = record.spec;
    const isUrgent =
      isLean || plan.thresholds.length > 0 || requestsOf(plan).some(({ step }) => step.method === "SUBSCRIBE");
    const { gathered, counts, durations, report } = cached;
    const isFinal = hasFinalResults(cached);
    const waitMs = isUrgent || (exported.hasEnded && !isFinal) ? 0 : REFRESH_PER_SERIES_MS * series;
    if (nowMs - cached.atMs >= Math.max(REFRESH_MS, waitMs)) {
      const stepsAtMs = cached.stepsAtMs + REFRESH_PER_SERIES_MS * series;
      void this.#refresh(record, cached, (isLean || isLarge) && nowMs >= stepsAtMs, nowMs);
    }
    const { startAtMs } = record.control;
    if (gathered === null || report === null) return [];
    report.readings ??= reportReadings(record, report.summary, report.moment);
    if (startAtMs === null) return [...report.readings];
    return [
      ...report.readings,
      ...thresholdReadings(run, gathered, startAtMs),
      ...deliveryReadings(run, gathered, startAtMs),
      { meter: M.mergedRequestDuration, labels: [run], value: durations, startMs: startAtMs },
      ...(isLean || isLarge ? countReadings(run, gathered, counts, startAtMs) : []),
      ...(isLean || isLarge || isFinal ? quantileReadings(run, gathered, startAtMs) : []),
      ...(isFinal ? finalReadings(run, gathered, startAtMs) : []),
    ];
  }

  /** Returns whether this agent reports a run whose latest summary says that it goes on. */
  awaitsEnd(run: string): boolean {
    const gathered = this.#runs.get(run)?.cached?.gathered;
    return gathered != null && !hasEnded(gathered);
  }

  /** Queries the swarm now, if this agent is the run's reporter and lacks its final results. */
  async gatherFinal(record: RunRecord, nowMs: number): Promise<void> {
    const cached = this.#runs.get(record.spec.id)?.cached;
    if (cached && !hasFinalResults(cached)) await this.#refresh(record, cached, true, nowMs);
  }

  #refresh(record: RunRecord, cached: CachedResults, needsSteps: boolean, nowMs: number): Promise<void> {
    cached.atMs = nowMs;
    if (needsSteps) cached.stepsAtMs = nowMs;
    // Passing Infinity says that our per-step tables are up to date, so the agents send only sums over all steps.
    return this.#sources.summary(record.spec.id, needsSteps ? undefined : Number.POSITIVE_INFINITY).then(
      (gathered) => {
        // Rows are not split by method here, because dashboards and alerts select them by their names.
        const rows = gathered.endpoints ?? gathered.steps;
        const steps = gathered.tablesAtSeconds === undefined ? rows : (cached.gathered?.steps ?? {});
        cached.gathered = { ...gathered, steps };
        addDurations(cached, durationsOf(gathered.requests));
        const moment = this.#momentAt(nowMs);
        const { report } = cached;
        if (report === null || revisionOf(gathered, moment) > revisionOf(report.summary, report.moment))
          cached.report = { summary: gathered, moment };
      },
      // The query fails if the run is briefly unknown or this agent is leaving. The cached result stays until the next
      // refresh.
      () => {},
    );
  }
}

function hasFinalResults({ gathered }: CachedResults): boolean {
  return gathered !== null && hasEnded(gathered);
}

function nothingCached(hadOtherReporter: boolean): CachedResults {
  const highest = hadOtherReporter ? null : EMPTY_SKETCH;
  const atMs = Number.NEGATIVE_INFINITY;
  return { atMs, stepsAtMs: atMs, gathered: null, report: null, counts: new Map(), highest, durations: EMPTY_SKETCH };
}

function addDurations(cached: CachedResults, all: SketchData | undefined): void {
  if (all === undefined) return;
  cached.highest ??= all;
  const added = differenceOf(all, cached.highest);
  cached.highest = mergeSketch(cached.highest, added);
  cached.durations = mergeSketch(cached.durations, added);
}

/** Exports the summary's totals. The agents' counters lack a killed agent's last seconds, and the load that it owed. */
function finalReadings(run: string, results: Summary, startMs: number): Reading[] {
  const { requests, warmUp } = results;
  // Queries use these counts in place of the agents' counters, which include the warm-up.
  const [total, failed] = [allRequests(results), requests.failed + (warmUp?.failed ?? 0)];
  return [
    { meter: M.finalLoad, labels: [run], value: loadRatioOf(results), startMs },
    { meter: M.finalRequests, labels: [run, "ok"], value: total - failed, startMs },
    { meter: M.finalRequests, labels: [run, "fail"], value: failed, startMs },
  ];
}

function thresholdReadings(run: string, { thresholds }: Summary, startMs: number): Reading[] {
  return thresholds.map(({ metric, expression, ok, level }) => {
    const labels = [run, labelValue(`${metric}: ${expression}`)];
    // Thresholds at level "warn" have a separate metric, so that they do not trigger the alerts on failed thresholds.
    if (level === "warn") return { meter: M.thresholdWarning, labels, value: ok ? 0 : 1, startMs };
    return { meter: M.thresholdOk, labels, value: ok ? 1 : 0, startMs };
  });
}

/** These counts are gauges, because a message that seemed to be missing may still arrive. */
function deliveryReadings(run: string, { delivery, metrics }: Summary, startMs: number): Reading[] {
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

function countReadings(run: string, { steps }: Summary, counts: CachedResults["counts"], startMs: number): Reading[] {
  return Object.entries(steps).flatMap(([name, step]) => {
    const before = counts.get(name) ?? { ok: 0, fail: 0 };
    const fail = Math.max(before.fail, step.failed);
    const ok = Math.max(before.ok, step.requests - step.failed);
    counts.set(name, { ok, fail });
    return [
      { meter: M.swarmRequests, labels: [run, labelValue(name), "ok"], value: ok, startMs },
      { meter: M.swarmRequests, labels: [run, labelValue(name), "fail"], value: fail, startMs },
    ];
  });
}

function quantileReadings(run: string, { steps }: Summary, startMs: number): Reading[] {
  return Object.entries(steps).flatMap(([name, { duration }]) =>
    (duration.count === 0 ? [] : QUANTILES).map(([quantile, key]): Reading => {
      const labels = [run, labelValue(name), quantile];
      return { meter: M.swarmRequestDuration, labels, value: duration[key] / 1000, startMs };
    }),
  );
}
