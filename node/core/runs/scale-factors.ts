// Builds, compares and merges the rate changes of a run (`control.scaling`).

import { type Factor, factorAt, type Ramp } from "../../plan/schedule/scaling.ts";
import { vusNow } from "../../plan/schedule/vu-time.ts";
import type { Plan } from "../../plan/types.ts";
import { LONG_AGO } from "../limits.ts";
import type { RunControl, RunRecord } from "../records.ts";

type Scaling = RunControl["scaling"];

/**
 * Returns the later of two rate changes, even if its author did not know the earlier one. If only one exists, returns
 * that one.
 */
export function laterScaling(a: Scaling, b: Scaling): Scaling {
  if (a === undefined || b === undefined) return a ?? b;
  if (a.orderedAtMs !== b.orderedAtMs) return a.orderedAtMs > b.orderedAtMs ? a : b;
  // The tie-break for simultaneous changes is arbitrary, but must be the same in all releases that can share a run.
  const [left, right] = [a, b].map(({ factors }) => factors.filter(({ ramp }) => ramp !== undefined).length);
  if (left !== right) return left! > right! ? a : b;
  return scalingText(a) <= scalingText(b) ? a : b;
}

/** Returns the scaling with which a run begins. Every order is later, and so replaces it. */
export function firstScaling({ factor }: Plan): Scaling {
  return factor === undefined ? undefined : { orderedAtMs: 0, factors: [{ fromMs: 0, factor }] };
}

export function withScaling(control: RunControl, scaling: Scaling): RunControl {
  if (scaling === control.scaling) return control;
  const { scaling: _other, ...rest } = control;
  return scaling === undefined ? rest : { ...rest, scaling };
}

/** Returns a string that is equal for equal rate changes, or "" if there is none. */
export function scalingText(scaling: Scaling): string {
  return scaling === undefined
    ? ""
    : `${scaling.orderedAtMs}${scaling.factors.map(({ fromMs, factor, ramp }) => ` ${fromMs}:${factor}${rampText(ramp)}`).join("")}`;
}

function rampText(ramp: Factor["ramp"]): string {
  return ramp === undefined ? "" : JSON.stringify([ramp.scenarios, ramp.from, ramp.to, ramp.spawnRate]);
}

/**
 * Returns the factors with `factor` added from `fromMs` on. Existing factors are kept if they start before `begunMs`,
 * and later ones are cancelled.
 */
export function changedFrom(factors: readonly Factor[], fromMs: number, factor: number, begunMs: number): Factor[] {
  // Just before a run starts, there is too little time to replace its initial factor.
  const begun = factors.filter((one) => one.fromMs < begunMs || (one.fromMs === 0 && fromMs > 0));
  const isSame = (begun.at(-1)?.factor ?? 1) === factor && begun.at(-1)?.ramp === undefined;
  return isSame ? begun : [...begun, { fromMs, factor }];
}

/** Adds a ramp to the result of `changedFrom`. The ramp starts from the number of VUs that the run would have at `fromMs`. */
export function withRamp(
  { scenarios }: Plan,
  factors: readonly Factor[],
  { fromMs, factor }: Factor,
  ramp: Omit<Ramp, "from">,
): Factor[] {
  const before = factors.filter((one) => one.fromMs < fromMs);
  const from = ramp.scenarios.map((name) =>
    vusNow(
      scenarios.find((one) => one.name === name)!,
      before,
      fromMs,
    ),
  );
  return [...before, { fromMs, factor, ramp: { ...ramp, from } }];
}

/** Returns the factor that multiplies a run's planned rate at `nowMs`, or its initial factor if it has not started. */
export function factorNow({ control: { scaling, startAtMs } }: RunRecord, nowMs: number): number {
  return factorAt(scaling?.factors ?? [], Math.max(0, nowMs - (startAtMs ?? nowMs)));
}

/** Returns the latest time up to `nowMs` at which somebody had ordered no load. */
export function pausedUntilMs({ control: { scaling, startAtMs } }: RunRecord, nowMs: number): number {
  if (scaling === undefined || startAtMs === null) return LONG_AGO;
  const { factors } = scaling;
  const last = factors.findLastIndex(({ factor, fromMs }) => factor === 0 && startAtMs + fromMs <= nowMs);
  return last < 0 ? LONG_AGO : Math.min(nowMs, startAtMs + (factors[last + 1]?.fromMs ?? Infinity));
}
