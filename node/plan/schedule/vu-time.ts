// Computes how many VUs a scenario plans at each instant, and their sum over time. Load threads and the summary both use
// these functions, so the time that the threads of a healthy swarm count equals the planned time exactly.

import type { ConstantVusExecutor, Executor, Plan, RampingVusExecutor, Scenario } from "../types.ts";
import { executorDurationMs } from "./duration.ts";
import { type Factor, factorsOf, type Ramp, withRates } from "./scaling.ts";

export type VusExecutor = ConstantVusExecutor | RampingVusExecutor;

/**
 * A ramp's VU time is summed in this many steps per interval of the time series. A higher value would be more accurate
 * but slow down each summary. All agents must use the same value, or they would report VU time as lost.
 */
const RAMP_STEPS_PER_INTERVAL = 20;
/** If a user changes the VU count during a run, each agent sums the resulting ramp's VU time in this many steps. */
const SPAWN_STEPS = 100;

/** Returns true if the executor keeps a planned number of VUs busy for a planned time. */
export function hasVuTime(executor: Executor): executor is VusExecutor {
  return executor.kind === "constant-vus" || executor.kind === "ramping-vus";
}

/** Returns the planned number of VUs at a time since the scenario's start. Ramps are linear. */
export function vusAt(executor: VusExecutor, elapsedMs: number): number {
  if (executor.kind === "constant-vus") return executor.vus;
  let from = executor.startVUs;
  let beginMs = 0;
  for (const { durationMs, target, steps } of executor.stages) {
    if (elapsedMs < beginMs + durationMs) {
      if (steps !== undefined) {
        const moved = steps.vus * (1 + Math.floor((elapsedMs - beginMs) / steps.everyMs));
        return target > from ? Math.min(target, from + moved) : Math.max(target, from - moved);
      }
      const change = ((target - from) * (elapsedMs - beginMs)) / durationMs;
      return executor.truncates === true ? from + Math.trunc(change) : Math.round(from + change);
    }
    beginMs += durationMs;
    from = target;
  }
  return from;
}

/** Returns a VU count after scaling. At least one VU remains, unless the factor is 0 (a pause) or none was planned. */
export function scaledVus(planned: number, factor: number): number {
  return planned === 0 || factor === 0 ? 0 : Math.max(1, Math.round(factor * planned));
}

/** Returns a plan with the load that its own factor gives it, for descriptions and estimates before a run. */
export function atOwnFactor({ factor, ...plan }: Plan): Plan {
  if (factor === undefined) return plan;
  const withVus = (executor: Executor): Executor => {
    if (executor.kind === "constant-vus") return { ...executor, vus: scaledVus(executor.vus, factor) };
    if (executor.kind !== "ramping-vus") return executor;
    const stages = executor.stages.map((stage) => ({ ...stage, target: scaledVus(stage.target, factor) }));
    return { ...executor, startVUs: scaledVus(executor.startVUs, factor), stages };
  };
  const { scenarios } = withRates(plan, [{ fromMs: 0, factor }]);
  return { ...plan, scenarios: scenarios.map((one) => ({ ...one, executor: withVus(one.executor) })) };
}

/** Returns an executor's swarm-wide VU count at a time since its start. `factors` must come from `factorsOf`. */
export function vusWith(executor: VusExecutor, factors: readonly Factor[], elapsedMs: number): number {
  const step = factors.findLast(({ fromMs }) => fromMs <= elapsedMs);
  return step?.ramp
    ? rampedVus(step.ramp, elapsedMs - step.fromMs)
    : scaledVus(vusAt(executor, elapsedMs), step?.factor ?? 1);
}

/** Returns a scenario's swarm-wide VU count at `runElapsedMs`. It is 0 unless the scenario is running and VU-based. */
export function vusNow(scenario: Scenario, factors: readonly Factor[], runElapsedMs: number): number {
  const { executor, startTimeMs } = scenario;
  const elapsedMs = runElapsedMs - startTimeMs;
  const isRunning = hasVuTime(executor) && elapsedMs >= 0 && elapsedMs < executorDurationMs(executor);
  return isRunning ? vusWith(executor, factorsOf(scenario, factors), elapsedMs) : 0;
}

function rampedVus({ from: [from = 0], to: [to = 0], spawnRate }: Ramp, sinceMs: number): number {
  return from + Math.sign(to - from) * Math.min(Math.abs(to - from), Math.round((spawnRate * sinceMs) / 1000));
}

/** For a ramp that began at `fromMs`, returns the VU count and the end of the step that contains `atMs`. */
function rampStep(ramp: Ramp, fromMs: number, atMs: number): { vus: number; untilMs: number } {
  const lastsMs = Math.ceil((1000 * Math.abs(ramp.to[0]! - ramp.from[0]!)) / ramp.spawnRate);
  if (atMs - fromMs >= lastsMs) return { vus: ramp.to[0]!, untilMs: Number.POSITIVE_INFINITY };
  const stepMs = Math.ceil(lastsMs / SPAWN_STEPS);
  const step = Math.floor((atMs - fromMs) / stepMs);
  return { vus: rampedVus(ramp, (step + 0.5) * stepMs), untilMs: fromMs + Math.min(lastsMs, (step + 1) * stepMs) };
}

/** A period within one interval of the time series, in which the whole swarm is to run `vus` VUs. */
export interface VuPeriod {
  readonly interval: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly vus: number;
}

/**
 * Divides the time from `fromMs` to `toMs` into periods with a constant number of planned VUs. All times, including
 * those of `factors`, count from the start of the run. `widthMs` is the width of an interval. A scenario with another
 * executor has no periods.
 */
export function* vuPeriods(
  scenario: Scenario,
  factors: readonly Factor[],
  widthMs: number,
  fromMs: number,
  toMs: number,
): Generator<VuPeriod> {
  const { executor, startTimeMs } = scenario;
  if (!hasVuTime(executor)) return;
  const own = factorsOf({ ...scenario, startTimeMs: 0 }, factors);
  const stepMs = executor.kind === "ramping-vus" ? widthMs / RAMP_STEPS_PER_INTERVAL : widthMs;
  const endMs = Math.min(toMs, startTimeMs + executorDurationMs(executor));
  for (let atMs = Math.max(fromMs, startTimeMs); atMs < endMs;) {
    const step = Math.floor(atMs / stepMs);
    const changeMs = factors.find((one) => one.fromMs > atMs)?.fromMs ?? endMs;
    const change = own.findLast((one) => one.fromMs <= atMs);
    const ramped = change?.ramp && rampStep(change.ramp, change.fromMs, atMs);
    const untilMs = Math.min(endMs, changeMs, (step + 1) * stepMs, ramped?.untilMs ?? endMs);
    const planned = vusAt(executor, Math.max(0, (step + 0.5) * stepMs - startTimeMs));
    const vus = ramped?.vus ?? scaledVus(planned, change?.factor ?? 1);
    yield { interval: Math.floor(atMs / widthMs), fromMs: atMs, toMs: untilMs, vus };
    atMs = untilMs;
  }
}
