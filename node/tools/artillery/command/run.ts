// `loadswarm artillery run` runs an Artillery file, writes Artillery's report, and judges the run as its plugins do.

import { statSync } from "node:fs";
import { extname, join } from "node:path";
import { parseEnv } from "node:util";
import type { FollowOptions } from "../../../cli/follow/follow.ts";
import { printLogLine } from "../../../cli/output/log-line.ts";
import { checkFiles, writeFiles } from "../../../cli/output/output-files.ts";
import type { Progress } from "../../../cli/output/progress.ts";
import { allowedTargets } from "../../../cli/source/allowed-targets.ts";
import { loadSource } from "../../../cli/source/load-source.ts";
import type { PeerArguments } from "../../../cli/tool-command/flag-table.ts";
import { launch, type Translated } from "../../../cli/tool-command/launch.ts";
import type { Destination } from "../../../cli/tool-command/swarm-flags.ts";
import { warn } from "../../../cli/warnings.ts";
import { EXIT, LoadswarmError, usageError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { printableLines } from "../../../common/printable.ts";
import type { Summary } from "../../../core/summary-type.ts";
import type { LogLine } from "../../../engine/resources.ts";
import { Input } from "../../../loader/files/input.ts";
import { readText } from "../../../loader/files/plan-file.ts";
import type { Loaded } from "../../../loader/load.ts";
import { hintOfQueries, PlanError } from "../../../loader/plan-error.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { counted } from "../../../summary/format.ts";
import { asWholeRun, hasOnlyWarmedUp, countedSecondsOf, measuredIterations } from "../../../summary/warm-up.ts";
import type { ArtilleryFlags } from "../flags.ts";
import { modulesAmong, needsJavaScript, readScript } from "../loader/script.ts";
import { UNCAUGHT } from "../plan/names.ts";
import { type Check, resultsOf } from "../runtime/conditions.ts";
import { periodOf } from "../runtime/period.ts";
import { checksOf } from "./ensure.ts";
import { ARTILLERY_EXIT } from "./exit-codes.ts";
import { Periods, reportText } from "./report.ts";
import { type TestFile, totalsOf } from "./totals.ts";

export async function run({ given, positionals }: PeerArguments, destination: Destination, bare: Io): Promise<number> {
  const last = (name: string): string | null => given.get(name)?.at(-1) ?? null;
  const [file, ...moreFiles] = [...positionals, ...(given.get("input") ?? [])] as [string, ...string[]];
  if ((last("platform") ?? "local") !== "local")
    throw usageError(`--platform ${last("platform")} is not available`, "Run the test on a swarm with --to.");
  const dotenv = last("dotenv") ?? last("env-file");
  const io = withDotenv(dotenv, bare);
  const translated = {
    target: last("target"),
    environment: last("environment"),
    "artillery-config": last("config"),
    overrides: last("overrides"),
    variables: last("variables"),
    "scenario-name": last("scenario-name"),
    insecure: last("insecure") === "true",
  };
  const command = { moreFiles, payload: last("payload"), isSolo: last("solo") === "true" };
  const flags = await withModules(file, { ...destination.values, ...translated, command }, io);
  const test = testOf(file, flags, io);
  const checks = checksOf(test, io);
  const output = outputOf(last("output"));
  const kind = flags.modules?.has(file) ? "artillery" : undefined;
  const loaded = await loadSource(file, flags, io, "user", kind);
  if (loaded.kind !== "artillery") throw notArtillery(file);
  const inputs = [file, ...loaded.files, ...(dotenv === null ? [] : [dotenv])];
  if (output !== null) checkFiles([{ flag: "--output", file: output }], inputs, io);
  const follow = ({ plan }: Loaded): Partial<FollowOptions> =>
    reporting({ ...test, plan }, checks, output, last("quiet") === "true", io);
  const start = (what: Loaded, more: Translated = {}): Promise<number> =>
    launch(destination, file, { ...translated, ...more }, io, { load: async () => what, follow });
  if (needsJavaScript(test) || destination.values["dry-run"]) return start(loaded);
  if (destination.command === "run") {
    // Without JavaScript, all hosts of the test are known in advance, so ask the user to allow them before the run.
    const hosts = { ...loaded.plan, targets: loaded.origins ?? [] };
    return start(loaded, { "allow-target": await allowedTargets(hosts, destination.values["allow-target"], io) });
  }
  return start(loaded).catch(async (error: unknown) => {
    // A PlanError means that the agent refused the script before it ran, so convert the file to a plan and retry.
    // Its queries would be refused in a plan too.
    if (!(error instanceof PlanError) || hintOfQueries(error.faults) !== null) throw error;
    const asPlan = { ...flags, command: { ...command, isConverted: true } };
    const converted = await loadSource(file, asPlan, io, "user", kind);
    if (converted.hasCode) throw error;
    warn(`the file runs as a plan, which differs in small ways; as a script, ${error.faults[0]!.message}`, io);
    return start(converted);
  });
}

/** Loads a dotenv file. As in Artillery, variables that are already set take priority over the file. */
function withDotenv(file: string | null, io: Io): Io {
  if (file === null) return io;
  let text = "";
  try {
    text = readText(file, LIMITS.textBytes, "");
  } catch (error) {
    warn(`${(error as Error).message}; the run goes on without it, as under Artillery`, io);
  }
  // Artillery's dotenv also ends a line at a carriage return, and Node's does not.
  const env = { ...parseEnv(text.replace(/\r\n?/g, "\n")), ...io.env };
  return Object.assign(Object.create(io) as Io, { ...io, env });
}

/** The test is read more than once, and its code must run only once, because it may compute other values each time. */
async function withModules<Flags extends ArtilleryFlags>(
  file: string,
  flags: Flags,
  io: Io,
): Promise<Flags & ArtilleryFlags> {
  const files = modulesAmong(file, flags);
  if (files.length === 0) return flags;
  const { evaluateModules } = await import("../loader/processor/test-module.ts");
  const context = { origin: "user", log: (line: LogLine) => printLogLine(line, io) } as const;
  return { ...flags, modules: await evaluateModules(files, io.env, context) };
}

function testOf(file: string, flags: ArtilleryFlags, io: Io): Omit<TestFile, "plan"> {
  const input = new Input(file);
  if (input.url !== null || file === "-") throw notArtillery(input.shownName);
  const { values } = readScript(file, () => input.text(), flags);
  if (flags.command!.payload !== null && !isMap((values["config"] as TestFile["values"])["payload"]))
    warn("--payload has no effect, as under Artillery: config.payload must be one map, which names the fields", io);
  return { values, env: io.env, scenarioName: flags["scenario-name"] ?? null };
}

function notArtillery(name: string): LoadswarmError {
  return usageError(`${name} is not an Artillery file`, "Such a file has the keys config and scenarios.");
}

/** Returns the path of the report. If `given` is a folder, a file name with a timestamp is added. */
function outputOf(given: string | null): string | null {
  if (given === null || extname(given) !== "" || !statSync(given, { throwIfNoEntry: false })?.isDirectory())
    return given;
  const time = new Date().toISOString().slice(0, 19).replace(/[-:]/g, "").replace("T", "_");
  return join(given, `artillery_report_${time}.json`);
}

function reporting(
  test: TestFile,
  checks: readonly Check[],
  output: string | null,
  isQuiet: boolean,
  io: Io,
): Partial<FollowOptions> {
  const periods = new Periods((summary) => totalsOf(asWholeRun(summary), test));
  let [unmet, expectations]: [string[], number] = [[], 0];
  const hasUncaught = ({ artillery }: Summary): boolean => artillery?.counters[UNCAUGHT] !== undefined;
  return {
    ...(isQuiet && { "summary-mode": "disabled", progress: silentProgress(io) }),
    beside: output === null ? undefined : (source) => periods.follow(source),
    async afterRun(summary, { stdout }) {
      const aggregate = periodOf(totalsOf(asWholeRun(summary), test), ...spanOf(summary));
      const measured = summary.warmUp === undefined ? aggregate : periodAfterWarmUp(summary, test);
      const results = resultsOf(checks, measured);
      unmet = results.filter(({ isMet, isStrict }) => isStrict && !isMet).map(({ text }) => `ensure failed: ${text}`);
      expectations = measured.counters["plugins.expect.failed"] ?? 0;
      const render = (): string => JSON.stringify({ aggregate, intermediate: periods.end(summary) }, null, 2);
      const print = (): void => void (isQuiet || stdout.write(reportText(aggregate, results, test)));
      await writeFiles(output === null ? [] : [{ flag: "--output", file: output, render }], print, io);
      return false;
    },
    unmetOf: (summary) => [
      ...(hasUncaught(summary)
        ? [{ text: "the processor threw where Artillery does not catch it", exitCode: ARTILLERY_EXIT.uncaught }]
        : []),
      ...unmet.map((text) => ({ text, exitCode: ARTILLERY_EXIT.failed })),
      ...(expectations > 0 ? [failedExpectations(expectations)] : []),
    ],
    imitates: { name: "Artillery", exitCodeOf },
  };

  function exitCodeOf(summary: Summary, usual: number): number {
    if (usual === EXIT.stoppedByPerson) return ARTILLERY_EXIT.interrupted;
    // A check can fail because loadswarm itself refused to send requests. Keep loadswarm's exit code in that case, so
    // that the failure is not blamed on the target.
    if (usual === EXIT.unreachable || (usual === EXIT.rateNotMet && summary.refusals?.length)) return usual;
    if (hasUncaught(summary)) return ARTILLERY_EXIT.uncaught;
    if (usual === EXIT.rateNotMet && hasOnlyWarmedUp(summary)) return usual;
    const kept: number[] = [EXIT.pass, EXIT.rateNotMet, ARTILLERY_EXIT.expectationFailed];
    if (unmet.length > 0 || !kept.includes(usual)) return ARTILLERY_EXIT.failed;
    return expectations > 0 ? ARTILLERY_EXIT.expectationFailed : usual;
  }
}

function failedExpectations(count: number) {
  const text = `${counted(count, "expectation")} failed`;
  return { text, exitCode: ARTILLERY_EXIT.expectationFailed, about: ["checks"] } as const;
}

function periodAfterWarmUp(summary: Summary, test: TestFile): ReturnType<typeof periodOf> {
  const artillery = summary.artilleryAfterWarmUp ?? { counters: {}, rates: {}, histograms: {} };
  const started = summary.iterations.started - summary.warmUp!.iterations;
  const iterations = { ...summary.iterations, started, completed: measuredIterations(summary) };
  const [fromMs, toMs] = spanOf(summary);
  return periodOf(
    totalsOf({ ...summary, artillery, iterations }, test),
    Math.min(toMs, fromMs + 1000 * summary.warmUp!.seconds),
    toMs,
  );
}

function spanOf(summary: Summary): [fromMs: number, toMs: number] {
  const { startedAt } = summary;
  const fromMs = startedAt === null ? Date.now() : Date.parse(startedAt);
  return [fromMs, fromMs + Math.round(countedSecondsOf(summary) * 1000)];
}

/** Hides the progress display, but still shows the processor's log output, as Artillery does. */
function silentProgress({ stderr }: Io): Progress {
  return {
    update() {},
    stop() {},
    untilNextMs: () => 0,
    note: (text) => void stderr.write(`${printableLines(text)}\n`),
  };
}
