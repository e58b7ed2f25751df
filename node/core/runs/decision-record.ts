// Provides pure functions on the decisions in a run's control register.

import type { Plan } from "../../plan/types.ts";
import type { Decision, RunControl } from "../records.ts";
import { hash32 } from "../view/rings.ts";

/** A run keeps its newest decisions. This exceeds `MAX_FACTORS`, and 100 runs with as many fit into one hello. */
export const MAX_DECISIONS = 256;
/** More misses of one decision are stored as one that covers the whole circle. Each takes about 30 bytes. */
export const MAX_MISSES = 4096;

type Decisions = RunControl["decisions"];

/** Returns the part of a run's change that has the members acknowledge it. */
export function toAcknowledge({ onMinority, scenarios }: Plan, decision: Decision): Pick<RunControl, "decisions"> {
  // The numbers of VUs' iterations do not depend on the rate.
  const isHarmless = decision.rate !== undefined && !scenarios.some(({ executor }) => "curve" in executor);
  return isHarmless || onMinority === "hold" ? {} : { decisions: [decision] };
}

export function idOf({ decidedAtMs, fromMs, rate }: Decision): number {
  return hash32(`${decidedAtMs} ${fromMs} ${rate?.factor}`, 0);
}

export function isOpen({ misses }: Decision): boolean {
  return misses === undefined;
}

/** Returns `control` with the decisions of both lists. */
export function withDecisions(control: RunControl, a: Decisions, b: Decisions): RunControl {
  const decisions = a === undefined || b === undefined || a === b ? (a ?? b) : union(a, b);
  return decisions === undefined || decisions === control.decisions ? control : { ...control, decisions };
}

function union(a: readonly Decision[], b: readonly Decision[]): Decision[] {
  return [...Map.groupBy([...a, ...b], idOf).values()]
    .map((versions) => versions.reduce(preferred))
    .sort((left, right) => left.decidedAtMs - right.decidedAtMs || idOf(left) - idOf(right))
    .slice(-MAX_DECISIONS);
}

/** Two members may close one decision. Each list of misses is safe by itself, so the shorter one wins. */
function preferred(a: Decision, b: Decision): Decision {
  if (a.misses === undefined || b.misses === undefined) return isOpen(a) ? b : a;
  if (a.misses.length !== b.misses.length) return a.misses.length < b.misses.length ? a : b;
  return missesText(a) <= missesText(b) ? a : b;
}

function missesText({ misses }: Decision): string {
  const texts = misses?.map((one) => [one.memberHash, one.stripe.low, one.stripe.width, one.fromMs, one.untilMs]);
  return texts?.join() ?? "open";
}

/** Returns a string that is equal for equal decisions. */
export function decisionsText({ decisions = [] }: RunControl): string {
  return decisions.map((one) => `${idOf(one)} ${missesText(one)}`).join();
}
