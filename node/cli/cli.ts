// Runs the command line: selects the command, reads its options, and turns errors into messages and exit codes.

import { EXIT, LoadswarmError, usageError } from "../common/errors.ts";
import type { Io } from "../common/io.ts";
import { printable } from "../common/printable.ts";
import { ownVersion } from "../common/version.ts";
import { PlanError } from "../loader/plan-error.ts";
import { formatDiagnostics } from "../plan/syntax/diagnostics.ts";
import { nearest } from "../plan/syntax/suggest.ts";
import { COMMAND_SPECS, type CommandName, OPTION_NAMES } from "./args/command-specs.ts";
import { COMMON } from "./args/common-options.ts";
import { commandFor, VISIBLE_SPECS } from "./args/destination.ts";
import { commandHelp, overallHelp, topicHelp } from "./args/help.ts";
import { readFlags, resolveOptions } from "./args/options.ts";
import { TOPICS } from "./args/topics.ts";
import { unknownVariables } from "./args/variables.ts";
import type { Invocation } from "./invocation.ts";
import { guarded } from "./output/guarded-stream.ts";
import { toolCommands, toolOfFile } from "./tools.ts";

type Loader<N extends CommandName> = () => Promise<{ command(invocation: Invocation<N>): Promise<number> }>;

// Commands are imported on demand, so that `run URL` does not wait for modules that only a swarm agent needs.
const LOADERS: { readonly [N in CommandName]: Loader<N> } = {
  agent: async () => {
    const { boundHeap } = await import("./heap.ts");
    boundHeap();
    return import("./commands/agent.ts");
  },
  run: () => import("./commands/run.ts"),
  publish: () => import("./commands/publish.ts"),
  breakpoint: () => import("./commands/breakpoint.ts"),
  watch: () => import("./commands/watch.ts"),
  report: () => import("./commands/report.ts"),
  failures: () => import("./commands/failures.ts"),
  compare: () => import("./commands/compare.ts"),
  status: () => import("./commands/status.ts"),
  console: () => import("./commands/console.ts"),
  accept: () => import("./commands/accept.ts"),
  stop: () => import("./commands/stop.ts"),
  scale: () => import("./commands/scale.ts"),
  up: async () => ({ command: async (invocation) => (await import("./commands/up.ts")).command(invocation, cli) }),
  down: () => import("./commands/down.ts"),
  job: () => import("./commands/job.ts"),
  validate: () => import("./commands/validate.ts"),
  debug: () => import("./commands/debug.ts"),
  init: () => import("./commands/init.ts"),
  convert: () => import("./commands/convert.ts"),
  "plan-capacity": () => import("./commands/plan-capacity.ts"),
  target: () => import("./commands/target.ts"),
  keygen: () => import("./commands/keygen.ts"),
  sim: () => import("./commands/sim.ts"),
  completion: () => import("./commands/completion.ts"),
  demo: () => import("./commands/demo.ts"),
};

/** The options that can also be set through a LOADSWARM_* environment variable. */
const VARIABLE_NAMES = Object.values(COMMAND_SPECS).flatMap(({ options }) =>
  options.filter((spec) => !("flagOnly" in spec && spec.flagOnly)).map((spec) => spec.name),
);

/** Runs one command line, given without the program name. Resolves to the exit code and never rejects. */
export async function cli(argv: readonly string[], bare: Io): Promise<number> {
  const io: Io = {
    ...bare,
    stdout: guarded(bare.stdout),
    stderr: guarded(bare.stderr),
    onInterrupt: (...all) => bare.onInterrupt(...all),
  };
  try {
    const [name, ...rest] = argv[0] === "help" ? [...argv.slice(1), "--help"] : argv;
    const ofTools = toolCommands();
    if (name === undefined || ["help", "--help", "-h"].includes(name))
      return print(overallHelp(COMMAND_SPECS, ofTools), io);
    if (name === "--version") return print(`${ownVersion()}\n`, io);
    if (argv[0] === "help" && Object.hasOwn(TOPICS, name)) return print(topicHelp(name, VISIBLE_SPECS.run.options), io);
    for (const warning of unknownVariables(io.env, VARIABLE_NAMES)) io.stderr.write(`warning: ${printable(warning)}\n`);
    if (Object.hasOwn(ofTools, name)) return await (await ofTools[name]!.load()).command(rest, io);
    if (!Object.hasOwn(COMMAND_SPECS, name)) throw unknownCommand(name);
    const command = (): Promise<number> => (name === "run" ? run(rest, io) : dispatch(name as CommandName, rest, io));
    const named = ["run", "publish"].includes(name) ? rest.map(toolOfFile) : [];
    const around = named.map((tool) => tool?.hooks?.().around).find((hook) => hook !== undefined);
    return await (around?.(rest, io, command) ?? command());
  } catch (error) {
    return reportError(error, io);
  }
}

function print(text: string, io: Io): number {
  io.stdout.write(text);
  return EXIT.pass;
}

async function run(argv: readonly string[], io: Io): Promise<number> {
  const { flags } = readFlags("run", [...VISIBLE_SPECS.run.options, ...COMMON], argv);
  if (flags.has("help")) return print(commandHelp("run", VISIBLE_SPECS.run, COMMON), io);
  return dispatch(commandFor([...flags.keys()], argv), argv, io, "run");
}

/** `typed` is the command's name as the user gave it, which errors repeat. */
async function dispatch<N extends CommandName>(
  name: N,
  argv: readonly string[],
  io: Io,
  typed: string = name,
): Promise<number> {
  const commandSpec = COMMAND_SPECS[name];
  const { values, positionals, help } = await resolveOptions(typed, commandSpec, COMMON, OPTION_NAMES, argv, io.env);
  if (help) return print(commandHelp(name, commandSpec, COMMON), io);
  using _spares =
    name === "run" ? await spareThreadsFor({ values, positionals, io } as unknown as Invocation<"run">) : null;
  const { command } = await LOADERS[name]();
  return await command({ values, positionals, io });
}

/** Starts the load threads of a single-agent run early, because they take as long to load as the command itself. */
async function spareThreadsFor({ values, positionals }: Invocation<"run">): Promise<Disposable | null> {
  if (values.agents > 1 || values.timing !== "kernel" || toolOfFile(positionals[0]!)?.traits.hasCode) return null;
  const [{ usableCores }, { threadsFor }, { startSpareThreads }] = await Promise.all([
    import("../agent/config/cores.ts"),
    import("../agent/config/threads.ts"),
    import("../engine/threads/spawn.ts"),
  ]);
  return startSpareThreads(threadsFor(Math.min(values.workers ?? Infinity, usableCores())).workers);
}

function unknownCommand(name: string): LoadswarmError {
  if (name.startsWith("-")) return usageError(`a command must come before ${name}`, "See: loadswarm --help");
  const near = ["inspect", "archive"].includes(name)
    ? `k6 ${name}`
    : nearest(name, Object.keys({ ...COMMAND_SPECS, ...toolCommands(), ...TOPICS }));
  const help = near !== null && Object.hasOwn(TOPICS, near) ? "help " : "";
  const hint = near === null ? "See: loadswarm --help" : `Did you mean: loadswarm ${help}${near}`;
  return usageError(`unknown command ${name}`, hint);
}

/** Prints an error with its hint and returns the corresponding exit code. */
export function reportError(error: unknown, io: Pick<Io, "stderr" | "env" | "sendError">): number {
  const known = error instanceof LoadswarmError;
  const message = error instanceof Error ? error.message : String(error);
  const hint = known ? error.hint : "This is a bug in loadswarm. Set LOADSWARM_DEBUG=1 to see the stack trace.";
  const faults = error instanceof PlanError ? `${formatDiagnostics(error.file, error.faults)}\n` : "";
  // Do not split the hint of a plan error into lines. It has only one, and any line feed comes from a file name.
  const lines = hint === "" ? [] : known && error.code.startsWith("PLAN_") ? [hint] : hint.split("\n");
  const text = [`${known ? "" : "internal error: "}${message}`, ...lines.map((line) => `  ${line}`)]
    .map(printable)
    .join("\n");
  if (!io.sendError?.(faults + text)) io.stderr.write(`${faults}loadswarm: ${text}\n`);
  if (io.env["LOADSWARM_DEBUG"] === "1") {
    for (let at: unknown = error; at instanceof Error; at = at.cause) io.stderr.write(`${at.stack}\n`);
  }
  return known ? error.exitCode : EXIT.internal;
}
