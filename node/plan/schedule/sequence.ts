// Works out the times of scenarios with `startAfter`, whose start is not known before the run.
//
// Such a scenario is a *dependent*, and those that it names are its *predecessors*. In a parsed plan, a dependent's
// `startTimeMs` is the planned end of its predecessors, which is good enough to describe and size the test. During a run,
// `withStarts` gives the plan with the starts that the swarm has agreed on (core/phases/sequence.ts).

import type { Plan, Scenario } from "../types.ts";
import { durationMs, executorDurationMs, latestEndMs } from "./duration.ts";
import { hasFixedIterations } from "./iteration-shares.ts";

/**
 * After its predecessors must have ended, a dependent starts within this time, or loses its beginning like any scenario that
 * has no quorum. A lower value might end a short run while the swarm still replaces a lost agent.
 */
export const AGREEMENT_SLACK_MS = 60_000;

/** What is left of a predecessor ends this long before its dependent, for clocks that differ. Every proposal has a longer lead. */
const CUT_LEAD_MS = 100;

/** For each scenario, its agreed start in milliseconds since the start of the run, or null. */
export type Starts = readonly (number | null)[];

/**
 * Computes a value for each scenario from the values of its predecessors, and returns them in the order of `scenarios`. The
 * names must exist and form no circle.
 */
export function alongSequence<T>(
  scenarios: readonly Scenario[],
  valueOf: (scenario: Scenario, predecessors: readonly T[], index: number) => T,
  namesOf = ({ after }: Scenario): readonly string[] => after?.names ?? [],
): T[] {
  const values = new Map<string, T>();
  const visit = (name: string): T =>
    values.getOrInsertComputed(name, () => {
      const index = scenarios.findIndex((one) => one.name === name);
      return valueOf(scenarios[index]!, namesOf(scenarios[index]!).map(visit), index);
    });
  return scenarios.map(({ name }) => visit(name));
}

/** Links dependents to their predecessors, which `namesOf` lists. */
export function inSequence(written: readonly Scenario[], namesOf: (name: string) => readonly string[]): Scenario[] {
  return alongSequence(written, following, ({ name }) => namesOf(name));
}

function following(scenario: Scenario, predecessors: readonly Scenario[]): Scenario {
  if (predecessors.length === 0) return scenario;
  const delayMs = scenario.startTimeMs;
  const last = (timeOf: (one: Scenario) => number): number => Math.max(...predecessors.map(timeOf)) + delayMs;
  const after = {
    names: predecessors.map(({ name }) => name),
    earlier: [...new Set(predecessors.flatMap((one) => [one.name, ...(one.after?.earlier ?? [])]))],
    delayMs,
    earliestMs: last(earliestEndMs),
    latestMs: last(latestEndMs) + AGREEMENT_SLACK_MS,
  };
  return { ...scenario, after, startTimeMs: last((one) => one.startTimeMs + executorDurationMs(one.executor)) };
}

export function earliestStartMs({ after, startTimeMs }: Scenario): number {
  return after?.earliestMs ?? startTimeMs;
}

/** Fixed iterations may end at any time. */
export function earliestEndMs(scenario: Scenario): number {
  const { executor } = scenario;
  return earliestStartMs(scenario) + (hasFixedIterations(executor) ? 0 : executorDurationMs(executor));
}

/** Returns `Plan.longestMs` for these scenarios. */
export function longestOf(scenarios: readonly Scenario[]): Pick<Plan, "longestMs"> {
  if (scenarios.every(({ after }) => after === undefined)) return {};
  return { longestMs: Math.max(...scenarios.map((one) => latestEndMs(one) - one.gracefulStopMs)) };
}

export function hasDependents(plan: Plan): boolean {
  return plan.longestMs !== undefined;
}

/** Returns the indexes of the scenarios that another starts after. */
export function predecessorsIn({ scenarios }: Plan): number[] {
  const names = new Set(scenarios.flatMap(({ after }) => after?.names ?? []));
  return scenarios.flatMap(({ name }, index) => (names.has(name) ? [index] : []));
}

/** Returns the scenarios that no other starts after. They are the load, which the others prepare. */
export function lastScenariosOf(plan: Plan): Scenario[] {
  const awaited = predecessorsIn(plan);
  return plan.scenarios.filter((_, index) => !awaited.includes(index));
}

export function isWaiting({ after }: Scenario): boolean {
  return after !== undefined && after.isAgreed !== true;
}

const timedPlans = new WeakMap<Plan, { readonly key: string; readonly plan: Plan }>();

/**
 * Returns the plan with the agreed starts. A dependent that still waits has the latest start that it can get, so that
 * nothing takes it to be under way. Equal arguments give the same object, because much is cached by plan.
 */
export function withStarts(plan: Plan, starts: Starts = []): Plan {
  if (!hasDependents(plan)) return plan;
  const key = plan.scenarios.map((_, i) => starts[i] ?? "").join();
  if (timedPlans.get(plan)?.key !== key) timedPlans.set(plan, { key, plan: timed(plan, starts) });
  return timedPlans.get(plan)!.plan;
}

function timed(plan: Plan, starts: Starts): Plan {
  const scenarios = alongSequence<Scenario>(plan.scenarios, (scenario, predecessors, index) => {
    const { after } = scenario;
    if (after === undefined) return scenario;
    const agreedMs = starts[index] ?? null;
    if (agreedMs !== null) {
      const agreed = { ...after, earliestMs: agreedMs, latestMs: agreedMs, isAgreed: true } as const;
      return { ...scenario, startTimeMs: agreedMs, after: agreed };
    }
    const latestMs = Math.max(...predecessors.map(latestEndMs)) + after.delayMs + AGREEMENT_SLACK_MS;
    return { ...scenario, startTimeMs: latestMs, after: { ...after, latestMs } };
  });
  return { ...plan, scenarios: scenarios.map((one) => cutByDependents(one, scenarios)) };
}

/** An agent that was cut off may come back with iterations of a predecessor. They must not go on beside the dependent. */
function cutByDependents(scenario: Scenario, all: readonly Scenario[]): Scenario {
  const dependents = all.filter(({ after }) => after?.isAgreed === true && after.names.includes(scenario.name));
  if (dependents.length === 0) return scenario;
  return { ...scenario, cutAtMs: Math.min(...dependents.map(({ startTimeMs }) => startTimeMs)) - CUT_LEAD_MS };
}

/** Returns how long a run is now expected to last, if the dependents that wait start when their predecessors should end. */
export function expectedDurationMs(plan: Plan, elapsedMs: number): number {
  if (!plan.scenarios.some(isWaiting)) return durationMs(plan);
  const endsMs = alongSequence<number>(plan.scenarios, (scenario, earlierEndsMs) => {
    const { after, startTimeMs, executor, cutAtMs = Number.POSITIVE_INFINITY } = scenario;
    const startMs = isWaiting(scenario) ? Math.max(elapsedMs, ...earlierEndsMs) + after!.delayMs : startTimeMs;
    return Math.min(startMs + executorDurationMs(executor), cutAtMs);
  });
  return Math.max(...endsMs);
}
