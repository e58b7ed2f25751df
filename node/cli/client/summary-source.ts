// A summary that a user names: by the id of a run, or by the file that it was written to.

import { existsSync } from "node:fs";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { readSummary } from "../../summary/read.ts";
import { readBounded } from "../plan-loading/bounded-file.ts";
import { fetchSummary, MAX_ANSWER_BYTES } from "./client.ts";
import { FailoverClient } from "./failover.ts";
import { latestRun } from "./swarm-source.ts";

/**
 * `name`: `-` for stdin, a file, or a run that the agents at `origins` are asked for; without one, the latest.
 * @throws LoadswarmError SUMMARY_INVALID, RUN_UNKNOWN, UNREACHABLE
 */
export async function summaryOf(name: string | undefined, origins: readonly string[]): Promise<Summary> {
  if (name !== undefined && isFile(name)) return readSummary(textOf(name), name);
  const client = new FailoverClient(origins);
  return fetchSummary((call) => client.call(call), name ?? (await latestRun(client)));
}

/** What looks like a file is one, so that a wrong path is called so. No id of a run looks like that. */
function isFile(name: string): boolean {
  return name === "-" || name.includes("/") || name.endsWith(".json") || existsSync(name);
}

function textOf(file: string): string {
  const hint = "Give a file that --json FILE wrote, or the id of a run.";
  let text: string | null;
  try {
    text = readBounded(file, MAX_ANSWER_BYTES);
  } catch (error) {
    throw new LoadswarmError("SUMMARY_INVALID", `cannot read ${file}: ${fileReason(error, "read")}`, hint, error);
  }
  if (text === null) throw new LoadswarmError("SUMMARY_INVALID", `${file} is too long for a summary`, hint);
  return text;
}
