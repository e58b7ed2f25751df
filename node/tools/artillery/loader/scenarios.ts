// Converts Artillery's scenarios to weighted branches of one loadswarm scenario, because in Artillery they share one
// arrival rate, one limit on users and one position in the CSV payload.

import { orElse } from "../../../common/or-else.ts";
import { plainName } from "../../../loader/convert/plan-text.ts";
import { type Values, listOf, mapOf, numberOf } from "../plan/values.ts";
import type { FlowContext } from "./context.ts";
import { flowOf } from "./flow.ts";
import type { Place } from "./notes.ts";
import { HOOKS, refuseHooks } from "./request.ts";
import { type Environment, refuseSetting, setting } from "./templates.ts";
import { webSocketFlowOf } from "./websocket.ts";

export interface Users {
  /** The name of the plan's scenario. */
  readonly name: string;
  readonly flow: readonly Values[];
}

/** Returns the engine of a scenario, `before` or `after`. If it is unsupported, records a refusal and returns null. */
export function engineOf(scenario: Values, defaultEngine: unknown, at: Place): "http" | "ws" | null {
  const engine = String(scenario["engine"] ?? defaultEngine ?? "http");
  if (engine !== "http" && engine !== "ws") {
    at.below("engine").refuse(`${engine} has no equivalent; the engines are http and ws`);
    return null;
  }
  at.noteOthers(scenario, ["name", "engine", "weight", "flow", ...HOOKS]);
  return engine;
}

/** Converts a scenario, `before` or `after`. */
export function engineFlowOf(scenario: Values, defaultEngine: unknown, context: FlowContext, at: Place): Values[] {
  const engine = engineOf(scenario, defaultEngine, at);
  if (engine === null) return [];
  refuseHooks(scenario, at);
  return (engine === "ws" ? webSocketFlowOf : flowOf)(scenario["flow"], context, at.below("flow"));
}

export interface Chosen {
  readonly scenario: Values;
  readonly index: number;
  readonly weight: number;
}

/** Returns the scenarios to run. `chosen` is the value of --scenario-name: a name or a regular expression. */
export function chosenScenarios(script: Values, chosen: string | null, env: Environment, at: Place): Chosen[] {
  const all = listOf(script["scenarios"]).map((each, index) => ({ scenario: mapOf(each), index, weight: 1 }));
  if (chosen === null) {
    const weigh = (each: Chosen): number =>
      weightOf(each.scenario["weight"], mapOf(script["config"]), env, at.below(each.index, "weight"));
    const kept = all.map((each) => ({ ...each, weight: weigh(each) })).filter(({ weight }) => weight > 0);
    if (kept.length === 0) at.refuse("must have a scenario with a weight above 0");
    return kept;
  }
  const named = all.filter(({ scenario }) => scenario["name"] === chosen);
  const kept = named.length > 0 ? named : all.filter(({ scenario }) => matches(String(scenario["name"]), chosen));
  const namesOf = (list: Chosen[]): string => list.map(({ scenario }) => scenario["name"] ?? "(no name)").join(", ");
  if (kept.length === 0) at.refuse(`has no ${chosen}, only ${namesOf(all)}`);
  else if (named.length === 0 && kept.length > 1) at.refuse(`has several names that match ${chosen}: ${namesOf(kept)}`);
  return kept;
}

function matches(name: string, pattern: string): boolean {
  return orElse(() => new RegExp(pattern).test(name), false);
}

/** Returns the name of the plan's scenario. Each of `scenarios` must have an `index`, its position in the file. */
export function scenarioNameOf(scenarios: readonly Values[]): string {
  const [only] = scenarios;
  return scenarios.length === 1 ? plainName(titleOf(only!["name"], Number(only!["index"])), "users") : "users";
}

function titleOf(name: unknown, index: number): string {
  return String(name ?? "").trim() || `scenario-${index + 1}`;
}

export function groupOf({ scenario, index }: Chosen): string {
  return titleOf(scenario["name"], index)
    .replace(/::|[{}]/g, " ")
    .slice(0, 100);
}

/** `contextOf` is called once per scenario, so that scenarios do not share variables. */
export function usersOf(
  script: Values,
  chosen: string | null,
  env: Environment,
  contextOf: () => FlowContext,
  at: Place,
): Users {
  const { engine } = mapOf(script["config"]);
  const branches = chosenScenarios(script, chosen, env, at).map((each) => ({
    ...each,
    flow: engineFlowOf(each.scenario, engine, contextOf(), at.below(each.index)),
  }));
  const name = scenarioNameOf(branches.map(({ scenario, index }) => ({ ...scenario, index })));
  if (branches.length === 1) return { name, flow: at.gives(branches[0]!.flow) };
  const choose = branches.map((each) => {
    const { index, weight, flow } = each;
    return at.below(index).gives({ weight, flow: flow.length === 0 ? [] : [{ group: groupOf(each), flow }] });
  });
  return { name, flow: at.gives([{ choose }]) };
}

/** Returns a scenario's weight, which may come from a variable. Artillery truncates the weight to an integer. */
function weightOf(written: unknown, config: Values, env: Environment, at: Place): number {
  const name = /^\{\{\s*(\w+)\s*\}\}$/.exec(String(written))?.[1];
  const choices = listOf(name === undefined ? undefined : mapOf(config["variables"])[name]);
  const value = setting(choices.length === 1 ? choices[0] : (written ?? 1), env);
  const weight = numberOf(value);
  if (weight === null) refuseSetting(value, "a number", at);
  else if (!Number.isInteger(weight))
    at.note(
      `is not a whole number, so it counts as ${Math.trunc(weight)}, as under Artillery; use whole numbers as weights`,
    );
  return Math.trunc(weight ?? 1);
}
