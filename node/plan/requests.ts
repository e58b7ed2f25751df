// Lists the request steps of a plan, and the tags under which their results are recorded.

import type { Plan, RequestStep, Scenario } from "./types.ts";

export type Tags = Readonly<Record<string, string>>;

/** A request step with its place in the plan. */
export interface PlannedRequest {
  readonly step: RequestStep;
  readonly scenario: Scenario;
  readonly scenarioIndex: number;
  /** This is the position of the step in its flow, where pauses count too. */
  readonly flowIndex: number;
  /** Request steps are numbered from 0 across all scenarios. */
  readonly index: number;
  /** Checks are numbered in the same way, and this is the number of the step's first one. */
  readonly firstCheck: number;
}

/** Returns the request steps in the order of the plan. Each call walks every flow, so keep the result. */
export function requestsOf({ scenarios }: Pick<Plan, "scenarios">): PlannedRequest[] {
  const requests: PlannedRequest[] = [];
  let firstCheck = 0;
  for (const [scenarioIndex, scenario] of scenarios.entries()) {
    for (const [flowIndex, step] of scenario.flow.entries()) {
      if (step.kind !== "request") continue;
      requests.push({ step, scenario, scenarioIndex, flowIndex, index: requests.length, firstCheck });
      firstCheck += step.checks.length;
    }
  }
  return requests;
}

/**
 * Returns the built-in tags that all results of a step have. Their values are always reserved. The tag `group` is one
 * of `step.tags`, because the user sets it.
 */
export function builtInTags(scenario: Pick<Scenario, "name">, step: RequestStep): Tags {
  return { scenario: scenario.name, name: step.name, protocol: step.protocol, method: step.method };
}

/** Returns those tags of a step or a scenario that use no variable. */
export function constantTags({ tags = {} }: { readonly tags?: Tags }): Tags {
  return Object.fromEntries(Object.entries(tags).filter(([, template]) => !template.includes("{{")));
}

/** Returns the tags by which a threshold selects the metrics that are kept by scenario, such as `iterations`. */
export function scenarioTags(scenario: Scenario): Tags {
  return { ...constantTags(scenario), scenario: scenario.name };
}

/** Returns, by the name of the tag, the values that overflow must keep: those of selectors and of constant tags. */
export function reservedValues(plan: Plan): ReadonlyMap<string, ReadonlySet<string>> {
  const reserved = new Map<string, Set<string>>();
  const written = [
    ...plan.thresholds.map(({ tags }) => tags),
    ...requestsOf(plan).map(({ step }) => constantTags(step)),
  ];
  for (const [name, value] of written.flatMap((tags) => Object.entries(tags)))
    reserved.set(name, (reserved.get(name) ?? new Set<string>()).add(value));
  return reserved;
}
