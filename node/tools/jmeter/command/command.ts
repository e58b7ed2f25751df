// `loadswarm jmeter` accepts JMeter's non-GUI command line, and runs the plan locally or on a swarm.

import { mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { checkFiles } from "../../../cli/output/output-files.ts";
import { errorOf } from "../../../cli/source/load-source.ts";
import { flagSection, parseFlags } from "../../../cli/tool-command/flag-table.ts";
import { launch } from "../../../cli/tool-command/launch.ts";
import { SWARM_FLAGS, takeSwarmFlags } from "../../../cli/tool-command/swarm-flags.ts";
import { printWarning, warn } from "../../../cli/warnings.ts";
import { EXIT, LoadswarmError, usageError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { printable } from "../../../common/printable.ts";
import { isFile } from "../../../loader/files/project-files.ts";
import { load, type Loaded } from "../../../loader/load.ts";
import { OWN_CLIENT } from "../../../loader/options/source-options.ts";
import type { OptionSpec } from "../../../loader/options/spec.ts";
import { PER_PROCESS_LOCKS, PROGRAM } from "../flags.ts";
import { argsOf, type LoadedJmx, type Options } from "../loader/read.ts";
import { findJmeter } from "../runtime/find-jmeter.ts";
import { FLAGS, passedOn } from "./flags.ts";
import { together } from "./follow.ts";
import { writeLog } from "./log-file.ts";
import { checkReport, makeReport } from "./report.ts";

const APPLICABLE = SWARM_FLAGS.filter((spec) => !(OWN_CLIENT as readonly OptionSpec[]).includes(spec));
const OUR_FLAGS: readonly OptionSpec[] = [...APPLICABLE, PROGRAM.option, PER_PROCESS_LOCKS];

const USAGE = "loadswarm jmeter -n -t PLAN.jmx [options]";

/** JMeter ends with exit code 1 if it cannot load a plan. */
class CannotLoad extends LoadswarmError {
  override get exitCode(): number {
    return 1;
  }
}

export async function command(argv: readonly string[], io: Io): Promise<number> {
  if (argv.some((word) => ["--help", "-h", "-?", "--?"].includes(word))) return help(io);
  const { destination, rest } = await takeSwarmFlags(argv, new Set(FLAGS.map(({ name }) => name)), io, OUR_FLAGS);
  const { given, positionals } = parseFlags("jmeter", FLAGS, rest, io);
  const valueOf = (name: string): string | undefined => given.get(name)?.at(-1);
  const isOn = (name: string): boolean => valueOf(name) === "true";
  const source = valueOf("testfile");
  const resultsFile = valueOf("logfile");
  const logFile = valueOf("jmeterlogfile");
  const usage = (message: string): Error => usageError(message, `Usage: ${USAGE}`);
  if (positionals.length > 0) throw usage(`unexpected argument ${positionals[0]}`);
  if (!isOn("nongui")) throw usage("loadswarm cannot open the GUI of JMeter, so it needs -n");
  if (source === undefined) throw usage("-t must name the plan");
  const hasReport = isOn("reportatendofloadtests");
  if (hasReport && resultsFile === undefined) throw usage("-e needs -l FILE, from which the report is made");
  if (!hasReport && given.has("reportoutputfolder")) warn("-o has no effect without -e", io);
  const replaces = isOn("forceDeleteResultFile");
  const report = hasReport && {
    results: resultsFile!,
    folder: valueOf("reportoutputfolder") ?? "report-output",
    replaces,
    log: logFile,
  };
  if (report) checkReport(report);
  const jmeterFlags = passedOn(given);
  const jmeter = findJmeter(valueOf("homedir") ?? destination.values.jmeter, io.env);
  const options = { ...destination.values, jmeter, jmeterFlags, resultsFile, replaces };
  return launch(destination, source, { jmeter }, io, {
    load: (swarm) => loadPlan(source, { ...options, ...swarm }, io),
    follow({ project, files }: LoadedJmx, usual) {
      const { inspection, isDivided } = project!;
      if (report && inspection.results.footer !== "")
        throw usage("JMeter's report needs results in CSV, and jmeter.save.saveservice.output_format asks for XML");
      checkOutputs({ "-l": resultsFile, "-j": logFile }, files, io);
      // As in JMeter, -f also replaces the files of listeners. On a swarm, that happens when they come back.
      if (replaces && !isDivided) for (const { path } of inspection.outputs) if (isFile(path)) rmSync(path);
      return {
        imitates: { name: "JMeter" },
        beside: (run) => together([logFile === undefined ? {} : writeLog(logFile, run), usual.beside?.(run) ?? {}]),
        afterRun: async () => {
          if (report) await makeReport(report, jmeter, argsOf(jmeterFlags, process.cwd()), io.env);
          return false;
        },
      };
    },
  });
}

function help(io: Io): number {
  const ours = OUR_FLAGS.map(({ short: _unused, ...spec }) => spec);
  io.stdout.write(`Usage: ${USAGE}\n\n${flagSection("Options of JMeter", FLAGS)}`);
  io.stdout.write(`\n${flagSection("Options that loadswarm adds", ours)}`);
  return EXIT.pass;
}

async function loadPlan(source: string, options: Options, io: Io): Promise<Loaded> {
  const onLog = ({ text }: { text: string }): void => void io.stderr.write(`${printable(text)}\n`);
  const result = await load(source, options, { env: io.env, kind: "jmeter", onLog });
  for (const diagnostic of result.diagnostics) if (diagnostic.severity === "warning") printWarning(diagnostic, io);
  if (result.ok) return result;
  const error = errorOf(result);
  throw error.code === "USAGE" ? error : new CannotLoad(error.code, error.message, error.hint, error);
}

/** Checks the output files, and creates their folders as JMeter does. @throws LoadswarmError USAGE */
function checkOutputs(files: Readonly<Record<string, string | undefined>>, inputs: readonly string[], io: Io): void {
  const outputs = Object.entries(files).flatMap(([flag, file]) => (file === undefined ? [] : [{ flag, file }]));
  for (const { flag, file } of outputs) {
    if (file === "-") throw usageError(`${flag} needs a file`, `Write ${flag} /dev/stdout.`);
    try {
      mkdirSync(dirname(file), { recursive: true });
    } catch {
      // Ignore the error, because `checkFiles` below reports why the file cannot be written.
    }
  }
  checkFiles(outputs, inputs, io);
}
