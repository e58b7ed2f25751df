// Takes loadswarm's own flags out of another tool's command line.

import type { Io } from "../../common/io.ts";
import {
  ABORT_WINDOW,
  BACKEND_HEADER,
  DRY_RUN,
  FACTOR,
  LABEL,
  LATE_LIMIT,
  MAX_FILES_SIZE,
  MIN_AGENTS,
  OWN_CLIENT,
  QUERIES,
  QUEUE,
  THRESHOLD,
  WARM_UP,
  ZONES,
} from "../../loader/options/source-options.ts";
import type { OptionSpec } from "../../loader/options/spec.ts";
import { INCLUDES } from "../../tools/flags.ts";
import { COMMAND_SPECS, OPTION_NAMES } from "../args/command-specs.ts";
import { AGENTS, BASELINE, CLIENT, ENGINE, OPERATOR_KEY } from "../args/common-options.ts";
import { commandFor } from "../args/destination.ts";
import { resolveOptions } from "../args/options.ts";
import { PUSH } from "../args/push-options.ts";
import type { Invocation } from "../invocation.ts";

const REPORTS = COMMAND_SPECS.run.options.filter(({ name }) =>
  ["json", "junit", "markdown", "all-steps", "no-samples"].includes(name),
);

/** Stands for our --json in a tool that has a flag of that name itself. */
export const SUMMARY_JSON: OptionSpec = { ...REPORTS.find(({ name }) => name === "json")!, name: "summary-json" };

/** Flags added to commands such as `loadswarm k6`. If the tool has a flag of the same name, the tool's flag wins. */
export const SWARM_FLAGS: readonly OptionSpec[] = [
  ...CLIENT,
  LABEL,
  FACTOR,
  OPERATOR_KEY,
  MIN_AGENTS,
  QUEUE,
  ZONES,
  ...OWN_CLIENT,
  BACKEND_HEADER,
  LATE_LIMIT,
  THRESHOLD,
  ...QUERIES,
  ABORT_WINDOW,
  WARM_UP,
  AGENTS,
  ...ENGINE,
  ...INCLUDES,
  MAX_FILES_SIZE,
  ...PUSH,
  ...REPORTS,
  ...BASELINE,
  DRY_RUN,
];

/** The command that will run the test, with its option values. `run` uses this machine, and `publish` a swarm. */
export type Destination =
  | { readonly command: "run"; readonly values: Invocation<"run">["values"] }
  | { readonly command: "publish"; readonly values: Invocation<"publish">["values"] };

/**
 * Separates loadswarm's flags from the tool's arguments (`rest`). `theirs` has the tool's long flags without dashes.
 * @throws LoadswarmError USAGE, CONFIG_INVALID
 */
export async function takeSwarmFlags(
  argv: readonly string[],
  theirs: ReadonlySet<string>,
  io: Pick<Io, "env">,
  flags: readonly OptionSpec[] = SWARM_FLAGS,
): Promise<{ destination: Destination; rest: string[] }> {
  const ours: string[] = [];
  const rest: string[] = [];
  const given = new Set<string>();
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  for (let i = 0; i < argv.length; i++) {
    const [, name, equals] = (i < end && /^--([\w-]+)(=|$)/.exec(argv[i]!)) || [];
    const spec = flags.find((each) => each.name === name && !theirs.has(name));
    if (spec === undefined) {
      rest.push(argv[i]!);
      continue;
    }
    const ourName = spec === SUMMARY_JSON ? "json" : spec.name;
    ours.push(argv[i]!.replace(spec.name, ourName));
    given.add(ourName);
    if (spec.type !== "boolean" && equals === "" && i + 1 < end) ours.push(argv[++i]!);
  }
  const command = commandFor([...given], ours);
  const all: readonly OptionSpec[] = COMMAND_SPECS[command].options;
  // Read only the options in `flags` from the environment, so that LOADSWARM_RATE cannot override the tool's load.
  const options = all.map((spec) => (flags.includes(spec) ? spec : { ...spec, flagOnly: true }));
  const commandSpec = { summary: "", positionals: [], options };
  const { values } = await resolveOptions(command, commandSpec, [], OPTION_NAMES, ours, io.env);
  return { destination: { command, values } as unknown as Destination, rest };
}
