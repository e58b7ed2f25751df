// Defines the results that an agent counts during a run. They are cumulative and additive, and the scenarios are
// indexed in the plan's order so that their names need not be sent.

import type { Series } from "./series/series.ts";
import type { SketchData } from "./sketch.ts";

/** The reasons why a scheduled iteration can be dropped instead of started. */
export const DROP_REASONS = [
  "late",
  "max_vus",
  "no_connection",
  "stopped",
  "max_duration",
  // The agent's allow-list refused a target of the plan. Drop reasons are sent by index, so new ones must be appended.
  "refused_target",
  // All of this agent's VUs were busy, while other agents probably had free ones.
  "vus_elsewhere",
  // As many VUs were busy as `--allow-vus` allows.
  "ceiling",
] as const;
export type DropReason = (typeof DROP_REASONS)[number];

/** Lists the kinds of error with which a request can end. */
export const ERROR_KINDS = [
  "timeout",
  "refused",
  "reset",
  "dns",
  "tls",
  "protocol",
  "too_large",
  "blocked",
  "generator",
  "other",
  // The target does not support the HTTP version that the plan requires.
  "version",
  // The request was not sent because it needed a value that no earlier response had provided.
  "capture",
  // The target closed an idle connection just as the request was written to it, so it never read the request.
  "idle_close",
] as const;
export type ErrorKind = (typeof ERROR_KINDS)[number];

/** With these errors the target sent no response. */
export const NO_RESPONSE: ReadonlySet<string> = new Set(["timeout", "refused", "reset", "dns", "tls"]);

/** Returns true if a request with this kind of failure could not get or keep its connection. */
export function isConnectionError(kind: string): boolean {
  return kind === "blocked" || (kind !== "timeout" && NO_RESPONSE.has(kind));
}

/**
 * Lists the request phases other than waiting, by k6's names: the delay before connecting, connecting, the TLS
 * handshake, writing the request and reading the response. A phase that a request skips counts as 0.
 */
export const PHASES = ["blocked", "connecting", "tls_handshaking", "sending", "receiving"] as const;

/**
 * The counts of a scenario satisfy scheduled = started + dropped, and started = completed + interrupted + in flight.
 */
export interface ScenarioTotals {
  readonly scheduled: number;
  readonly started: number;
  readonly completed: number;
  readonly interrupted: number;
  /** The number of dropped iterations for each reason, indexed like DROP_REASONS. */
  readonly dropped: readonly number[];
  readonly iterationDuration: SketchData;
  /** The time from the intended start of each iteration to its actual start. */
  readonly pacing: SketchData;
  /** The phase durations of all requests that were written, indexed like PHASES. */
  readonly phases: readonly SketchData[];
  /** The number of iterations that missed their scheduled time but were started later. Absent if 0. */
  readonly madeUp?: number;
}

/** A point holds one agent's counts for one interval of the time series. */
export interface Point {
  /** The number of the interval, counted from the start of the run. */
  readonly index: number;
  readonly started: number;
  readonly dropped: number;
  readonly requests: number;
  readonly failed: number;
  readonly duration: SketchData;
  /**
   * `judged` counts the seconds for which the agent diagnosed itself. `strained` and `bottleneck` count the seconds
   * with those verdicts (see self-diagnosis.ts).
   */
  readonly judged: number;
  readonly strained: number;
  readonly bottleneck: number;
  /**
   * `vuMs` is the time for which the agent ran VUs of constant-vus and ramping-vus scenarios, in whole VU-milliseconds.
   * `missedVuMs` is the time lost to a missing quorum, a pause, a lack of capacity or a refused target. Each is absent if 0.
   */
  readonly vuMs?: number;
  readonly missedVuMs?: number;
  /** The number of VUs that were in an iteration when the agent reported. It is absent if 0. */
  readonly vus?: number;
  /** The target's highest CPU and memory use in the interval, if this agent scraped the target's metrics. */
  readonly targetCpu?: number;
  readonly targetMemory?: number;
  /** The highest value of each query in the interval, by the query's name, if this agent asked Prometheus. */
  readonly queried?: Readonly<Record<string, number>>;
}

/** An interval is the sum of several agents' points with the same index. */
export interface Interval extends Point {
  /** The agents that started an iteration in this interval. The summary also counts the other members. */
  readonly agents: number;
}

/** Holds everything that an agent has counted since the start of a run, except the time series. */
export interface Totals {
  /** There is one entry for each scenario, in the plan's order. */
  readonly scenarios: readonly ScenarioTotals[];
  /** The series are sorted by key. The list is absent if it is empty. */
  readonly series?: readonly Series[];
  /** This lists some of the agents whose allow-list refused a target of the plan. It is absent if none did. */
  readonly refusals?: readonly Refusal[];
  /** This lists some of the agents that were not ready for the run. It is absent if all were. */
  readonly unready?: readonly Unready[];
  /** This lists up to `MAX_LOADS` of the agents that were short of CPU, by id. It is absent if none was. */
  readonly shortOfCpu?: readonly string[];
  /** This lists the busiest of the agents that have not finished. It is absent if it is empty. */
  readonly loads?: readonly MemberLoad[];
  /** Per-second results for the latest seconds, indexed by second. Present only if intervals are longer than a second. */
  readonly recent?: readonly Interval[];
}

/** The maximum length of `Totals.recent`. Each second adds a histogram to every response to a query for results. */
export const RECENT_SECONDS = 120;

export interface MemberLoad {
  readonly member: string;
  /** The utilisation of the agent's busiest load thread in the last second, as a whole number. */
  readonly percent: number;
  /** The worst self-diagnosis of the agent's load threads, as an index into GENERATOR_VERDICTS. */
  readonly verdict: number;
}

/** Totals list the load of at most this many agents, so that a report does not grow with the swarm. */
export const MAX_LOADS = 200;

export interface Unready {
  readonly member: string;
  readonly reason: string;
}

/** The limit on each of `Totals.refusals` and `Totals.unready`, so that a report does not grow with the swarm. */
export const MAX_REFUSALS = 10;

/** An agent's allow-list refused a target of the plan, so the agent could not send its share to that target. */
export interface Refusal {
  readonly member: string;
  /** This is the position of the target in the plan's list of targets. */
  readonly target: number;
  /** A script has no list of targets, so its refusals name the host instead. */
  readonly host?: string;
}

/** A snapshot is one agent's cumulative report on one run. It replaces all snapshots with a lower `sequence`. */
export interface Snapshot {
  readonly run: string;
  readonly member: string;
  readonly sequence: number;
  /** The swarm time at which the snapshot was taken, in milliseconds. */
  readonly atMs: number;
  /** True if no iteration is in flight and no more will start. */
  readonly done: boolean;
  readonly totals: Totals;
  /** Holds only the intervals that changed since the previous snapshot, or all intervals if the receiver needs them. */
  readonly points: readonly Point[];
}

/** A planned duration above this (one year) means that the run lasts until it is stopped. */
const ENDLESS_MS = 365 * 86_400_000;
/** The interval width for runs without an end. At 10 s, the time series covers the first two and a half hours. */
const ENDLESS_INTERVAL_MS = 10_000;
/** The index of the last interval, which only runs without an end reach. It collects all later results, and is not shown. */
export const LAST_INTERVAL = 900;

/**
 * Returns the width of a time series interval for a run of this length. A run with an end has at most 600 intervals, which bounds
 * memory.
 */
export function intervalMs(runDurationMs: number): number {
  if (runDurationMs > ENDLESS_MS) return ENDLESS_INTERVAL_MS;
  return Math.max(1, Math.ceil(runDurationMs / 600_000)) * 1000;
}

/** Returns only the counts above 0. Optional counts are omitted if 0, so that equal results are represented equally. */
export function nonZero<K extends string>(counts: Readonly<Record<K, number>>): Partial<Record<K, number>> {
  const kept: Partial<Record<K, number>> = {};
  for (const key in counts) if (counts[key] > 0) kept[key] = counts[key];
  return kept;
}

/** Returns the lists that have entries. Like optional counts, optional lists are absent if they are empty. */
export function nonEmpty<K extends string, T>(
  lists: Readonly<Record<K, readonly T[]>>,
): Partial<Record<K, readonly T[]>> {
  const kept: Partial<Record<K, readonly T[]>> = {};
  for (const key in lists) if (lists[key].length > 0) kept[key] = lists[key];
  return kept;
}
