// `loadswarm report` writes the summary of a run as text, HTML, JSON or JUnit XML. It also shows a stored search.

import { fetchSummary } from "../../client/client.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import type { Search } from "../../summary/search-schema.ts";
import { breakpointPage, breakpointText } from "../breakpoint/report.ts";
import type { Breakpoint } from "../breakpoint/verdict.ts";
import { swarmWith } from "../follow/all-swarms.ts";
import { failuresCommand } from "../follow/later-failures.ts";
import { isFile, isSearch, resultOf } from "../follow/summary-source.ts";
import { clientOf, latestRun } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { wantedOutputs, writeFiles } from "../output/output-files.ts";
import { checkOutputs, type OutputOptions, textStream, writeOutputs } from "../output/outputs.ts";

/** Exits with 0 even if the run failed. Only the commands that follow a run reflect its outcome in their exit code. */
export async function command({ values, positionals, io }: Invocation<"report">): Promise<number> {
  checkOutputs(values, [...positionals, ...inputFiles(values)], io);
  const [name] = positionals;
  const write = (summary: Summary, command: string | undefined): Promise<void> =>
    writeOutputs(summary, { ...values, keepsVerdict: true, failuresCommand: command }, io);
  if (name !== undefined && isFile(name)) {
    const result = await resultOf(name, () => clientOf(values, io));
    if (isSearch(result)) await writeSearch(result, name, values, io);
    else await write(result, name === "-" ? undefined : failuresCommand(name));
  } else {
    const { client } = await swarmWith(name, values, io);
    const run = name ?? (await latestRun(client, true)).run;
    await write(await fetchSummary(client, run), failuresCommand(run, client.address));
  }
  return EXIT.pass;
}

/** Writes what `breakpoint` itself can write. */
async function writeSearch(search: Search, name: string, options: OutputOptions, io: Io): Promise<void> {
  const other = (["junit", "csv", "markdown"] as const).find((format) => options[format]);
  if (other !== undefined)
    throw usageError(`${name} is a breakpoint search, which has no --${other} report`, "Use --html or --json.");
  const result = search as Breakpoint;
  const outputs = wantedOutputs([
    { flag: "--html", file: options.html, render: () => breakpointPage(result) },
    { flag: "--json", file: options.json, render: () => printableLines(`${JSON.stringify(search, null, 2)}\n`) },
  ]);
  await writeFiles(outputs, () => textStream(options, io).write(breakpointText(result)), io);
}
