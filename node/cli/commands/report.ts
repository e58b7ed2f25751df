// `loadswarm report` writes the summary of a run as text, HTML, JSON or JUnit XML.

import { fetchSummary } from "../../client/client.ts";
import { EXIT } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { swarmWith } from "../follow/all-swarms.ts";
import { failuresCommand } from "../follow/later-failures.ts";
import { isFile, summaryOf } from "../follow/summary-source.ts";
import { clientOf, latestRun } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { checkOutputs, writeOutputs } from "../output/outputs.ts";

/** Exits with 0 even if the run failed. Only the commands that follow a run reflect its outcome in their exit code. */
export async function command({ values, positionals, io }: Invocation<"report">): Promise<number> {
  checkOutputs(values, [...positionals, ...inputFiles(values)], io);
  const [name] = positionals;
  const write = (summary: Summary, command: string | undefined): Promise<void> =>
    writeOutputs(summary, { ...values, keepsVerdict: true, failuresCommand: command }, io);
  if (name !== undefined && isFile(name)) {
    await write(await summaryOf(name, () => clientOf(values, io)), name === "-" ? undefined : failuresCommand(name));
  } else {
    const { client } = await swarmWith(name, values, io);
    const run = name ?? (await latestRun(client, true)).run;
    await write(await fetchSummary(client, run), failuresCommand(run, client.address));
  }
  return EXIT.pass;
}
