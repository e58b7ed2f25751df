// Loads the summary that a user names on the command line, either by run id or by file.

import { existsSync } from "node:fs";
import { fetchSummary, MAX_RESPONSE_BYTES } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { readBounded } from "../../loader/files/bounded-file.ts";
import { HOW_TO_WRITE, readSearch, readSummary } from "../../summary/read.ts";
import { type Search, SEARCH_SCHEMA } from "../../summary/search-schema.ts";

/**
 * Loads a summary. `name` is `-` for stdin, a file, or the id of a run to fetch from the agents.
 * @throws LoadswarmError SUMMARY_INVALID, RUN_UNKNOWN, UNREACHABLE
 */
export async function summaryOf(name: string, connect: () => FailoverClient): Promise<Summary> {
  if (isFile(name)) return readSummary(textOf(name), name);
  return fetchSummary(connect(), name);
}

/** Works like `summaryOf`, but a file may also have the result of a breakpoint search. */
export async function resultOf(name: string, connect: () => FailoverClient): Promise<Summary | Search> {
  if (!isFile(name)) return summaryOf(name, connect);
  const text = textOf(name);
  return readSearch(text, name) ?? readSummary(text, name);
}

export const isSearch = (result: Summary | Search): result is Search => result.schema === SEARCH_SCHEMA;

/** Treats any name that looks like a path as a file, so a typo gets a file error. Run ids never look like paths. */
export function isFile(name: string): boolean {
  return name === "-" || name.includes("/") || name.endsWith(".json") || existsSync(name);
}

/** Reads the file that should hold a summary. @throws LoadswarmError SUMMARY_INVALID */
export function textOf(file: string): string {
  const hint = `Give the id of a run, or a summary. ${HOW_TO_WRITE}`;
  let text: string | null;
  try {
    text = readBounded(file, MAX_RESPONSE_BYTES);
  } catch (error) {
    throw new LoadswarmError("SUMMARY_INVALID", `cannot read ${file}: ${fileReason(error, "read")}`, hint, error);
  }
  if (text === null) throw new LoadswarmError("SUMMARY_INVALID", `${file} is too large to be a summary`, hint);
  return text;
}
