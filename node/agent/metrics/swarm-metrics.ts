// Exports the metrics that need results from the whole swarm: whether thresholds hold, what subscribers missed and,
// at the lean detail level, requests by name. For each run, only the first agent in hash order exports them.

import type { Summary } from "../../core/summary-type.ts";
import { firstInHashOrder } from "../../core/view/rings.ts";
import type { Measured } from "../../engine/recording/report.ts";
import { RUN_METERS as M } from "../../metrics/catalogue/meters.ts";
import { labelValue, type Reading } from "../../metrics/catalogue/reading.ts";
import type { Detail } from "../../metrics/catalogue/run-readings.ts";
import { requestsOf } from "../../plan/requests.ts";
import { E2E_ERROR } from "../../plan/syntax/ledger.ts";

/** The swarm is queried at most this often, however often metrics are read. This allows one query per default push. */
const REFRESH_MS = 4500;

export type SwarmResults = Pick<Summary, "thresholds" | "steps" | "delivery" | "metrics">;

const QUANTILES = [
  ["0.5", "med"],
  ["0.95", "p(95)"],
  ["0.99", "p(99)"],
] as const;

interface CachedResults {
  atMs: number;
  gathered: SwarmResults | null;
  /** The highest counts so far are kept per request, so that counters never decrease when a gather misses an agent. */
  readonly counts: Map<string, { ok: number; fail: number }>;
}

export class SwarmMetrics {
  readonly #self: string;
  readonly #summary: (run: string) => Promise<SwarmResults>;
  readonly #cache = new Map<string, CachedResults>();

  constructor(self: string, summary: (run: string) => Promise<SwarmResults>) {
    this.#self = self;
    this.#summary = summary;
  }

  /**
   * Returns the cached swarm-wide readings of the runs that this agent exports, and refreshes them for the next read.
   */
  read(
    runs: readonly Measured[],
    members: readonly string[],
    detailOf: (run: string) => Detail,
    nowMs: number,
  ): Reading[] {
    for (const run of this.#cache.keys())
      if (!runs.some(({ assignment }) => assignment.run === run)) this.#cache.delete(run);
    return runs.flatMap(({ assignment: { run, plan, startAtMs } }) => {
      const isLean = detailOf(run) === "lean";
      const isWanted =
        isLean || plan.thresholds.length > 0 || requestsOf(plan).some(({ step }) => step.method === "SUBSCRIBE");
      if (!isWanted || !firstInHashOrder(run, members, 1).includes(this.#self)) {
        this.#cache.delete(run);
        return [];
      }
      const { gathered, counts } = this.#refresh(run, nowMs, nowMs >= startAtMs);
      if (gathered === null) return [];
      return [
        ...thresholdReadings(run, gathered, startAtMs),
        ...deliveryReadings(run, gathered, startAtMs),
        ...(isLean ? requests(run, gathered, counts, startAtMs) : []),
      ];
    });
  }

  /** Makes the next read query the swarm for this run, however recent the last query is. */
  expire(run: string): void {
    const cached = this.#cache.get(run);
    if (cached !== undefined) cached.atMs = Number.NEGATIVE_INFINITY;
  }

  #refresh(run: string, nowMs: number, hasBegun: boolean): CachedResults {
    const cached = this.#cache.get(run) ?? { atMs: Number.NEGATIVE_INFINITY, gathered: null, counts: new Map() };
    if (!hasBegun || nowMs - cached.atMs < REFRESH_MS) return cached;
    const refreshed: CachedResults = { ...cached, atMs: nowMs };
    this.#cache.set(run, refreshed);
    this.#summary(run).then(
      (gathered) => {
        refreshed.gathered = gathered;
      },
      // The query fails if the run is briefly unknown or this agent is leaving. The cached result stays until the next
      // refresh.
      () => {},
    );
    return cached;
  }
}

function thresholdReadings(run: string, { thresholds }: SwarmResults, startMs: number): Reading[] {
  return thresholds.map(({ metric, expression, ok, level }) => {
    const labels = [run, labelValue(`${metric}: ${expression}`)];
    // A warning has a metric of its own, so that it does not set off the alerts on failed thresholds.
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
