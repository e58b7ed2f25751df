// `loadswarm report` writes the summary of a run as text, HTML, JSON or JUnit XML.

import { fetchSummary } from "../../client/client.ts";
import { EXIT } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { allSwarms, findRuns, type Swarm } from "../follow/all-swarms.ts";
import { isFile, summaryOf } from "../follow/summary-source.ts";
import { clientOf, latestRun } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { checkOutputs, writeOutputs } from "../output/outputs.ts";

/** Exits with 0 even if the run failed. Only the commands that follow a run reflect its outcome in their exit code. */
export async function command({ values, positionals, io }: Invocation<"report">): Promise<number> {
  checkOutputs(values, [...positionals, ...inputFiles(values)], io);
  const [name] = positionals;
  const fromSwarm = async (): Promise<Summary> => {
    const { client } = await choose(await allSwarms(values, io), name, io);
    return fetchSummary(client, name ?? (await latestRun(client, true)).run);
  };
  const summary = await (name !== undefined && isFile(name)
    ? summaryOf(name, () => clientOf(values, io))
    : fromSwarm());
  await writeOutputs(summary, { ...values, keepsVerdict: true }, io);
  return EXIT.pass;
}

/** Returns the swarm that has the run `wanted`, or else the run that started last. */
async function choose(swarms: readonly Swarm[], wanted: string | undefined, io: Io): Promise<Swarm> {
  if (swarms.length === 1) return swarms[0]!;
  const found = await findRuns(swarms, wanted, true, (text) => io.stderr.write(`${text}\n`));
  found.sort((a, b) => (b.run.startsAt ?? "").localeCompare(a.run.startsAt ?? ""));
  return found[0]?.swarm ?? swarms[0]!;
}
