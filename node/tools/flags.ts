// This is the part of the table of tools that lists their flags for loadswarm's own commands. Those cannot be in the
// rows, which lie above all layers, because the types of the commands' values are derived from them.

import * as jmeter from "./jmeter/flags.ts";
import * as locust from "./locust/flags.ts";

export { ARTILLERY_OPTIONS } from "./artillery/flags.ts";
export { INCLUDE } from "./locust/flags.ts";
export { NO_CONNECTION_REUSE, SCRIPT_OPTIONS } from "./k6/flags.ts";
export { OPTIONS as K6_OPTIONS } from "./k6/plan/option-table.ts";

const WITH_PROGRAM = [locust, jmeter] as const;
type Inputs = Extract<(typeof WITH_PROGRAM)[number], { INPUTS: unknown }>["INPUTS"];

/**
 * Each of these tools runs in a program that an agent must be given with `option`, whose name is `Traits.program`. The
 * name of `imageFlag` is that of the flag of `up`, of the chart's value and of the Dockerfile's target.
 * `variables` are those of the user's shell by which the program is found.
 */
export const PROGRAMS = WITH_PROGRAM.map(({ PROGRAM }) => PROGRAM);

/** The commands that load a test take these for the tools of `PROGRAMS`. */
export const PROGRAM_INPUTS = [
  ...PROGRAMS.map(({ option }) => option),
  locust.INCLUDE,
  locust.MASTER_KIND,
  ...WITH_PROGRAM.flatMap((tool): readonly Inputs[number][] => ("INPUTS" in tool ? tool.INPUTS : [])),
] as const;

export type NamedPrograms = { readonly [P in (typeof PROGRAMS)[number] as P["option"]["name"]]?: string | null };

/** Picks the programs from a command's values. One that is not named is null. */
export function programsIn(values: NamedPrograms): Required<NamedPrograms> {
  const entries = PROGRAMS.map(({ option: { name } }) => [name, values[name] ?? null]);
  return Object.fromEntries(entries) as Required<NamedPrograms>;
}
