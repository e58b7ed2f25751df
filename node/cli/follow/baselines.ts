// Finds the earlier runs that --baseline names, and compares a finished run with them.

import { fetchRuns, fetchSummary } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { Baseline, Summary } from "../../core/summary-type.ts";
import { loadText } from "../../plan/schedule/load-text.ts";
import type { Plan } from "../../plan/types.ts";
import { judge, judgeByLast, SEARCHED_RUNS } from "../../summary/baseline.ts";
import { areSameScenarios, whySpoiled } from "../../summary/run-figures.ts";
import { LocalRuns } from "./local-runs.ts";
import { isFile, summaryOf } from "./summary-source.ts";

export interface BaselineOptions {
  readonly baseline?: readonly string[];
  readonly "max-worse"?: number | null;
  /** The plan that is about to run. If it is given, baselines with a different load are refused before the run. */
  readonly plan?: Plan;
  /** The client for the swarm, or undefined for a run on this machine. */
  readonly client?: FailoverClient;
}

export interface Baselines {
  judge(summary: Summary): Promise<Baseline>;
  /** Stores the finished run's summary, including its outcome, as a future baseline. */
  keep?(summary: Summary): void;
}

const LAST = "last";
/** `--baseline last` searches this many of the swarm's runs for runs of the same test. */
const LISTED_RUNS = 1000;

/** @throws LoadswarmError USAGE, SUMMARY_INVALID, RUN_UNKNOWN or UNREACHABLE, before any load is sent */
export async function baselinesOf(options: BaselineOptions, io: Io): Promise<Baselines> {
  const { baseline: names = [], "max-worse": maxWorse = null, client } = options;
  checkNames(names);
  if (names[0] !== LAST) {
    const earlier = await namedRuns(names, options);
    return { judge: async (summary) => judge(summary, earlier, maxWorse) };
  }
  if (client === undefined) {
    const runs = new LocalRuns(io);
    return { judge: async (one) => judgeByLast(one, runs.read(one.plan), maxWorse), keep: (one) => runs.keep(one) };
  }
  return {
    async judge(summary) {
      try {
        return judgeByLast(summary, await historyOf(summary, client), maxWorse);
      } catch (error) {
        if (!(error instanceof LoadswarmError)) throw error;
        const notes = [`the earlier runs cannot be read: ${error.message}`];
        return { result: maxWorse === null ? "none" : "incomplete", runs: [], worse: [], notes };
      }
    },
  };
}

/** Checks the --baseline options for a Kubernetes Job, and returns the baseline files that the Job needs. */
export async function baselineFiles({
  baseline = [],
  "max-worse": maxWorse = null,
}: BaselineOptions): Promise<string[]> {
  if (baseline.length > 0 || maxWorse !== null) checkNames(baseline);
  if (baseline.includes("-")) throw usageError("a Job cannot read a baseline from stdin", "Give a file.");
  const files = baseline.filter((name) => name !== LAST && isFile(name));
  for (const file of files) await namedRun(file, undefined);
  return files;
}

function checkNames(names: readonly string[]): void {
  const hint = "Give --baseline last, or --baseline once for each run or file.";
  if (names.length === 0) throw usageError("--max-worse needs --baseline", hint);
  if (names.some((name) => name.trim() === "")) throw usageError("--baseline is empty", hint);
  if (names.length > 1 && names.includes(LAST))
    throw usageError("--baseline last cannot be combined with other baselines", hint);
}

async function namedRuns(names: readonly string[], { plan, client }: BaselineOptions): Promise<Summary[]> {
  const all: Summary[] = [];
  for (const name of names) all.push(await namedRun(name, client));
  const planned = plan?.scenarios.map((one) => ({ executor: one.executor.kind, load: loadText(one) }));
  const problems = all.map((one) => {
    const scenarios = Object.values(one.scenarios);
    if (planned === undefined || areSameScenarios(scenarios, planned)) return whySpoiled(one);
    return `had another load (${scenarios.map(({ load, executor }) => load ?? executor).join("; ")})`;
  });
  if (!problems.includes(null)) {
    const hint = "Give a run that had the load of this test and a generator with spare capacity.";
    throw usageError(`no baseline can be compared with this test: ${names[0]} ${problems[0]}`, hint);
  }
  // Remove duplicates, because a run that counted twice would make the variation between runs look smaller.
  return [...new Map(all.map((one) => [JSON.stringify([one.run, one.metrics, one.steps]), one])).values()];
}

async function namedRun(name: string, client: FailoverClient | undefined): Promise<Summary> {
  const summary = await summaryOf(name, () => {
    if (client !== undefined) return client;
    const hint = "Without --to, give last or a file that --json FILE wrote.";
    throw new LoadswarmError("SUMMARY_INVALID", `cannot read the baseline ${name}: there is no such file`, hint);
  });
  if (summary.requests.total > 0) return summary;
  throw usageError(`the baseline ${name} has no requests`, `See its results: loadswarm report ${name}`);
}

/** Returns the finished runs of the same test that started before the given run, oldest first. */
async function historyOf({ run, plan, startedAt }: Summary, client: FailoverClient): Promise<Summary[]> {
  const entries = (await fetchRuns(client, true, LISTED_RUNS))
    .filter((one) => one.plan === plan && one.run !== run && one.state === "finished")
    .filter(({ startsAt }) => startsAt !== null && startedAt !== null && startsAt < startedAt)
    .slice(0, SEARCHED_RUNS);
  const summaries: Summary[] = [];
  for (const entry of entries.reverse()) summaries.push(await fetchSummary(client, entry.run));
  return summaries;
}
