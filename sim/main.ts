// The entry point of the simulator, used by `loadswarm sim` and `npm run sim`.

import { LoadswarmError } from "../node/common/errors.ts";
import { outcomeJson, outcomePage, outcomeText, replay } from "./report.ts";
import { type Outcome, runScenario } from "./run.ts";
import { SCENARIOS, scenarioNamed, unsupportedReason } from "./scenarios/all.ts";
import { expand } from "./scenarios/expand.ts";
import { shrink } from "./shrink.ts";

export interface SimulationRequest {
  readonly scenario: string;
  readonly agents: number;
  readonly seed: number;
  /** The numbers of the faults to omit. */
  readonly without: readonly number[];
}

export interface Simulation {
  readonly held: boolean;
  /** The human-readable report for the terminal. */
  readonly text: string;
  readonly json: object;
  page(): string;
}

/**
 * Runs a scenario. If a guarantee is violated, the text includes commands that replay the run with all faults and with
 * as few as possible.
 * @throws LoadswarmError USAGE if the scenario does not exist or does not support this number of agents
 */
export function simulate({ scenario: name, agents, seed, without }: SimulationRequest): Simulation {
  const scenario = scenarioNamed(name);
  const reason = unsupportedReason(scenario, agents);
  if (reason !== null) {
    throw new LoadswarmError("USAGE", `${name} ${reason}`, "Choose another number with --agents.");
  }
  const faults = expand(scenario, seed, new Set()).map(({ number }) => number);
  const unknown = without.find((number) => !faults.includes(number));
  if (unknown !== undefined) {
    throw new LoadswarmError(
      "USAGE",
      `--without: ${name} has no fault ${unknown}`,
      `With this seed its faults are: ${faults.join(", ") || "none"}.`,
    );
  }
  const options = { scenario, agents, seed, without: new Set(without) };
  const outcome = runScenario(options);
  const text = outcomeText(outcome) + (outcome.held ? "" : explained(outcome, options, without));
  return { held: outcome.held, text, json: outcomeJson(outcome), page: () => outcomePage(outcome) };
}

function explained(outcome: Outcome, options: Parameters<typeof shrink>[0], without: readonly number[]): string {
  const lines = ["", `replay:   ${replay(outcome, without)}`];
  const shrunk = shrink(options, outcome);
  if (shrunk.without.length > without.length) {
    lines.push(`shrunk:   ${replay(outcome, shrunk.without)}`, "");
    for (const { atMs, text } of shrunk.outcome.timeline) {
      lines.push(`${((atMs - shrunk.outcome.fromMs) / 1000).toFixed(2).padStart(8)} s  ${text}`);
    }
  }
  return `${lines.join("\n")}\n`;
}

/** Lists every scenario with its supported numbers of agents and its description. */
export function scenarioList(): string {
  const width = Math.max(...SCENARIOS.map(({ name }) => name.length));
  const lines = SCENARIOS.map(({ name, description, minAgents, maxAgents }) => {
    const range = maxAgents === undefined ? `${minAgents}+` : `${minAgents}-${maxAgents}`;
    return `  ${name.padEnd(width)}  ${range.padStart(5)} agents  ${description}`;
  });
  return `${lines.join("\n")}\n`;
}
