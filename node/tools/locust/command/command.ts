// `loadswarm locust` takes Locust's command line, and runs the locustfile on this machine or on a swarm.

import { relative } from "node:path";
import { parseArgs } from "node:util";
import { flagSection } from "../../../cli/tool-command/flag-table.ts";
import { launch } from "../../../cli/tool-command/launch.ts";
import { type Destination, SUMMARY_JSON, SWARM_FLAGS, takeSwarmFlags } from "../../../cli/tool-command/swarm-flags.ts";
import { EXIT, usageError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { findPython } from "../../../engine/programs/find-python.ts";
import { variablesOf } from "../../../loader/options/checks.ts";
import { ENV, LATE_LIMIT, OWN_CLIENT } from "../../../loader/options/source-options.ts";
import type { OptionSpec } from "../../../loader/options/spec.ts";
import { PER_PROCESS_LOCKS } from "../../flags.ts";
import { MASTER_KIND, PROGRAM } from "../flags.ts";
import type { Written } from "../loader/inspection.ts";
import { settingsOf } from "../loader/options.ts";
import { checkOptions, isHeadless, NOT_HONOURED } from "./flags.ts";
import { LocustMain, type Started } from "./locust-main.ts";
import type { LocustFollowOptions } from "./master.ts";
import { MaxWait } from "./max-wait.ts";
import { isComplete, Reporter, unmetBy } from "./reporter.ts";
import { checkOutputs, loadedOf } from "./test-plan.ts";

/** These flags do not apply, because Locust sends the requests itself and has no arrivals. */
const INAPPLICABLE: readonly OptionSpec[] = [...OWN_CLIENT, LATE_LIMIT];
const APPLICABLE = SWARM_FLAGS.filter((spec) => !INAPPLICABLE.includes(spec)).map((spec) =>
  spec.name === "json" ? SUMMARY_JSON : spec,
);
const OUR_FLAGS: readonly OptionSpec[] = [...APPLICABLE, PROGRAM.option, MASTER_KIND, PER_PROCESS_LOCKS, ENV];

export async function command(argv: readonly string[], io: Io): Promise<number> {
  // Refuse --master and --worker before starting Locust: a worker would wait for its master before reading all options.
  for (const dest of ["master", "worker"]) if (argv.includes(`--${dest}`)) checkOptions({ [dest]: true }, io);
  // Parse --python and --env first: they are needed to load the locustfile, which may define further flags.
  const early = { python: { type: "string" }, env: { type: "string", multiple: true } } as const;
  const { values } = parseArgs({ args: [...argv], options: early, strict: false });
  const python = findPython(typeof values.python === "string" ? values.python : undefined, io.env);
  const variables = (values.env ?? []).map(String).filter((entry) => /^[A-Za-z_]\w*=/.test(entry));
  const ourFlags = Object.fromEntries(OUR_FLAGS.map(({ name, type }) => [`--${name}`, type !== "boolean"]));
  using main = new LocustMain(
    python,
    { module: "command", job: { argv, ourFlags } },
    { ...io, env: variablesOf({ env: variables }, io.env) },
  );
  if (argv.includes("--help") || argv.includes("-h")) return await help(main, io);
  const started = await main.started;
  if (typeof started === "number") return started;
  const theirs = new Set(started.ownOptions.map(({ flag }) => flag.slice(2)));
  const { destination } = await takeSwarmFlags(argv, theirs, io, OUR_FLAGS);
  return await run(main, started, destination, io);
}

/** Prints the help. Locust prints its own options first, if it is installed. */
async function help(main: LocustMain, io: Io): Promise<number> {
  await main.started.catch(() => io.stdout.write("Usage: loadswarm locust [options of Locust] [UserClass ...]\n"));
  const withoutShortNames = OUR_FLAGS.map(({ short: _unused, ...spec }) => spec);
  io.stdout.write(`\n${flagSection("Options that loadswarm adds", withoutShortNames)}`);
  io.stdout.write(`\n${flagSection("Options of Locust that do not apply", Object.values(NOT_HONOURED))}`);
  return EXIT.pass;
}

async function run(main: LocustMain, started: Started, destination: Destination, given: Io): Promise<number> {
  const { options, ownOptions, inspection } = started;
  const { values } = destination;
  checkOptions(options, given);
  const isLocal = destination.command === "run";
  // Ignore --expect-workers in a local run. Locust, too, uses it only on a master that waits for other machines.
  const minAgents = isLocal ? null : (destination.values["min-agents"] ?? options.expect_workers ?? null);
  const processes = options.processes || 1;
  const isOneProcess = isLocal && destination.values.agents === 1 && processes === 1;
  const settings: Written = {
    ...settingsOf(options, ownOptions, inspection.shape !== null),
    quitting: isOneProcess,
    env: variablesOf(values, {}),
  };
  const load = async () => loadedOf(inspection, settings, { ...values, "min-agents": minAgents }, given, given.env);
  const source = relative(".", inspection.locustfiles[0]!);
  if (values["dry-run"]) return launch(destination, source, {}, given, { load });
  checkOutputs(options, inspection.files, given);
  // Send our own output to stderr, because Locust reserves stdout for --json and for what the locustfile prints.
  const io = [values.json, values.junit, values.markdown].includes("-") ? given : { ...given, stdout: given.stderr };
  const reporter = new Reporter(main, isOneProcess, io);
  const workers = isLocal && processes > 1 ? { workers: Math.max(processes, destination.values.workers ?? 1) } : {};
  if (!isHeadless(options) && isLocal) {
    const { serveConsole } = await import("./console.ts");
    return serveConsole(started, settings, { ...destination.values, ...workers }, reporter, io);
  }
  if (!isHeadless(options) && !options["autostart"]) {
    const hint = "Add --headless, or upload the file in the swarm's console, which `loadswarm console --to …` opens.";
    throw usageError("with --to, this command serves no console", hint);
  }
  let code: number = EXIT.internal;
  let hasLocustsCode = false;
  const maxWait = new MaxWait(minAgents ?? 1, options.expect_workers_max_wait ?? 0, io);
  return launch(destination, source, workers, io, {
    load,
    follow: (): Partial<LocustFollowOptions> => ({
      ...reporter.followOptions,
      beside: (run) => maxWait.watch(run, reporter.followOptions.beside!(run)),
      locustReporter: reporter,
      endsWithVerdict: true,
      jsonFlag: `--${SUMMARY_JSON.name}`,
      afterRun: async (summary) => {
        code = await reporter.end();
        return (hasLocustsCode = isComplete(summary));
      },
      // Locust's code for a single failed request is no condition of the test, so the thresholds judge the failures.
      unmetOf: (summary) => (hasLocustsCode && !main.isCodeOfErrors ? unmetBy(code, summary) : []),
      isStopPlanned: () => !maxWait.hasGivenUp,
      imitates: { name: "Locust", exitCodeOf: (_, usual) => (maxWait.hasGivenUp ? 1 : hasLocustsCode ? code : usual) },
    }),
  });
}
