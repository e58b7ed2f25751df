// Scales the load of a running plan by factors, each of which applies from a given instant.

import { LIMITS } from "../defaults.ts";
import type { ArrivalRateExecutor, Executor, Plan, RateCurveSpec, Scenario } from "../types.ts";

/** A scaling step: from `fromMs` after the start of the run, the load is `factor` times the planned load. */
export interface Factor {
  readonly fromMs: number;
  readonly factor: number;
}

/**
 * The maximum number of scaling steps in one run. A hello carries the steps of up to 100 runs and may contain at most
 * 50,000 protobuf messages (`node/wire/bounds.ts`).
 */
export const MAX_FACTORS = 200;
export const MAX_FACTOR = 1000;

export function factorAt(factors: readonly Factor[], elapsedMs: number): number {
  return factors.findLast(({ fromMs }) => fromMs <= elapsedMs)?.factor ?? 1;
}

/** Shifts a run's factors, which are sorted by time, so that their times count from the start of the scenario. */
export function factorsOf({ startTimeMs }: Scenario, factors: readonly Factor[] = []): readonly Factor[] {
  return startTimeMs === 0 ? factors : factors.map(({ fromMs, factor }) => ({ fromMs: fromMs - startTimeMs, factor }));
}

/**
 * Applies a scenario's factors to an arrival-rate executor. The duration stays the same, and so do the times of all
 * arrivals before a factor takes effect.
 */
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
export function whyNotScaled({ scenarios }: Plan, factor: number): string | null {
  const demands = scenarios.flatMap(({ executor }) => demandOf(executor) ?? []);
  if (demands.length === 0) return "it runs a fixed number of iterations, so there is no rate to change";
  return factor * Math.max(...demands) > 1 ? "that is more than any plan may ask for" : null;
}

/**
 * Returns the factor that brings a run to a number of VUs or of iterations per second, or the reason why there is
 * none. The level is that of all scenarios that are running at `sinceStartMs`. A scenario that is ramping counts with
 * the target of its stage, so it keeps ramping and arrives at the level.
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

/** Returns the VUs or the rate that an executor's stage at `elapsedMs` leads to, or 0 if it is not running then. */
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
  switch (executor.kind) {
    case "constant-arrival-rate":
    case "ramping-arrival-rate":
      return (
        executor.curve.stages.reduce(
          (max, stage) => Math.max(max, stage.targetPerSecond),
          executor.curve.startPerSecond,
        ) / LIMITS.ratePerSecond
      );
    case "constant-vus":
      return executor.vus / LIMITS.vus;
    case "ramping-vus":
      return executor.stages.reduce((max, stage) => Math.max(max, stage.target), executor.startVUs) / LIMITS.vus;
    case "shared-iterations":
    case "per-vu-iterations":
      return null;
  }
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
      [lastMs, factor] = [change.fromMs, change.factor];
    }
    cut.push({ durationMs: endMs - lastMs, targetPerSecond: targetPerSecond * factor });
    [beginMs, from] = [endMs, targetPerSecond];
  }
  return { startPerSecond: startPerSecond * first, stages: cut };
}
