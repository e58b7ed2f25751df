// Finds the earlier runs that --baseline names, and compares a finished run with them.

import { hash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { fetchRuns, fetchSummary } from "../../client/client.ts";
import { laterCommandText } from "../../client/command-text.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import type { Baseline, Summary } from "../../core/summary-type.ts";
import { iterationsOf, loadIdOf } from "../../plan/schedule/load-text.ts";
import type { Plan } from "../../plan/types.ts";
import { judge } from "../../summary/comparing/baseline.ts";
import { judgeByLast, LastRuns } from "../../summary/comparing/last-runs.ts";
import { hasMeasuredNothing, isOfferedAsBaseline, whySpoiled } from "../../summary/comparing/run-figures.ts";
import { areSameScenarios, scenarioLoadsOf } from "../../summary/comparing/same-test.ts";
import { HOW_TO_WRITE } from "../../summary/read.ts";
import { warn } from "../warnings.ts";
import { LocalRuns } from "./local-runs.ts";
import { isFile, summaryOf } from "./summary-source.ts";

export interface BaselineOptions {
  readonly baseline?: readonly string[];
  readonly "max-worse"?: number | null;
  /** The plan that is about to run. If it is given, baselines with a different load are refused before the run. */
  readonly plan?: Plan;
  /** The client for the swarm, or undefined for a run on this machine. */
  readonly client?: FailoverClient;
  /** The test's file or URL. */
  readonly source?: string;
  /** Set in a Kubernetes Job, where the files of all tests have the same folder. */
  readonly "own-run"?: boolean;
  /** The flag with which this command writes its summary as JSON, if that is not --json. */
  readonly jsonFlag?: string;
}

export interface Baselines {
  judge(summary: Summary): Promise<Baseline>;
  /** Stores the finished run's summary, including its outcome, as a future baseline. */
  keep?(summary: Summary): void;
  /** Says how to accept the run, if it did not pass its baselines. */
  advise?(summary: Summary): void;
}

const LAST = "last";
/** `--baseline last` searches this many of the swarm's runs for runs of the same test. */
const LISTED_RUNS = 1000;

/** @throws LoadswarmError USAGE, SUMMARY_INVALID, RUN_UNKNOWN or UNREACHABLE, before any load is sent */
export async function baselinesOf(options: BaselineOptions, io: Io): Promise<Baselines> {
  const { baseline: names = [], "max-worse": maxWorse = null, client } = options;
  checkNames(names);
  const source = sourceOf(options);
  const judgeWith = (compare: (summary: Summary) => Baseline | Promise<Baseline>) => async (summary: Summary) => {
    // This happens if the command has joined an earlier run with its --key, as the second pod of a Job does.
    if (summary.baseline !== undefined) {
      warn(`run ${summary.run} was already compared with its baselines, and keeps that verdict`, io);
      return summary.baseline;
    }
    const own: Baseline = { result: "none", runs: [], worse: [], notes: [], ...source };
    return { ...(await compare({ ...summary, baseline: own })), ...source };
  };
  if (names[0] !== LAST) {
    const earlier = await namedRuns(names, options);
    return { judge: judgeWith((summary) => judge(summary, earlier, maxWorse)) };
  }
  const advise = (summary: Summary): void => {
    if (!isOfferedAsBaseline(summary)) return;
    const accept = `accept ${summary.run}`;
    const command = client === undefined ? `loadswarm ${accept}` : laterCommandText(accept, client.address);
    io.stderr.write(`To make this run the new baseline: ${printable(command)}\n`);
  };
  if (client !== undefined) return { judge: judgeWith((summary) => judgeInSwarm(summary, client, maxWorse)), advise };
  const runs = new LocalRuns(io);
  return {
    judge: judgeWith((summary) => judgeByLast(summary, runs.read(summary.plan), maxWorse)),
    keep: (summary) => runs.keep(summary),
    advise,
  };
}

/**
 * Identifies the test's file, before the run, during which the file may be edited. A URL or stdin has no file. Files
 * agree by their path or their content, and in a Job only by their content.
 */
function sourceOf({ source = "", "own-run": isInJob }: BaselineOptions): Pick<Baseline, "source"> {
  try {
    if (!statSync(source).isFile()) return {};
    const marks = [...(isInJob ? [] : [resolve(source)]), readFileSync(source)];
    return { source: marks.map((mark) => hash("sha256", mark).slice(0, 16)) };
  } catch {
    return {};
  }
}

/** Checks the --baseline options for a Kubernetes Job, and returns the baseline files that the Job needs. */
export async function baselineFiles({
  baseline = [],
  "max-worse": maxWorse = null,
}: BaselineOptions): Promise<string[]> {
  if (baseline.length > 0 || maxWorse !== null) checkNames(baseline);
  if (baseline.includes("-")) throw usageError("a Job cannot read a baseline from stdin", "Give a file.");
  const files = baseline.filter((name) => name !== LAST && isFile(name));
  for (const file of files) checkHasMeasured(file, await namedRun(file, undefined, HOW_TO_WRITE));
  return files;
}

function checkNames(names: readonly string[]): void {
  const hint = "Give --baseline last, or --baseline once for each run or file.";
  if (names.length === 0) throw usageError("--max-worse needs --baseline", hint);
  if (names.some((name) => name.trim() === "")) throw usageError("--baseline is empty", hint);
  if (names.length > 1 && names.includes(LAST))
    throw usageError("--baseline last cannot be combined with other baselines", hint);
}

async function namedRuns(names: readonly string[], options: BaselineOptions): Promise<Summary[]> {
  const { plan, client, jsonFlag = "--json" } = options;
  const all: Summary[] = [];
  for (const name of names)
    all.push(await namedRun(name, client, `To make a baseline, run the test with ${jsonFlag} FILE.`));
  const planned = plan?.scenarios.map((one) => {
    const arrivals = "curve" in one.executor ? (iterationsOf(one.executor) ?? 0) : 0;
    return { executor: one.executor.kind, loadId: loadIdOf(one), arrivals };
  });
  const problems = all.map((one) => {
    const scenarios = Object.values(one.scenarios);
    if (planned === undefined || areSameScenarios(scenarioLoadsOf(one), planned)) return whySpoiled(one);
    return `had a different load (${scenarios.map(({ load, executor }) => load ?? executor).join("; ")})`;
  });
  return admitted(names, all, problems);
}

/**
 * Returns the named runs that a gate goes by. `problems` says for each why it cannot be a baseline, or is null.
 * @throws LoadswarmError USAGE
 */
export function admitted(
  names: readonly string[],
  all: readonly Summary[],
  problems: readonly (string | null)[],
): Summary[] {
  for (const [i, one] of all.entries()) checkHasMeasured(names[i]!, one);
  if (!problems.includes(null)) {
    const hint = all[0]?.timeline?.some(({ sameTarget }) => sameTarget)
      ? "Give a run that had the load of this test and the target to itself. With --queue, a run waits for earlier ones."
      : "Give a run that had the load of this test and a generator with spare capacity.";
    throw usageError(`no baseline can be compared with this test: ${names[0]} ${problems[0]}`, hint);
  }
  // Remove duplicates, because a run that counted twice would make the variation between runs look smaller.
  return [...new Map(all.map((one) => [JSON.stringify([one.run, one.metrics, one.steps]), one])).values()];
}

function checkHasMeasured(name: string, summary: Summary): void {
  if (hasMeasuredNothing(summary))
    throw usageError(`the baseline ${name} has no requests`, `See its results: loadswarm report ${name}`);
}

/** `howToWrite` is the advice for a file that is missing or is no summary. */
async function namedRun(name: string, client: FailoverClient | undefined, howToWrite: string): Promise<Summary> {
  return summaryOf(name, () => {
    if (client !== undefined) return client;
    const message = `cannot read the baseline ${name}: there is no such file, and the id of a run needs --to`;
    throw new LoadswarmError("SUMMARY_INVALID", message, howToWrite);
  }).catch((error: unknown) => {
    if (!(error instanceof LoadswarmError) || error.code !== "SUMMARY_INVALID") throw error;
    throw new LoadswarmError(error.code, error.message, howToWrite, error);
  });
}

async function judgeInSwarm(summary: Summary, client: FailoverClient, maxWorse: number | null): Promise<Baseline> {
  const { run, plan, startedAt } = summary;
  const last = new LastRuns(summary);
  try {
    const entries = (await fetchRuns(client, true, LISTED_RUNS))
      .filter((one) => one.plan === plan && one.run !== run && one.state === "finished")
      .filter(({ startsAt }) => startsAt !== null && startedAt !== null && startsAt < startedAt)
      .sort((a, b) => Date.parse(b.startsAt!) - Date.parse(a.startsAt!));
    for (const entry of entries) if (!last.isComplete) last.add(await fetchSummary(client, entry.run));
  } catch (error) {
    if (!(error instanceof LoadswarmError)) throw error;
    const notes = [`the earlier runs cannot be read: ${error.message}`];
    return { result: maxWorse === null ? "none" : "incomplete", runs: [], worse: [], notes };
  }
  return last.judge(maxWorse);
}
