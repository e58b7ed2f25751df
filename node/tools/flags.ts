// Collects the flags that each tool adds to loadswarm's own commands. The commands derive their types from these flags
// but may not import the tools' row.ts files, so the flags cannot be defined there.

import * as jmeter from "./jmeter/flags.ts";
import * as k6 from "./k6/flags.ts";
import * as locust from "./locust/flags.ts";

export { ARTILLERY_OPTIONS } from "./artillery/flags.ts";
export { PER_PROCESS_LOCKS } from "./jmeter/flags.ts";
export { ITERATIONS, NO_CONNECTION_REUSE, SCRIPT_OPTIONS } from "./k6/flags.ts";
export { OPTIONS as K6_OPTIONS } from "./k6/plan/option-table.ts";

/** These flags send what the text of a test does not show. Every tool that runs code takes them. */
export const INCLUDES = [locust.INCLUDE, locust.INCLUDE_ENV] as const;

const WITH_PROGRAM = [locust, jmeter, k6] as const;
type Inputs = Extract<(typeof WITH_PROGRAM)[number], { INPUTS: unknown }>["INPUTS"];

/**
 * The external programs that tools need, such as Locust. `option` is the flag that tells an agent where the program is,
 * and is named in `Traits.program`. `imageFlag` names the flag of `up`, the Helm value and the Dockerfile target.
 * `variables` are the environment variables that are used to find the program.
 */
export const PROGRAMS = WITH_PROGRAM.map(({ PROGRAM }) => PROGRAM);

/** The flags for tests that another program runs. Every command that loads a test accepts them. */
export const PROGRAM_INPUTS = [
  ...PROGRAMS.map(({ option }) => option),
  ...INCLUDES,
  locust.MASTER_KIND,
  ...WITH_PROGRAM.flatMap((tool): readonly Inputs[number][] => ("INPUTS" in tool ? tool.INPUTS : [])),
] as const;

export type NamedPrograms = { readonly [P in (typeof PROGRAMS)[number] as P["option"]["name"]]?: string | null };

/** Picks the paths of the programs from a command's option values. A program that was not given is null. */
export function programsIn(values: NamedPrograms): Required<NamedPrograms> {
  const entries = PROGRAMS.map(({ option: { name } }) => [name, values[name] ?? null]);
  return Object.fromEntries(entries) as Required<NamedPrograms>;
}
