// Converts Artillery's scenarios, which share one arrival rate by weight, to scenarios that each have their own rate.

import { isMap } from "../../plan/syntax/schema-kit.ts";
import { type FlowSettings, flowOf } from "./flow.ts";
import type { Notes } from "./notes.ts";
import type { Load } from "./phases.ts";
import { numberOf, type Values } from "./values.ts";

const HOOKS = ["beforeScenario", "afterScenario", "beforeRequest", "afterResponse", "onError"];
/** Rates split by weight are rounded to this many decimals to hide floating-point error. */
const DECIMALS = 6;

/** Converts all HTTP scenarios of a script. `user` returns fresh request defaults for each scenario. */
export function scenariosOf(
  scenarios: readonly unknown[],
  load: Load,
  user: () => FlowSettings,
  notes: Notes,
): { byName: Values; haveChecks: boolean } {
  const weightOf = (scenario: unknown): number => (isMap(scenario) ? (numberOf(scenario["weight"] ?? 1) ?? 1) : 0);
  const sum = scenarios.reduce((total: number, scenario) => total + weightOf(scenario), 0);
  const [names, stepNames] = [new Map<string, number>(), new Map<string, number>()];
  const byName: Values = {};
  let haveChecks = false;
  for (const [i, scenario] of scenarios.entries()) {
    const at = notes.below("scenarios").below(i);
    if (!isMap(scenario) || weightOf(scenario) === 0) continue;
    const { engine = "http", name } = scenario;
    if (engine !== "http")
      at.add(`uses the ${String(engine)} engine and was omitted, along with its share of the users`);
    if (engine !== "http") continue;
    for (const hook of HOOKS) if (scenario[hook] !== undefined) at.add(`${hook} calls a function and was omitted`);
    const { steps, times } = flowOf(scenario["flow"], user(), at.below("flow"));
    haveChecks ||= steps.some((step) => step["expect"] !== undefined);
    const flow = steps.map((step) =>
      typeof step["name"] === "string" ? { ...step, name: unique(step["name"], " #", stepNames) } : step,
    );
    const plain = String(name ?? "")
      .trim()
      .replace(/[^A-Za-z0-9._-]+/g, "-")
      .replace(/^-|-$/g, "")
      .slice(0, 60);
    byName[unique(plain || `scenario-${i + 1}`, "-", names)] = {
      ...executorOf(load, (times * weightOf(scenario)) / sum),
      http: httpOf(scenario["flow"], at),
      flow,
    };
  }
  return { byName, haveChecks };
}

/** Returns the wanted name, with a number appended if it is taken. `taken` maps each name to the next number to try. */
function unique(wanted: string, before: string, taken: Map<string, number>): string {
  let name = wanted;
  let number = taken.get(wanted) ?? 2;
  for (; taken.has(name); number++) name = `${wanted}${before}${number}`;
  taken.set(name, 2).set(wanted, number);
  return name;
}

/** Artillery's users keep cookies. They also follow redirects, unless every request of the flow turns that off. */
function httpOf(flow: unknown, notes: Notes): Values {
  const redirectOptOuts = Array.from(
    JSON.stringify(flow ?? []).matchAll(/"followRedirect":(true|false)/g),
    ([, value]) => value === "false",
  );
  const requests = Array.from(JSON.stringify(flow ?? []).matchAll(/"(?:url|uri)":/g)).length;
  const follows = !redirectOptOuts.includes(true) || redirectOptOuts.filter((isNot) => isNot).length < requests;
  if (follows && redirectOptOuts.includes(true))
    notes.add("followRedirect cannot differ within a scenario; all of its requests follow redirects");
  return follows ? { cookies: true, redirects: 10 } : { cookies: true };
}

function executorOf({ stages, maxVUs }: Load, part: number): Values {
  const rate = (target: number) => Number((target * part).toFixed(DECIMALS));
  const maxVUsValues = maxVUs === null ? {} : { maxVUs: Math.max(1, Math.ceil(maxVUs * Math.min(1, part))) };
  const [jump, only, ...others] = stages;
  if (others.length === 0 && jump !== undefined && jump.target === only!.target) {
    return { executor: "constant-arrival-rate", rate: rate(only!.target), duration: only!.duration, ...maxVUsValues };
  }
  // A zero-length stage is dropped if the previous stage already ends at its rate.
  const needed = stages.filter((stage, i) => stage.duration !== "0s" || (stages[i - 1]?.target ?? 0) !== stage.target);
  return {
    executor: "ramping-arrival-rate",
    stages: needed.map(({ duration: lasts, target }) => ({ duration: lasts, target: rate(target) })),
    ...maxVUsValues,
  };
}
