// Scales the load of a running plan by factors, each of which applies from a given instant.

import { LIMITS } from "../defaults.ts";
import type { ArrivalRateExecutor, Executor, Plan, RateCurveSpec, Scenario } from "../types.ts";
import { executorDurationMs } from "./duration.ts";
import { hasFixedIterations } from "./iteration-shares.ts";
import { plannedVus } from "./vu-ids.ts";

/** A scaling step: from `fromMs` after the start of the run, the load is `factor` times that of `scenarios`. */
export interface Factor {
  readonly fromMs: number;
  readonly factor: number;
  /** If set, the scenarios that the ramp lists follow the ramp, and ignore their stages and `factor`. */
  readonly ramp?: Ramp;
}

/** Scenario i ramps from `from[i]` to `to[i]` VUs and stays there. All scenarios share the one `spawnRate`. */
export interface Ramp {
  readonly scenarios: readonly string[];
  readonly from: readonly number[];
  readonly to: readonly number[];
  /** The VUs that start or stop per second. */
  readonly spawnRate: number;
}

/** The most scenarios in a `Ramp`. This limits the size of the messages that list all of a run's scaling steps. */
export const MAX_RAMPED_SCENARIOS = 100;

/**
 * The maximum number of scaling steps in one run. The `hello` message between agents carries the steps of up to 100
 * runs, and may contain at most 50,000 protobuf messages (`node/wire/bounds.ts`).
 */
export const MAX_FACTORS = 200;
export const MAX_FACTOR = 1000;
const DIGITS = 12;
/** Bounds on the VUs started per second. They keep a ramp's length a positive whole number of milliseconds. */
export const SPAWN_RATES = { min: 0.001, max: 1_000_000 } as const;

/**
 * Converts a multiple of the load with which a run was published, which is what users give and see, into a factor of
 * the scenarios as written. Rounding removes the error of the product, which could exceed a ceiling.
 */
export function ofWritten({ factor: own }: Plan, multiple: number): number {
  if (own === undefined) return multiple;
  return multiple === 1 ? own : Number((multiple * own).toPrecision(DIGITS));
}

/** The inverse of `ofWritten`. */
export function ofPublished({ factor: own }: Plan, factor: number): number {
  return own === undefined ? factor : Number((factor / own).toPrecision(DIGITS));
}

export function factorAt(factors: readonly Factor[], elapsedMs: number): number {
  return factors.findLast(({ fromMs }) => fromMs <= elapsedMs)?.factor ?? 1;
}

/**
 * Converts a run's factors, sorted by time, for one scenario. Times become relative to the scenario's start, and a ramp
 * keeps only this scenario's VUs and its part of the spawn rate.
 */
export function factorsOf({ name, startTimeMs }: Scenario, factors: readonly Factor[] = []): readonly Factor[] {
  return factors.map(({ fromMs, factor, ramp }) => {
    const at = ramp?.scenarios.indexOf(name) ?? -1;
    if (ramp === undefined || at < 0) return { fromMs: fromMs - startTimeMs, factor };
    const moved = (i: number): number => Math.abs(ramp.to[i]! - ramp.from[i]!);
    const share = moved(at) / ramp.scenarios.reduce((sum, _, i) => sum + moved(i), 0) || 1;
    const own = { scenarios: [name], from: [ramp.from[at]!], to: [ramp.to[at]!], spawnRate: ramp.spawnRate * share };
    return { fromMs: fromMs - startTimeMs, factor, ramp: own };
  });
}

/** Applies factors to an arrival rate. The duration stays the same, and so do the arrivals before each factor. */
export function scaled(executor: ArrivalRateExecutor, factors: readonly Factor[]): ArrivalRateExecutor {
  return factors.length === 0 ? executor : { ...executor, curve: multiplyCurve(executor.curve, factors) };
}

/** Returns a copy of the plan with the factors applied to all arrival rates. */
export function withRates(plan: Plan, factors: readonly Factor[] = []): Plan {
  if (factors.length === 0) return plan;
  const scenarios = plan.scenarios.map((scenario) => {
    const { executor } = scenario;
    return "curve" in executor ? { ...scenario, executor: scaled(executor, factorsOf(scenario, factors)) } : scenario;
  });
  return { ...plan, scenarios };
}

/** Returns why the plan cannot be scaled by `factor` (0 to `MAX_FACTOR`), or null if it can. */
export function whyNotScaled({ scenarios, hasFixedLoad }: Plan, factor: number): string | null {
  if (hasFixedLoad) return "this kind of test takes its load only from its file";
  const demands = scenarios.flatMap(({ executor }) => demandOf(executor) ?? []);
  if (demands.length === 0) return "it runs a fixed number of iterations, so there is no rate to change";
  return factor * Math.max(...demands) > 1 ? "that is more than any plan may ask for" : null;
}

/**
 * Returns the factor that brings a run to `level` (VUs or iterations per second), or the reason why it cannot. `level`
 * is the total of the scenarios running at `sinceStartMs`. A ramping scenario is counted at its stage's target, so it
 * keeps ramping and reaches the level at the end of the stage.
 */
export function factorFor(
  plan: Plan,
  level: { readonly vus: number } | { readonly rate: number },
  sinceStartMs: number,
): number | string {
  const [wanted, isRate] = "rate" in level ? [level.rate, true] : [level.vus, false];
  const scalable = plan.scenarios.filter(({ executor }) => demandOf(executor) !== null);
  const fitting = scalable.filter(({ executor }) => "curve" in executor === isRate);
  if (scalable.length === 0) return whyNotScaled(plan, 1)!;
  if (fitting.length === 0)
    return isRate
      ? "its scenarios set VUs and not a rate; use --vus"
      : "its scenarios set a rate and not VUs; use --rate";
  if (fitting.length < scalable.length) return "it has both scenarios with a rate and scenarios with VUs; use --factor";
  if (wanted === 0) return 0;
  const atMs = Math.max(sinceStartMs, Math.min(...fitting.map(({ startTimeMs }) => startTimeMs)));
  const planned = fitting.reduce((sum, one) => sum + plannedLevel(one.executor, atMs - one.startTimeMs), 0);
  if (planned === 0) return "the plan has no load in its current stage, or ramps down to none; use --factor";
  const factor = wanted / planned;
  if (factor > MAX_FACTOR) return `that is more than ${MAX_FACTOR} times the planned ${planned}`;
  return whyNotScaled(plan, factor) ?? factor;
}

/**
 * Divides `vus` among the scenarios that are running at `sinceStartMs`, in proportion to their peak VUs. `factor` is
 * `vus` divided by the sum of the peaks, and is checked against the limits. Returns a reason if that is not possible.
 */
export function rampTo(
  plan: Plan,
  vus: number,
  sinceStartMs: number,
): (Pick<Ramp, "scenarios" | "to"> & { factor: number }) | string {
  const why = factorFor(plan, { vus: 0 }, sinceStartMs);
  if (typeof why === "string") return why;
  const open = plan.scenarios.filter(
    ({ executor, startTimeMs }) =>
      demandOf(executor) !== null && sinceStartMs < startTimeMs + executorDurationMs(executor),
  );
  const atMs = Math.max(sinceStartMs, Math.min(...open.map(({ startTimeMs }) => startTimeMs)));
  const running = open.filter(({ startTimeMs }) => startTimeMs <= atMs);
  if (running.length === 0) return "its scenarios with VUs have ended";
  if (running.length > MAX_RAMPED_SCENARIOS) return `it has more than ${MAX_RAMPED_SCENARIOS} scenarios; use --factor`;
  const peaks = running.map(({ executor }) => plannedVus(executor));
  const upTo = (count: number): number => peaks.slice(0, count).reduce((sum, peak) => sum + peak, 0);
  const factor = vus / upTo(peaks.length);
  if (factor > MAX_FACTOR) return `that is more than ${MAX_FACTOR} times the planned ${upTo(peaks.length)}`;
  const to = peaks.map((_, i) => Math.round(factor * upTo(i + 1)) - Math.round(factor * upTo(i)));
  return whyNotScaled(plan, factor) ?? { scenarios: running.map(({ name }) => name), to, factor };
}

/** Returns true if no ramp has more VUs than the run's highest factor allows. The limit on factors then covers ramps. */
export function areRampsBounded({ scenarios }: Plan, factors: readonly Factor[]): boolean {
  const highest = Math.max(1, ...factors.map(({ factor }) => factor));
  const limits = new Map(scenarios.map(({ name, executor }) => [name, Math.ceil(highest * plannedVus(executor)) + 1]));
  return factors.every(
    ({ ramp }) =>
      ramp?.scenarios.every((name, i) => Math.max(ramp.from[i]!, ramp.to[i]!) <= (limits.get(name) ?? -1)) ?? true,
  );
}

/** Returns the target VUs or rate of the executor's stage at `elapsedMs`, or 0 if the executor is not running then. */
function plannedLevel(executor: Executor, elapsedMs: number): number {
  if (elapsedMs < 0) return 0;
  if (executor.kind === "constant-vus") return elapsedMs < executor.durationMs ? executor.vus : 0;
  const stages = "curve" in executor ? executor.curve.stages : "stages" in executor ? executor.stages : [];
  let endMs = 0;
  const stage = stages.find(({ durationMs }) => (endMs += durationMs) > elapsedMs);
  return stage === undefined ? 0 : "target" in stage ? stage.target : stage.targetPerSecond;
}

/** Returns the executor's peak rate or VU count as a fraction of the limit, or null for fixed iterations. */
function demandOf(executor: Executor): number | null {
  if (hasFixedIterations(executor)) return null;
  if (!("curve" in executor)) return plannedVus(executor) / LIMITS.vus;
  return peakRateOf(executor.curve) / LIMITS.ratePerSecond;
}

export function peakRateOf({ startPerSecond, stages }: RateCurveSpec): number {
  return stages.reduce((max, stage) => Math.max(max, stage.targetPerSecond), startPerSecond);
}

/** Multiplies a curve by factors. Each factor splits a stage in two and inserts a zero-length stage for the jump. */
function multiplyCurve({ startPerSecond, stages }: RateCurveSpec, factors: readonly Factor[]): RateCurveSpec {
  const changes = factors.filter(({ fromMs }) => fromMs > 0);
  const first = factorAt(factors, 0);
  const cut: { durationMs: number; targetPerSecond: number }[] = [];
  let [beginMs, from, factor, next] = [0, startPerSecond, first, 0];
  for (const { durationMs, targetPerSecond } of stages) {
    const endMs = beginMs + durationMs;
    let lastMs = beginMs;
    for (let change = changes[next]; change !== undefined && change.fromMs < endMs; change = changes[++next]) {
      const rate = from + ((targetPerSecond - from) * (change.fromMs - beginMs)) / durationMs;
      cut.push(
        { durationMs: change.fromMs - lastMs, targetPerSecond: rate * factor },
        { durationMs: 0, targetPerSecond: rate * change.factor },
      );
      lastMs = change.fromMs;
      factor = change.factor;
    }
    cut.push({ durationMs: endMs - lastMs, targetPerSecond: targetPerSecond * factor });
    beginMs = endMs;
    from = targetPerSecond;
  }
  return { startPerSecond: startPerSecond * first, stages: cut };
}
