// A load that is changed while it is on: the plan's own, times a factor from some instant on.

import { LIMITS } from "../defaults.ts";
import type { ArrivalRateExecutor, Executor, Plan, RateCurveSpec, Scenario } from "../types.ts";

/** From `fromMs` after the start of the run on, `factor` times what the plan says; until then, what was before. */
export interface Factor {
  readonly fromMs: number;
  readonly factor: number;
}

/** Changes of one run: a hello has those of a hundred runs, and may have 50,000 messages (`node/wire/bounds.ts`). */
export const MAX_FACTORS = 200;
export const MAX_FACTOR = 1000;

export function factorAt(factors: readonly Factor[], elapsedMs: number): number {
  return factors.findLast(({ fromMs }) => fromMs <= elapsedMs)?.factor ?? 1;
}

/** Factors of a run, ascending in time, as its scenario counts the time. */
export function factorsOf({ startTimeMs }: Scenario, factors: readonly Factor[] = []): readonly Factor[] {
  return startTimeMs === 0 ? factors : factors.map(({ fromMs, factor }) => ({ fromMs: fromMs - startTimeMs, factor }));
}

/** An arrival rate under factors of its scenario. It lasts as long, and what was due before a factor is due when it was. */
export function scaled(executor: ArrivalRateExecutor, factors: readonly Factor[]): ArrivalRateExecutor {
  return factors.length === 0 ? executor : { ...executor, curve: times(executor.curve, factors) };
}

/** The plan with the rates that the swarm offers. */
export function withRates(plan: Plan, factors: readonly Factor[] = []): Plan {
  if (factors.length === 0) return plan;
  const scenarios = plan.scenarios.map((scenario) => {
    const { executor } = scenario;
    return "curve" in executor ? { ...scenario, executor: scaled(executor, factorsOf(scenario, factors)) } : scenario;
  });
  return { ...plan, scenarios };
}

/** Why a plan cannot be scaled like that; null if it can. `factor`: from 0 to LARGEST_FACTOR. */
export function whyNotScaled({ scenarios }: Plan, factor: number): string | null {
  const demands = scenarios.flatMap(({ executor }) => demandOf(executor) ?? []);
  if (demands.length === 0) return "its iterations are counted, so that there is no rate to change";
  return factor * Math.max(...demands) > 1 ? "that is more than any plan may ask for" : null;
}

/** The most it asks for, as a part of what any plan may; null if its iterations are counted. */
function demandOf(executor: Executor): number | null {
  switch (executor.kind) {
    case "constant-arrival-rate":
    case "ramping-arrival-rate":
      return (
        executor.curve.stages.reduce(
          (most, stage) => Math.max(most, stage.targetPerSecond),
          executor.curve.startPerSecond,
        ) / LIMITS.ratePerSecond
      );
    case "constant-vus":
      return executor.vus / LIMITS.vus;
    case "ramping-vus":
      return executor.stages.reduce((most, stage) => Math.max(most, stage.target), executor.startVUs) / LIMITS.vus;
    case "shared-iterations":
    case "per-vu-iterations":
      return null;
  }
}

/** Each change cuts a stage in two, with one that takes no time between them: the jump. */
function times({ startPerSecond, stages }: RateCurveSpec, factors: readonly Factor[]): RateCurveSpec {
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
