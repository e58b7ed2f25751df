// Implements `npm run sim:soak`, which runs many seeds of many scenarios on all cores and prints the worst values.

import { availableParallelism } from "node:os";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs, type ParseArgsOptionsConfig } from "node:util";
import { setFlagsFromString } from "node:v8";
import { isMainThread, parentPort, Worker } from "node:worker_threads";
import { EXIT, LoadswarmError } from "../node/common/errors.ts";
import { appendResult, readResults, resumeFrom } from "./resume-file.ts";
import { runScenario } from "./run.ts";
import { SCENARIOS, scenarioNamed, unsupportedReason } from "./scenarios/all.ts";
import { soakSummary } from "./soak-summary.ts";
import { failure, type Job, keyOf, type Result, soakTable } from "./soak-table.ts";

const USAGE = `npm run -s sim:soak -- [--seeds K] [--from SEED] [--agents 20,40] [--scenario NAME,…] [--jobs J] [--resume FILE]
npm run -s sim:soak -- --table FILE [--table FILE]…
npm run -s sim:soak -- --worst FILE [--worst FILE]…

Runs K seeds of every scenario (or those named) with each number of agents, prints a table of the worst values and the
command that replays each failure. Exit code 1 if a guarantee was violated.

--resume  Appends each finished run to FILE as one JSON line and skips the runs that FILE already has, so the soak can be
          interrupted and started again. The table covers everything in FILE. Use a new file after changing the code.
--keep    Is another name for --resume.
--table   Prints the table of existing resume files without running anything.
--worst   Does the same with one row per scenario, which shows the worst values over all numbers of agents.
--summary Prints the worst values instead, with one row per guarantee and bound, after a soak or --table.
`;
/** The old-generation heap limit of each thread. A partition of 1,500 agents needs more than 4 GB. */
const OLD_MB = 8192;
/**
 * The young-generation size of each thread. A large one lets the frames of many agents die before they are copied, and
 * a small one fits the CPU cache better. The matching size saves a fifth of the CPU time, with 20 agents as with 600.
 */
const YOUNG_MB = { few: 48, many: 1536 } as const;
const FEW_AGENTS = 60;
/**
 * This V8 flag counts off-heap memory, such as member bitsets, as heap. Otherwise every 64 MB of it causes a full
 * collection.
 */
const COUNT_EXTERNAL_MEMORY = "--external-memory-accounted-in-global-limit";
/** Seeds have 32 bits, so larger values would repeat the runs of smaller ones. */
const MAX_SEED = 2 ** 32 - 1;
/** The minimum interval between two progress messages. */
const SHOW_EVERY_MS = 10_000;

interface SoakOptions {
  readonly jobs: readonly Job[];
  readonly skipped: readonly string[];
  readonly threads: number;
  readonly resume: string | null;
  /** If any files are listed here, the soak prints their table and runs nothing. */
  readonly table: readonly string[];
  /** Like `table`, but the table has one row per scenario over all swarm sizes. */
  readonly worst: readonly string[];
  /** If true, the table has one row per guarantee and bound. */
  readonly summary: boolean;
}

const OPTIONS = {
  seeds: { type: "string", default: "10" },
  from: { type: "string", default: "1" },
  agents: { type: "string", default: "20" },
  scenario: { type: "string" },
  jobs: { type: "string", default: String(availableParallelism()) },
  resume: { type: "string" },
  keep: { type: "string" },
  table: { type: "string", multiple: true, default: [] },
  worst: { type: "string", multiple: true, default: [] },
  summary: { type: "boolean", default: false },
  help: { type: "boolean", short: "h" },
} satisfies ParseArgsOptionsConfig;

function parseOptions(argv: readonly string[]): SoakOptions | null {
  const { values } = parseArgs({ args: [...argv], options: OPTIONS });
  if (values.help === true) return null;
  const scenarios = values.scenario?.split(",").map(scenarioNamed) ?? SCENARIOS;
  const [seeds, from] = [integerFlag("seeds", values.seeds, 1), integerFlag("from", values.from, 0)];
  if (from + seeds - 1 > MAX_SEED)
    throw new LoadswarmError("USAGE", `--from and --seeds: the largest possible seed is ${MAX_SEED}`, USAGE);
  const jobs: Job[] = [];
  const skipped: string[] = [];
  for (const agents of values.agents.split(",").map((text) => integerFlag("agents", text, 1))) {
    const sensible = scenarios.filter((scenario) => unsupportedReason(scenario, agents) === null);
    for (const scenario of scenarios) {
      const reason = unsupportedReason(scenario, agents);
      if (reason !== null) skipped.push(`${scenario.name} with ${agents} agents: ${reason}`);
    }
    // The jobs are ordered by seed, so that every scenario is covered early.
    for (let i = 0; i < seeds; i++)
      for (const { name } of sensible) jobs.push({ scenario: name, agents, seed: from + i });
  }
  const threads = integerFlag("jobs", values.jobs, 1);
  const ways = (["resume", "keep", "table", "worst"] as const).filter((way) => (values[way]?.length ?? 0) > 0);
  if (ways.length > 1) throw new LoadswarmError("USAGE", `--${ways.join(" and --")} cannot be combined`, USAGE);
  return {
    jobs,
    skipped,
    threads,
    resume: values.resume ?? values.keep ?? null,
    table: values.table,
    worst: values.worst,
    summary: values.summary,
  };
}

function integerFlag(flag: string, text: string, min: number): number {
  const number = Number(text);
  if (Number.isInteger(number) && number >= min) return number;
  throw new LoadswarmError("USAGE", `--${flag}: ${text} is not an integer of at least ${min}`, USAGE);
}

function run({ scenario, agents, seed }: Job): Result {
  try {
    const { held, findings } = runScenario({ scenario: scenarioNamed(scenario), agents, seed });
    return { scenario, agents, seed, held, findings, error: null };
  } catch (cause) {
    const error = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
    return { scenario, agents, seed, held: false, findings: [], error };
  }
}

function soak(options: SoakOptions): void {
  const { jobs, skipped, threads, resume } = options;
  if (jobs.length === 0)
    throw new LoadswarmError("USAGE", `nothing to run: ${skipped.join("; ")}`, "Choose another number with --agents.");
  setFlagsFromString(COUNT_EXTERNAL_MEMORY);
  const results = resume === null ? [] : distinct(resumeFrom(resume));
  const known = new Set(results.map(keyOf));
  const open = jobs.filter((job) => !known.has(keyOf(job)));
  if (known.size > 0)
    log(`${known.size} results are in ${resume} already; ${open.length} of ${jobs.length} runs remain`);
  const progress = new Progress(open.length);
  runJobs(
    open,
    threads,
    (result) => {
      if (resume !== null) appendResult(resume, result);
      results.push(result);
      progress.add(result);
    },
    () => finish(results, options),
  );
}

/** Counts each run once. If a run was recorded several times, the last result is used. */
function distinct(results: readonly Result[]): Result[] {
  return [...new Map(results.map((result) => [keyOf(result), result])).values()];
}

function finish(results: readonly Result[], { skipped, worst, summary }: SoakOptions): void {
  const runs = distinct(results);
  process.stdout.write(summary ? soakSummary(runs) : soakTable(runs, skipped, worst.length === 0));
  process.exitCode = results.every(({ held }) => held) ? EXIT.pass : EXIT.internal;
}

/** Distributes the jobs to worker threads, one job at a time. */
function runJobs(jobs: readonly Job[], threads: number, onResult: (result: Result) => void, done: () => void): void {
  let next = 0;
  let working = 0;
  const isFew = jobs.every(({ agents }) => agents <= FEW_AGENTS);
  const limits = { maxYoungGenerationSizeMb: isFew ? YOUNG_MB.few : YOUNG_MB.many, maxOldGenerationSizeMb: OLD_MB };
  const start = (): void => {
    let job = jobs[next++];
    if (job === undefined) return working === 0 ? done() : undefined;
    const worker = new Worker(fileURLToPath(import.meta.url), { resourceLimits: limits });
    working++;
    worker.on("message", (result: Result) => {
      onResult(result);
      job = jobs[next++];
      if (job !== undefined) return worker.postMessage(job, []);
      void worker.terminate();
      if (--working === 0) done();
    });
    // A worker usually fails because it is out of memory. Its job counts as failed, and a new worker runs the remaining
    // jobs.
    worker.on("error", (error) => {
      working--;
      onResult({ ...job!, held: false, findings: [], error: String(error) });
      start();
    });
    worker.postMessage(job, []);
  };
  for (let i = Math.max(1, Math.min(threads, jobs.length)); i > 0; i--) start();
}

/** Prints each failure at once, and the soak's progress at intervals. */
class Progress {
  readonly #total: number;
  readonly #beganMs = 1000 * process.uptime();
  #shownMs = 1000 * process.uptime();
  #done = 0;
  #failed = 0;

  constructor(total: number) {
    this.#total = total;
  }

  add(result: Result): void {
    this.#done++;
    if (!result.held) {
      this.#failed++;
      log(`FAILED ${failure(result)}`);
    }
    const nowMs = 1000 * process.uptime();
    if (nowMs < this.#shownMs + SHOW_EVERY_MS) return;
    this.#shownMs = nowMs;
    const leftMinutes = ((nowMs - this.#beganMs) / this.#done) * ((this.#total - this.#done) / 60_000);
    log(`${this.#done}/${this.#total} done, ${this.#failed} failed, about ${Math.ceil(leftMinutes)} min to go`);
  }
}

function table(files: readonly string[], options: SoakOptions): void {
  const results = distinct(files.flatMap(readResults));
  if (results.length === 0)
    throw new LoadswarmError(
      "USAGE",
      `There are no results in ${files.join(", ")}.`,
      "Name files that --resume has written.",
    );
  finish(results, { ...options, skipped: [] });
}

function log(text: string): void {
  process.stderr.write(`${text}\n`);
}

function main(): void {
  // This handler also catches errors while workers run, so that a full disk does not look like a violated guarantee.
  process.on("uncaughtException", (error) => {
    const isUsage =
      error instanceof LoadswarmError || (error as NodeJS.ErrnoException).code?.startsWith("ERR_PARSE_ARGS") === true;
    log(
      isUsage
        ? `${error.message}\n  ${error instanceof LoadswarmError ? error.hint : USAGE}`
        : (error.stack ?? error.message),
    );
    process.exit(isUsage ? EXIT.invalid : EXIT.internal);
  });
  const wanted = parseOptions(process.argv.slice(2));
  if (wanted === null) process.stdout.write(USAGE);
  else if (wanted.table.length > 0) table(wanted.table, wanted);
  else if (wanted.worst.length > 0) table(wanted.worst, wanted);
  else soak(wanted);
}

if (isMainThread) main();
else parentPort?.on("message", (job: Job) => parentPort?.postMessage(run(job), []));
