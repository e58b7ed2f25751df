// Defines the ceilings of a swarm, and finds a ceiling that the planned load of a run is certain to pass.

import { isForever } from "../syntax/forever.ts";
import { formatDuration } from "../syntax/units.ts";
import type { Plan, Scenario } from "../types.ts";
import { executorDurationMs } from "./duration.ts";
import { hasFixedIterations } from "./iteration-shares.ts";
import type { Ramp } from "./scaling.ts";
import { earliestEndMs, isWaiting } from "./sequence.ts";

export const CEILING_KINDS = ["rate", "vus", "duration"] as const;
export type CeilingKind = (typeof CEILING_KINDS)[number];

/** Bounds one run in the whole swarm. `limit` is in iterations per second, in VUs or in milliseconds. */
export interface Ceiling {
  readonly kind: CeilingKind;
  readonly limit: number;
  /** The name of an agent that was started with this ceiling. */
  readonly agent: string;
}

/** The scaling that applies to a run from `fromMs` after its start. */
export interface Scaled {
  readonly fromMs: number;
  readonly factor: number;
  readonly ramp?: Pick<Ramp, "scenarios" | "to"> | undefined;
}

/** In this period of the run, a scenario's rate or VUs change linearly. */
interface Leg {
  readonly fromMs: number;
  readonly toMs: number;
  readonly from: number;
  readonly to: number;
}

/** Returns the lowest ceiling of each kind. The result does not depend on the order of `ceilings`. */
export function lowestOf(ceilings: readonly Ceiling[]): Ceiling[] {
  const sorted = ceilings.toSorted((a, b) => a.limit - b.limit || (a.agent < b.agent ? -1 : 1));
  return CEILING_KINDS.flatMap((kind) => sorted.find((one) => one.kind === kind) ?? []);
}

/** Returns a ceiling as the flag that sets it. */
export function flagText({ kind, limit }: Omit<Ceiling, "agent">): string {
  return `--allow-${kind} ${kind === "duration" ? formatDuration(limit) : limit}`;
}

export function ceilingText(ceiling: Ceiling): string {
  return `${flagText(ceiling)} on the agent ${ceiling.agent}`;
}

/** Returns words such as "500 iterations per second, which is more than --allow-rate 100 on the agent a". */
function excessText(figure: number, ceiling: Ceiling): string {
  const text = { rate: `${figure} iterations per second`, vus: `${figure} VUs`, duration: formatDuration(figure) };
  return `${text[ceiling.kind]}, which is more than ${ceilingText(ceiling)}`;
}

/** Returns an `excessText` for each ceiling that the plan is certain to pass. The engines hold back what is uncertain. */
export function plannedExcesses(
  plan: Plan,
  ceilings: readonly Ceiling[],
  scaled: Scaled = { fromMs: 0, factor: plan.factor ?? 1 },
): string[] {
  return ceilings.flatMap((ceiling) => {
    const figure = ceiling.kind === "duration" ? certainDurationMs(plan) : peakOf(plan, ceiling.kind, scaled);
    return figure > ceiling.limit ? excessText(figure, ceiling) : [];
  });
}

/** A run without an end is not refused, because its user may mean to stop it in time. */
function certainDurationMs({ scenarios, mayEndEarly }: Plan): number {
  if (mayEndEarly) return 0;
  return Math.max(0, ...scenarios.map(earliestEndMs).filter((endMs) => !isForever(endMs)));
}

function peakOf(plan: Plan, kind: "rate" | "vus", scaled: Scaled): number {
  const isUnknown = ({ executor }: Scenario): boolean =>
    plan.hasArrivalsAsIterations === true && executor.kind === "shared-iterations";
  const legsOf = (scenario: Scenario): Leg[] =>
    "curve" in scenario.executor === (kind === "rate") && !isUnknown(scenario) ? scaledLegs(scenario, scaled) : [];
  // A scenario whose start is not known may never run beside the others, so it counts by itself.
  const isTimed = (one: Scenario): boolean => !isWaiting(one) && !plan.hasLiveVus && !plan.sharesPlaces;
  const groups = [plan.scenarios.filter(isTimed), ...plan.scenarios.filter((one) => !isTimed(one)).map((one) => [one])];
  const peak = Math.max(...groups.map((group) => peakOfSum(group.map(legsOf), scaled.fromMs)));
  // Rates that add up to the ceiling exactly must not pass it through a rounding error.
  return kind === "vus" ? Math.round(peak) : Number(peak.toPrecision(12));
}

function scaledLegs({ name, executor, startTimeMs }: Scenario, { factor, ramp }: Scaled): Leg[] {
  const constant = (level: number, forMs: number): Leg[] => [
    { fromMs: startTimeMs, toMs: startTimeMs + forMs, from: level, to: level },
  ];
  // Fixed iterations are not scaled, and their VUs are certain only at the start.
  if (hasFixedIterations(executor))
    return constant(
      executor.kind === "per-vu-iterations" ? executor.vus : Math.min(executor.vus, executor.iterations),
      1,
    );
  const ramped = ramp?.to[ramp.scenarios.indexOf(name)];
  if (ramped !== undefined) return constant(ramped, executorDurationMs(executor));
  if (executor.kind === "constant-vus") return constant(factor * executor.vus, executor.durationMs);
  const legs: Leg[] = [];
  let fromMs = startTimeMs;
  let from = factor * ("curve" in executor ? executor.curve.startPerSecond : executor.startVUs);
  for (const stage of ("curve" in executor ? executor.curve : executor).stages) {
    const to = factor * ("target" in stage ? stage.target : stage.targetPerSecond);
    if (stage.durationMs > 0) legs.push({ fromMs, toMs: fromMs + stage.durationMs, from, to });
    fromMs += stage.durationMs;
    from = to;
  }
  return legs;
}

/** Returns the highest sum of some scenarios' levels from `sinceMs` on. It lies where a leg begins or ends. */
function peakOfSum(scenarios: readonly (readonly Leg[])[], sinceMs: number): number {
  const edges = scenarios.flat().flatMap(({ fromMs, toMs }) => [fromMs, toMs]);
  const timesMs = [...new Set([sinceMs, ...edges.filter((atMs) => atMs > sinceMs)])].sort((a, b) => a - b);
  const next = scenarios.map(() => 0);
  let peak = 0;
  for (const [i, untilMs] of timesMs.slice(1).entries()) {
    const atMs = timesMs[i]!;
    const running = scenarios.flatMap((legs, k) => {
      while ((legs[next[k]!]?.toMs ?? Infinity) <= atMs) next[k]!++;
      const leg = legs[next[k]!];
      return leg !== undefined && leg.fromMs <= atMs ? leg : [];
    });
    for (const ms of [atMs, untilMs])
      peak = Math.max(
        peak,
        running.reduce((sum, leg) => sum + levelAt(leg, ms), 0),
      );
  }
  return peak;
}

function levelAt({ fromMs, toMs, from, to }: Leg, atMs: number): number {
  return from + ((to - from) * (atMs - fromMs)) / (toMs - fromMs);
}
