// Runs JMeter's own report generator on the JTL file of a run.

import { execFile } from "node:child_process";
import {
  cpSync,
  createReadStream,
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  rmSync,
  statSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, relative, resolve } from "node:path";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { withFormulas } from "../../../common/csv-formula.ts";
import { LoadswarmError, usageError } from "../../../common/errors.ts";
import type { Variables } from "../../../engine/programs/program.ts";
import { findJava, startVariables } from "../runtime/find-jmeter.ts";
import { jvmFlags } from "../runtime/java.ts";

/** Matches everything that JMeter writes into the report folder. -f deletes only these files. */
const PARTS = /^(index\.html|statistics\.json|content|sbadmin2-[\d.]+)$/;

export interface Report {
  readonly results: string;
  readonly folder: string;
  readonly log: string | undefined;
  readonly replaces: boolean;
}

/** Checks the results file and the report folder before the run, as JMeter does. @throws LoadswarmError USAGE */
export function checkReport({ results, log = results, folder, replaces }: Report): void {
  if (!replaces && (statSync(results, { throwIfNoEntry: false })?.size ?? 0) > 0)
    throw usageError(`the results file ${results} is not empty`, "Add -f to replace it.");
  if (!existsSync(folder)) return;
  if (!statSync(folder).isDirectory()) throw usageError(`-o ${folder} is no folder`, "Name another.");
  const own = [results, log].map((file) => relative(folder, file).split("/")[0]);
  const names = readdirSync(folder).filter((name) => !own.includes(name));
  const other = names.find((name) => !PARTS.test(name));
  if (other !== undefined || (names.length > 0 && !names.includes("index.html")))
    throw usageError(`${folder} holds ${other ?? names[0]}, which is no report`, "Give -o a new folder.");
  if (names.length > 0 && !replaces) throw usageError(`${folder} holds an earlier report`, "Add -f to replace it.");
}

/**
 * Returns the results file, or a copy without the apostrophes before its formulas if it has any. The report would show
 * them, and its properties that select samples by label would not match.
 */
async function withOwnLabels(results: string, scratch: string): Promise<string> {
  if (!statSync(results, { throwIfNoEntry: false })?.isFile()) return resolve(results);
  const lines = () => createInterface({ input: createReadStream(results), crlfDelay: Infinity });
  let hasAny = false;
  for await (const line of lines()) hasAny ||= line.includes("'") && withFormulas(line) !== line;
  if (!hasAny) return resolve(results);
  const copy = join(scratch, "results", basename(results));
  mkdirSync(join(scratch, "results"));
  await pipeline(async function* () {
    for await (const line of lines()) yield `${withFormulas(line)}\n`;
  }, createWriteStream(copy));
  return copy;
}

/** `args` are JMeter's flags for properties. @throws LoadswarmError OUTPUT_FAILED */
export async function makeReport(
  report: Report,
  home: string,
  args: readonly string[],
  given: Variables,
): Promise<void> {
  const env = startVariables(home, given);
  const { results, folder } = report;
  using temporary = mkdtempDisposableSync(join(tmpdir(), "loadswarm-report-"));
  const scratch = temporary.path;
  const own = ["-j", join(scratch, "jmeter.log"), `-Jjmeter.reportgenerator.temp_dir=${join(scratch, "temp")}`];
  // JMeter needs an empty folder, and the user's may hold the results file by now.
  const made = join(scratch, "report");
  const jar = ["-jar", join(home, "bin", "ApacheJMeter.jar")];
  for (const name of existsSync(folder) ? readdirSync(folder) : [])
    if (PARTS.test(name)) rmSync(join(folder, name), { recursive: true });
  const command = [...jvmFlags(env), ...jar, "-g", await withOwnLabels(results, scratch), "-o", made, ...own, ...args];
  const { stdout = "" } = await promisify(execFile)(findJava(env), command, { env }).catch((error) => error);
  if (existsSync(join(made, "index.html"))) return cpSync(made, folder, { recursive: true });
  const why = /^An error occurred: (.*)/m.exec(stdout)?.[1] ?? "it gave no reason";
  const hint = `The samples are in ${results}. To try again: jmeter -g ${results} -o ${folder}`;
  throw new LoadswarmError("OUTPUT_FAILED", `JMeter made no report: ${why}`, hint);
}
