// Finds the failures that a user names on the command line: in a file, among this machine's runs, or in a swarm.

import { fetchExchanges, fetchSummary, RefusedError } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { LoadswarmError } from "../../common/errors.ts";
import type { Exchanges, FailureReport } from "../../common/exchange-schema.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { failureReportOf } from "../../summary/failure-report.ts";
import { readFailureReport, readSummary } from "../../summary/read.ts";
import { swarmWith } from "./all-swarms.ts";
import { keptFailures, MAX_KEPT_RUNS } from "./kept-failures.ts";
import { isFile, textOf } from "./summary-source.ts";
import { latestRun } from "./swarm-source.ts";
import type { ClientValues } from "./token.ts";

/**
 * Returns the failures of the run or file `name`, or of the latest run. `swarm` is null without --to.
 * @throws LoadswarmError SUMMARY_INVALID, RUN_UNKNOWN, UNREACHABLE
 */
export async function findFailures(
  name: string | undefined,
  swarm: ClientValues | null,
  io: Io,
): Promise<FailureReport> {
  if (name !== undefined && isFile(name)) return fromFile(name, swarm, io);
  // LOADSWARM_TO may be set although the run was local, so this machine is searched for a named run in any case.
  const mayBeLocal = swarm === null || name !== undefined;
  const kept = mayBeLocal ? await keptFailures(({ run }) => run === (name ?? run), io) : undefined;
  if (kept !== undefined) return kept;
  if (swarm === null) {
    const message = `this machine keeps no run${name === undefined ? "" : ` called "${name}"`}`;
    const hint = `It keeps the failures of its last ${MAX_KEPT_RUNS} runs. For a run of a swarm, add --to.`;
    throw new LoadswarmError("RUN_UNKNOWN", message, hint);
  }
  const { client } = await swarmWith(name, swarm, io);
  const run = name ?? (await latestRun(client, true)).run;
  return failureReportOf(await fetchSummary(client, run), await exchangesIn(client, run));
}

/** A refusal, as of a read-only token, still leaves the examples, so it is returned as the reason. */
function exchangesIn(client: FailoverClient, run: string): Promise<Exchanges | string> {
  return fetchExchanges(client, run).catch((error: unknown) => {
    if (!(error instanceof RefusedError)) throw error;
    return `the agent refused them: ${error.message}`;
  });
}

async function fromFile(file: string, swarm: ClientValues | null, io: Io): Promise<FailureReport> {
  const text = textOf(file);
  const report = readFailureReport(text, file);
  if (report !== null) return report;
  const summary = readSummary(text, file);
  return failureReportOf(summary, await exchangesOf(summary, swarm, io));
}

/** Looks up the exchanges of a summary. An id can be used again, so the run must have the same start too. */
async function exchangesOf(summary: Summary, swarm: ClientValues | null, io: Io): Promise<Exchanges | string> {
  const { run, startedAt } = summary;
  const kept = await keptFailures((one) => one.run === run && one.startedAt === startedAt, io);
  if (kept !== undefined) return kept.whyNoExchanges ?? kept.exchanges;
  if (swarm === null)
    return "a summary has none, and this machine does not keep the run; if it ran on a swarm, add --to";
  try {
    const { client } = await swarmWith(run, swarm, io);
    const isSame = (await fetchSummary(client, run)).startedAt === startedAt;
    return isSame ? await exchangesIn(client, run) : `the swarm's run "${run}" is another one`;
  } catch (error) {
    if (!(error instanceof LoadswarmError)) throw error;
    return `a summary has none, and the swarm did not give them: ${error.message}`;
  }
}
