// Lists the request steps of a plan, and the tags under which their results are recorded.

import { endpointOf } from "../common/url-pattern.ts";
import { phaseScenario, placedSteps } from "./steps.ts";
import type { Path } from "./syntax/diagnostics.ts";
import { maskUrl } from "./syntax/secrets.ts";
import { PHASES, SCENARIO_FLOWS } from "./syntax/step-tree.ts";
import type { Phase, Plan, RequestStep, Scenario } from "./types.ts";

export type Tags = Readonly<Record<string, string>>;

/** A request step with its place in the plan. */
export interface PlannedRequest {
  readonly step: RequestStep;
  readonly scenario: Scenario;
  /** The index of `scenario` in the plan, or -1 for a step of setup or teardown. */
  readonly scenarioIndex: number;
  /** This is the place of the step in the document. */
  readonly path: Path;
  /** Request steps are numbered from 0 across all scenarios. */
  readonly index: number;
}

type Flows = Pick<Plan, "scenarios" | Phase | "phaseHttp">;

/**
 * Returns the request steps of the scenarios in the order of the plan, including nested ones and those of `vuSetup`.
 * Each call walks every flow, so keep the result.
 */
export function requestsOf({ scenarios }: Pick<Plan, "scenarios">): PlannedRequest[] {
  return allRequestsOf({ scenarios });
}

/** Returns the request steps of all scenarios, followed by the request steps of setup, renew and teardown. */
export function allRequestsOf(plan: Flows): PlannedRequest[] {
  const requests: PlannedRequest[] = [];
  const add = (scenario: Scenario, scenarioIndex: number, key: "vuSetup" | "flow", at: Path): void => {
    for (const [path, step] of placedSteps(scenario[key] ?? [], at)) {
      if (step.kind !== "request") continue;
      requests.push({ step, scenario, scenarioIndex, path, index: requests.length });
    }
  };
  for (const [index, scenario] of plan.scenarios.entries())
    for (const key of SCENARIO_FLOWS) add(scenario, index, key, ["scenarios", scenario.name, key]);
  for (const phase of PHASES) add(phaseScenario(plan, phase), -1, "flow", [phase]);
  return requests;
}

/**
 * Returns the built-in tags that all results of a step have. They keep their values even when there are too many series
 * and other tag values become `__other__`. The tag `group` is in `step.tags` instead, because the user sets it.
 */
export function builtInTags(scenario: Pick<Scenario, "name">, step: RequestStep): Tags {
  return { scenario: scenario.name, name: step.name, protocol: step.protocol, method: step.method };
}

/** Returns those tags of a step or a scenario that use no variable. */
function constantTags({ tags = {} }: { readonly tags?: Tags }): Tags {
  return Object.fromEntries(Object.entries(tags).filter(([, template]) => !template.includes("{{")));
}

/** Returns a scenario's tags. Thresholds use them to select per-scenario metrics, such as `iterations`. */
export function scenarioTags(scenario: Scenario): Tags {
  return { ...constantTags(scenario), scenario: scenario.name };
}

/** Returns the tag values that never become `__other__`: constants, and values that thresholds select. */
export function reservedValues(plan: Plan): ReadonlyMap<string, ReadonlySet<string>> {
  const reserved = new Map<string, Set<string>>();
  const written = [
    ...plan.thresholds.map(({ tags }) => tags),
    ...allRequestsOf(plan).map(({ step }) => constantTags(step)),
  ];
  for (const [name, value] of written.flatMap((tags) => Object.entries(tags)))
    reserved.set(name, (reserved.get(name) ?? new Set<string>()).add(value));
  return reserved;
}

/** Returns the endpoint of each step without a name whose URL differs from another step's only in its ids. */
export function sharedEndpoints(requests: readonly PlannedRequest[]): Map<string, string> {
  const unnamed = requests.flatMap(({ step }) => {
    const [name, url] = [step.name.replace(/ #\d+$/, ""), maskUrl(step.url)];
    return name.endsWith(` ${url}`) ? [{ step, url, endpoint: name.slice(0, -url.length) + endpointOf(url) }] : [];
  });
  const groups = [...Map.groupBy(unnamed, ({ endpoint }) => endpoint).values()];
  const shared = groups.filter((all) => all.some(({ url }) => url !== all[0]!.url)).flat();
  return new Map(shared.map(({ step, endpoint }) => [step.name, endpoint]));
}
