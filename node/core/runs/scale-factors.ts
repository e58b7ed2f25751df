// Changes of a run's rate as part of its register: which of two orders counts, and how they are told apart.

import { type Factor, factorAt } from "../../plan/schedule/scaling.ts";
import type { RunControl, RunRecord } from "../records.ts";

type Scaling = RunControl["scaling"];

/** The later order, which may not know of the other one. Any order wins over none. */
export function laterScaling(a: Scaling, b: Scaling): Scaling {
  if (a === undefined || b === undefined) return a ?? b;
  if (a.orderedAtMs !== b.orderedAtMs) return a.orderedAtMs > b.orderedAtMs ? a : b;
  return scalingText(a) <= scalingText(b) ? a : b;
}

export function withScaling(control: RunControl, scaling: Scaling): RunControl {
  if (scaling === control.scaling) return control;
  const { scaling: _other, ...rest } = control;
  return scaling === undefined ? rest : { ...rest, scaling };
}

/** Equal orders, equal texts; "" if there is none. */
export function scalingText(scaling: Scaling): string {
  return scaling === undefined
    ? ""
    : `${scaling.orderedAtMs}${scaling.factors.map(({ fromMs, factor }) => ` ${fromMs}:${factor}`).join("")}`;
}

/** `factor` from an instant on, and until then what will have begun by `begunMs`: what was to begin later never does. */
export function changedFrom(factors: readonly Factor[], fromMs: number, factor: number, begunMs: number): Factor[] {
  // Just before the start too little time is left to replace what it begins with.
  const begun = factors.filter((one) => one.fromMs < begunMs || (one.fromMs === 0 && fromMs > 0));
  return (begun.at(-1)?.factor ?? 1) === factor ? begun : [...begun, { fromMs, factor }];
}

/** So many times what its plan says a run does at an instant, or will at first. */
export function factorNow({ control: { scaling, startAtMs } }: RunRecord, nowMs: number): number {
  return factorAt(scaling?.factors ?? [], Math.max(0, nowMs - (startAtMs ?? nowMs)));
}
