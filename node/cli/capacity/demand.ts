// Computes a plan's peak demand on the whole swarm: requests, iterations, open connections and closed connections.

import { curveOf } from "../../plan/schedule/curve.ts";
import { executorDurationMs, lastStartMs } from "../../plan/schedule/duration.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import { alongSequence, hasDependents, predecessorsIn } from "../../plan/schedule/sequence.ts";
import type { Executor, Plan, Scenario } from "../../plan/types.ts";
import type { Cost } from "./cost.ts";
import { type Given, averageOf, durationMsOf } from "./iteration.ts";

/** The peak demand of a run. The fields are independent maximums, because they may peak at different times. */
export interface Demand {
  readonly iterationsPerSecond: number;
  /** The number of iterations in progress at the assumed latency, including those that are in a think-time pause. */
  readonly iterationsInFlight: number;
  /** The VUs that take memory, which includes idle ones that are preallocated or paced. */
  readonly vus: number;
  readonly requestsPerSecond: number;
  /** The number of connections that are open at the assumed latency. */
  readonly connections: number;
  /** The number of connections closed per second. Each one leaves its port in TIME_WAIT. */
  readonly closedPerSecond: number;
  /** The request rate peaks this many milliseconds after the start of the run. */
  readonly atMs: number;
}

const NONE: Demand = {
  iterationsPerSecond: 0,
  iterationsInFlight: 0,
  vus: 0,
  requestsPerSecond: 0,
  connections: 0,
  closedPerSecond: 0,
  atMs: 0,
};
/** Demand is also sampled this long before the end of each stage, when the stage is still active. */
const JUST_BEFORE_MS = 1e-3;
/** More possible timings would make the estimate slow for a plan with many stages, and hardly change it. */
const MAX_TIMINGS = 500;

/** Returns the peak demand of a plan's scenarios that count, assuming that every response takes `latencyMs`. */
export function peakDemand(
  plan: Plan,
  latencyMs: number,
  usualPool: Cost["pool"],
  given: Given = {},
  counts: (scenario: Scenario) => boolean = () => true,
): Demand {
  return possibleTimings(plan)
    .map((timing) => ({ ...timing, scenarios: timing.scenarios.filter(counts) }))
    .map((timing) => peakOfTiming(timing, latencyMs, usualPool, given))
    .reduce(maxOf);
}

/**
 * A scenario that starts after fixed iterations may start at any time. This returns the plan with those starts at which its
 * stages meet the stages of the scenarios that run by the clock, because a peak needs such a meeting.
 */
function possibleTimings(plan: Plan): Plan[] {
  if (!hasDependents(plan)) return [plan];
  const { byClock = [], following = [] } = Object.groupBy(withFixedEnds(plan, 0).scenarios, ({ after }) =>
    after === undefined ? "byClock" : "following",
  );
  const offsetsMs = [0, ...following.flatMap(momentsOf)];
  const endsMs = byClock
    .flatMap(momentsOf)
    .flatMap((atMs) => offsetsMs.map((offsetMs) => Math.max(0, atMs - offsetMs)));
  return [plan, ...[...new Set(endsMs)].slice(0, MAX_TIMINGS).map((atMs) => withFixedEnds(plan, atMs))];
}

/** Returns the plan as it runs if the fixed iterations that others wait for end as near to `atMs` as they can. */
function withFixedEnds(plan: Plan, atMs: number): Plan {
  const awaited = predecessorsIn(plan);
  const scenarios = alongSequence<Scenario>(plan.scenarios, (scenario, predecessors, index) => {
    const { after, executor } = scenario;
    const startTimeMs = after ? Math.max(...predecessors.map(lastStartMs)) + after.delayMs : scenario.startTimeMs;
    if (!awaited.includes(index) || !hasFixedIterations(executor)) return { ...scenario, startTimeMs };
    const maxDurationMs = Math.min(executor.maxDurationMs, Math.max(1, atMs - startTimeMs));
    return { ...scenario, startTimeMs, executor: { ...executor, maxDurationMs } };
  });
  return { ...plan, scenarios };
}

function peakOfTiming(plan: Plan, latencyMs: number, usualPool: Cost["pool"], given: Given): Demand {
  const moments = plan.scenarios.flatMap((scenario) => momentsOf(scenario)).sort((a, b) => a - b);
  const iterations = plan.scenarios.map((scenario) => iterationOf(scenario, latencyMs, given));
  const demands = moments.map((atMs) =>
    iterations.map((one) => demandAt(one, atMs, latencyMs, usualPool)).reduce(sum, { ...NONE, atMs }),
  );
  return demands.reduce(maxOf, NONE);
}

/** Returns the most iterations per second within `spanMs` after `fromMs`, given how long each scenario's take. */
export function peakRate(
  { scenarios }: Plan,
  iterationMs: (scenario: string) => number,
  fromMs: number,
  spanMs: number,
): number {
  const within = scenarios.flatMap(momentsOf).filter((atMs) => atMs > fromMs && atMs < fromMs + spanMs);
  const rateAt = (atMs: number): number =>
    scenarios.reduce((all, one) => all + iterationRate(one.executor, atMs - one.startTimeMs, iterationMs(one.name)), 0);
  return Math.max(...[fromMs, fromMs + spanMs, ...within].map(rateAt));
}

/** Returns the times of a scenario's stage boundaries. Rates are linear within a stage, so peaks lie at boundaries. */
function momentsOf({ executor, startTimeMs }: Scenario): number[] {
  const stages = "curve" in executor ? executor.curve.stages : "stages" in executor ? executor.stages : [];
  const ends: number[] = [];
  let atMs = startTimeMs;
  for (const { durationMs } of stages) ends.push((atMs += durationMs));
  if (ends.length === 0) ends.push(startTimeMs + executorDurationMs(executor));
  return [startTimeMs, ...ends.flatMap((end) => [end - JUST_BEFORE_MS, end])];
}

function maxOf(a: Demand, b: Demand): Demand {
  return {
    iterationsPerSecond: Math.max(a.iterationsPerSecond, b.iterationsPerSecond),
    iterationsInFlight: Math.max(a.iterationsInFlight, b.iterationsInFlight),
    vus: Math.max(a.vus, b.vus),
    requestsPerSecond: Math.max(a.requestsPerSecond, b.requestsPerSecond),
    connections: Math.max(a.connections, b.connections),
    closedPerSecond: Math.max(a.closedPerSecond, b.closedPerSecond),
    atMs: b.requestsPerSecond > a.requestsPerSecond ? b.atMs : a.atMs,
  };
}

function sum(a: Demand, b: Demand): Demand {
  return {
    iterationsPerSecond: a.iterationsPerSecond + b.iterationsPerSecond,
    iterationsInFlight: a.iterationsInFlight + b.iterationsInFlight,
    vus: a.vus + b.vus,
    requestsPerSecond: a.requestsPerSecond + b.requestsPerSecond,
    connections: a.connections + b.connections,
    closedPerSecond: a.closedPerSecond + b.closedPerSecond,
    atMs: a.atMs,
  };
}

/** One iteration of a scenario at the assumed latency. */
interface Iteration {
  readonly scenario: Scenario;
  readonly requests: number;
  readonly iterationMs: number;
}

function iterationOf(scenario: Scenario, latencyMs: number, given: Given): Iteration {
  const average = averageOf(scenario, latencyMs, given);
  return { scenario, requests: average.requests, iterationMs: Math.max(durationMsOf(average, latencyMs), 1) };
}

function demandAt(
  { scenario, requests, iterationMs }: Iteration,
  atMs: number,
  latencyMs: number,
  usualPool: Cost["pool"],
): Demand {
  const { executor, startTimeMs, pacingMs = 0, http } = scenario;
  const pool = http?.pool ?? usualPool;
  const iterationsPerSecond = iterationRate(executor, atMs - startTimeMs, Math.max(iterationMs, pacingMs));
  const requestsPerSecond = iterationsPerSecond * requests;
  // By Little's law, concurrency equals the arrival rate times the duration.
  const iterationsInFlight = (iterationsPerSecond * iterationMs) / 1000;
  const vus = Math.max(iterationsInFlight, keptVus(executor, atMs - startTimeMs));
  // A connection that belongs to a VU or an iteration stays open during the pauses. A shared pool gets one for each VU
  // too, unless a ramp keeps them from sending their first requests together.
  const ofShared = "curve" in executor ? Math.min(vus, executor.connections ?? 0) : "vus" in executor ? vus : 0;
  const owned = { "per-vu": vus, "per-iteration": Math.max(iterationsInFlight, ofShared), shared: ofShared }[pool];
  const connections = Math.max(owned, (requestsPerSecond * latencyMs) / 1000);
  const closedAtEnd = pool === "per-iteration" && http?.close !== "rst" ? iterationsPerSecond : 0;
  const closedPerSecond = http?.close === "close" ? requestsPerSecond : closedAtEnd;
  return { iterationsPerSecond, iterationsInFlight, vus, requestsPerSecond, connections, closedPerSecond, atMs };
}

function keptVus(executor: Executor, elapsedMs: number): number {
  if (elapsedMs < 0 || elapsedMs >= executorDurationMs(executor)) return 0;
  if ("curve" in executor) return executor.preAllocatedVUs ?? executor.connections ?? 0;
  return executor.kind === "ramping-vus" ? usersAt(executor, elapsedMs) : executor.vus;
}

function iterationRate(executor: Executor, elapsedMs: number, iterationMs: number): number {
  if (elapsedMs < 0 || elapsedMs >= executorDurationMs(executor)) return 0;
  if ("curve" in executor) return curveOf(executor).rateAt(elapsedMs);
  return (keptVus(executor, elapsedMs) * 1000) / iterationMs;
}

function usersAt({ startVUs, stages }: Extract<Executor, { kind: "ramping-vus" }>, elapsedMs: number): number {
  let [users, leftMs] = [startVUs, elapsedMs];
  for (const { durationMs, target } of stages) {
    if (leftMs < durationMs) return users + ((target - users) * leftMs) / durationMs;
    leftMs -= durationMs;
    users = target;
  }
  return users;
}
