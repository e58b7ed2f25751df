// `npm run sim:soak`: many seeds of many scenarios on all cores, and a table of the worst there was.

import { appendFileSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs, type ParseArgsOptionsConfig } from "node:util";
import { setFlagsFromString } from "node:v8";
import { isMainThread, parentPort, Worker } from "node:worker_threads";
import { EXIT, LoadswarmError } from "../node/plan/errors.ts";
import { fileReason } from "../node/plan/file-reason.ts";
import { differing, sampleOf, successionOf } from "./carry-over.ts";
import { codeVersion, type Kept, Keeper, lineOf, readKept, summed } from "./kept.ts";
import { runScenario } from "./run.ts";
import { SCENARIOS, scenarioNamed, whyNot } from "./scenarios/all.ts";
import { failure, type Job, keyOf, keysOf, type Result, soakTable } from "./soak-table.ts";

const USAGE = `npm run -s sim:soak -- [--seeds K] [--from SEED] [--agents 20,40] [--scenario NAME,…] [--jobs J] [--keep FILE]
npm run -s sim:soak -- --table FILE [--table FILE]…
npm run -s sim:soak -- --worst FILE [--worst FILE]…
npm run -s sim:soak -- --sum FILE [--sum FILE]…
npm run -s sim:soak -- --carry-over FILE [--seeds K] [--jobs J]

Runs K seeds of every scenario (or those named) with each number of agents, prints a table of the worst values and the
command that replays each failure. Exit code 1 if a promise was broken.

--keep   Appends each result to FILE, and does not run again what is in it already, run by the very same code with
         the scenario as it is. May be killed at any moment and started again. The table is then of everything that FILE
         has of this code.
--table  Runs nothing: prints the table of files, for the code that their last line comes from.
--worst  The same with one row for each scenario: the worst with any number of agents.
--sum    Runs nothing: prints what files have of that code in few lines, one for all seeds in a row. They serve as such a file.
--carry-over  After a change of the code that should not matter: plays K runs of each scenario of FILE again. Where they come out the same
         to the last digit, what FILE has of it counts for the new code as well. If a promise is broken, nothing does.
         Of seeds that --sum has put in one line, the first is played.
`;
const WHICH_FILES = "Name files that --keep has written.";
/** Room for old objects of each thread: a split of 1,500 agents needs more than 4 GB. */
const OLD_MB = 8192;
/**
 * And for young ones. Frames of many agents are collected once they are dead, not copied, if there is much; what few make is nearer to
 * the processor if there is little: 20 agents take a fifth less CPU time with the one, 600 with the other.
 */
const YOUNG_MB = { few: 48, many: 1536 } as const;
const FEW_AGENTS = 60;
/** Octets outside of the heap, as sets of members are, count as part of it: else 64 MB more of them cost a full collection. */
const COUNT_ALL_OCTETS = "--external-memory-accounted-in-global-limit";
/** Seeds have 32 bits: larger ones would play smaller ones again. */
const LAST_SEED = 2 ** 32 - 1;
/** How often it is told how far it is. */
const SHOW_EVERY_MS = 10_000;

interface Wishes {
  readonly jobs: readonly Job[];
  readonly skipped: readonly string[];
  readonly threads: number;
  readonly keep: string | null;
  /** Files to print the table of; then nothing is run. */
  readonly table: readonly string[];
  /** The same, a row for each scenario. */
  readonly worst: readonly string[];
  /** Files to print the sum of; the same. */
  readonly sum: readonly string[];
  readonly carryOver: { readonly file: string; readonly each: number } | null;
}

const OPTIONS = {
  seeds: { type: "string", default: "10" },
  from: { type: "string", default: "1" },
  agents: { type: "string", default: "20" },
  scenario: { type: "string" },
  jobs: { type: "string", default: String(availableParallelism()) },
  keep: { type: "string" },
  table: { type: "string", multiple: true, default: [] },
  worst: { type: "string", multiple: true, default: [] },
  sum: { type: "string", multiple: true, default: [] },
  "carry-over": { type: "string" },
  help: { type: "boolean", short: "h" },
} satisfies ParseArgsOptionsConfig;

function wishes(argv: readonly string[]): Wishes | null {
  const { values } = parseArgs({ args: [...argv], options: OPTIONS });
  if (values.help === true) return null;
  const scenarios = values.scenario?.split(",").map(scenarioNamed) ?? SCENARIOS;
  const [seeds, from] = [whole("seeds", values.seeds, 1), whole("from", values.from, 0)];
  if (from + seeds - 1 > LAST_SEED) throw new LoadswarmError("USAGE", `--from and --seeds: the last seed there is is ${LAST_SEED}`, USAGE);
  const jobs: Job[] = [];
  const skipped: string[] = [];
  for (const agents of values.agents.split(",").map((text) => whole("agents", text, 1))) {
    const sensible = scenarios.filter((scenario) => whyNot(scenario, agents) === null);
    for (const scenario of scenarios) {
      const reason = whyNot(scenario, agents);
      if (reason !== null) skipped.push(`${scenario.name} with ${agents} agents: ${reason}`);
    }
    // Seed by seed, so that every scenario has been seen soon.
    for (let i = 0; i < seeds; i++) for (const { name } of sensible) jobs.push({ scenario: name, agents, seed: from + i });
  }
  const threads = whole("jobs", values.jobs, 1);
  const file = values["carry-over"];
  const carryOver = file === undefined ? null : { file, each: seeds };
  const ways = ["keep", "table", "worst", "sum", "carry-over"].filter((way) => (values[way as "keep"]?.length ?? 0) > 0);
  if (ways.length > 1) throw new LoadswarmError("USAGE", `--${ways.join(" and --")} do not go together`, USAGE);
  return { jobs, skipped, threads, keep: values.keep ?? null, table: values.table, worst: values.worst, sum: values.sum, carryOver };
}

function whole(flag: string, text: string, least: number): number {
  const number = Number(text);
  if (Number.isInteger(number) && number >= least) return number;
  throw new LoadswarmError("USAGE", `--${flag}: ${text} is not a whole number from ${least} on`, USAGE);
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

function soak({ jobs, skipped, threads, keep }: Wishes): void {
  if (jobs.length === 0) throw new LoadswarmError("USAGE", `nothing to play: ${skipped.join("; ")}`, "Choose another number with --agents.");
  setFlagsFromString(COUNT_ALL_OCTETS);
  const version = codeVersion();
  const keeper = keep === null ? null : writing(keep, () => new Keeper(keep, version));
  const kept = keep === null ? [] : readKept([keep], version).results;
  const known = new Set(kept.flatMap(keysOf));
  const open = jobs.filter((job) => !known.has(keyOf(job)));
  const results = [...kept];
  if (known.size > 0) say(`${known.size} results are in ${keep} already; ${open.length} of ${jobs.length} runs are to be played`);
  const progress = new Progress(open.length);
  play(open, threads, (result) => {
    if (keep !== null) writing(keep, () => keeper?.add(result));
    results.push(result);
    progress.add(result);
  }, () => finish(results, skipped));
}

function carryOver({ file, each }: NonNullable<Wishes["carryOver"]>, threads: number): void {
  const version = codeVersion();
  const { results, version: before } = read([file]);
  if (before === version) return say("it is of this very code already");
  const sample = sampleOf(results, each);
  const again: Result[] = [];
  const progress = new Progress(sample.length);
  play(sample, threads, (result) => {
    again.push(result);
    progress.add(result);
  }, () => {
    // What was broken before as well is told by the table.
    if (again.some(({ held }) => !held)) return void (process.exitCode = EXIT.internal);
    const succession = successionOf(version, before, results, again, differing(sample, again));
    // Ends a line that was torn.
    writing(file, () => new Keeper(file, version));
    writing(file, () => appendFileSync(file, `${JSON.stringify(succession)}\n`));
    say(`${succession.because}\nwhat ${file} has of code ${before} counts for ${version}, but for: ${succession.except.join(", ") || "nothing"}`);
  });
}

function writing<T>(file: string, write: () => T): T {
  try {
    return write();
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new LoadswarmError("USAGE", `--keep: ${why}`, `${file} has to be a file in a folder that exists, can be written and has room; what it holds is not played again.`, cause);
  }
}

function finish(results: readonly Result[], skipped: readonly string[], bySize = true): void {
  process.stdout.write(soakTable(results, skipped, bySize));
  process.exitCode = results.every(({ held }) => held) ? EXIT.pass : EXIT.internal;
}

/** Gives the jobs to threads one by one. */
function play(jobs: readonly Job[], threads: number, played: (result: Result) => void, done: () => void): void {
  let next = 0;
  let working = 0;
  const isFew = jobs.every(({ agents }) => agents <= FEW_AGENTS);
  const room = { maxYoungGenerationSizeMb: isFew ? YOUNG_MB.few : YOUNG_MB.many, maxOldGenerationSizeMb: OLD_MB };
  const start = (): void => {
    let job = jobs[next++];
    if (job === undefined) return working === 0 ? done() : undefined;
    const worker = new Worker(fileURLToPath(import.meta.url), { resourceLimits: room });
    working++;
    worker.on("message", (result: Result) => {
      played(result);
      job = jobs[next++];
      if (job !== undefined) return worker.postMessage(job, []);
      void worker.terminate();
      if (--working === 0) done();
    });
    // Above all of memory: the others are played all the same, by a new thread.
    worker.on("error", (error) => {
      working--;
      played({ ...job!, held: false, findings: [], error: String(error) });
      start();
    });
    worker.postMessage(job, []);
  };
  for (let i = Math.max(1, Math.min(threads, jobs.length)); i > 0; i--) start();
}

/** Tells failures at once, and now and then how far it is. */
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
      say(`FAILED ${failure(result)}`);
    }
    const nowMs = 1000 * process.uptime();
    if (nowMs < this.#shownMs + SHOW_EVERY_MS) return;
    this.#shownMs = nowMs;
    const leftMinutes = ((nowMs - this.#beganMs) / this.#done) * ((this.#total - this.#done) / 60_000);
    say(`${this.#done}/${this.#total} done, ${this.#failed} failed, about ${Math.ceil(leftMinutes)} min to go`);
  }
}

function table(files: readonly string[], bySize: boolean): void {
  finish(read(files).results, [], bySize);
}

function sum(files: readonly string[]): void {
  const { results, version, successions } = read(files);
  // What the last line is of counts.
  const lines = [...summed(results).map((one) => lineOf(version, one)), ...successions.map((one) => JSON.stringify(one))];
  process.stdout.write(`${lines.join("\n")}\n`);
}

function read(files: readonly string[]): Kept {
  for (const file of files) {
    try {
      readFileSync(file);
    } catch (cause) {
      throw new LoadswarmError("USAGE", `there are no results in ${file}: ${fileReason(cause, "read")}`, WHICH_FILES, cause);
    }
  }
  const kept = readKept(files);
  const { results, version, torn, others } = kept;
  const runs = new Set(results.flatMap(keysOf)).size;
  if (runs === 0) throw new LoadswarmError("USAGE", `there are no results in ${files.join(", ")}`, WHICH_FILES);
  say(`code ${version || "unknown"}: ${runs} results; ${others} lines of other code, and ${torn} torn or of other scenarios, left out`);
  return kept;
}

function say(text: string): void {
  process.stderr.write(`${text}\n`);
}

function main(): void {
  // Also of what happens while threads play: a full disk must not look like a broken promise.
  process.on("uncaughtException", (error) => {
    const isUsage = error instanceof LoadswarmError || (error as NodeJS.ErrnoException).code?.startsWith("ERR_PARSE_ARGS") === true;
    say(isUsage ? `${error.message}\n  ${error instanceof LoadswarmError ? error.hint : USAGE}` : (error.stack ?? error.message));
    process.exit(isUsage ? EXIT.invalid : EXIT.internal);
  });
  const wanted = wishes(process.argv.slice(2));
  if (wanted === null) process.stdout.write(USAGE);
  else if (wanted.table.length > 0) table(wanted.table, true);
  else if (wanted.worst.length > 0) table(wanted.worst, false);
  else if (wanted.sum.length > 0) sum(wanted.sum);
  else if (wanted.carryOver !== null) carryOver(wanted.carryOver, wanted.threads);
  else soak(wanted);
}

if (isMainThread) main();
else parentPort?.on("message", (job: Job) => parentPort?.postMessage(run(job), []));
