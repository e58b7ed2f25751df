// Lists the flags of loadswarm's own commands that belong to one tool. They are not in the rows, because the types of
// the commands' values are derived from them.

import * as jmeter from "./jmeter/flags.ts";
import * as locust from "./locust/flags.ts";

export { ARTILLERY_OPTIONS } from "./artillery/flags.ts";
export { INCLUDE } from "./locust/flags.ts";
export { NO_CONNECTION_REUSE, SCRIPT_OPTIONS } from "./k6/flags.ts";
export { OPTIONS as K6_OPTIONS } from "./k6/plan/option-table.ts";

/**
 * Each of these tools runs in a program that an agent must be given with `option`, whose name is `Traits.program`. The
 * name of `imageFlag` is that of the flag of `up`, of the chart's value and of the Dockerfile's target.
 * `variables` are those of the user's shell by which the program is found.
 */
export const PROGRAMS = [locust.PROGRAM, jmeter.PROGRAM] as const;

/** The commands that load a test take these for the tools of `PROGRAMS`. */
export const PROGRAM_INPUTS = [
  locust.PROGRAM.option,
  jmeter.PROGRAM.option,
  locust.INCLUDE,
  locust.MASTER_KIND,
  jmeter.THRESHOLD,
  jmeter.PER_PROCESS_LOCKS,
] as const;

export type NamedPrograms = { readonly [P in (typeof PROGRAMS)[number] as P["option"]["name"]]?: string | null };

/** Picks the programs from a command's values. One that is not named is null. */
export function programsIn(values: NamedPrograms): Required<NamedPrograms> {
  const entries = PROGRAMS.map(({ option: { name } }) => [name, values[name] ?? null]);
  return Object.fromEntries(entries) as Required<NamedPrograms>;
}
