// `loadswarm report` writes the summary of a run as text, HTML, JSON or JUnit XML.

import { fetchSummary } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { EXIT } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { summaryOf } from "../follow/summary-source.ts";
import { clientOf, latestRun } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { checkOutputs, writeOutputs } from "../output/outputs.ts";

/** Exits with 0 even if the run failed. Only the commands that follow a run reflect its outcome in their exit code. */
export async function command({ values, positionals, io }: Invocation<"report">): Promise<number> {
  checkOutputs(values, [...positionals, ...inputFiles(values)], io);
  const [name] = positionals;
  const connect = (): FailoverClient => clientOf(values, io);
  const summary = await (name === undefined ? latestSummary(connect()) : summaryOf(name, connect));
  await writeOutputs(summary, { ...values, keepsVerdict: true }, io);
  return EXIT.pass;
}

async function latestSummary(client: FailoverClient): Promise<Summary> {
  return fetchSummary(client, (await latestRun(client, true)).run);
}
