// Reads and validates a summary or a search that any release has written as JSON.

import * as v from "valibot";
import { LoadswarmError } from "../common/errors.ts";
import { FAILURE_REPORT, type FailureReport } from "../common/exchange-schema.ts";
import { STORED_SUMMARY } from "../common/summary-schema.ts";
import type { Baseline, StoredSummary, Summary } from "../core/summary-type.ts";
import { parseObject } from "../plan/syntax/is-map.ts";
import { limitRangeOf } from "./search-range.ts";
import { SEARCH, type Search, SEARCH_SCHEMA } from "./search-schema.ts";
import { upgraded } from "./upgrade.ts";

/** Stands in for a comparison that cannot be read, so that its run can still be read, but does not pass unnoticed. */
export const DAMAGED_BASELINE: Baseline = {
  result: "incomplete",
  runs: [],
  worse: [],
  notes: ["its stored comparison is damaged"],
};

/**
 * Parses a summary. `file` names the source of the text in error messages.
 * @throws LoadswarmError SUMMARY_INVALID, naming the first invalid field
 */
export function readSummary(text: string, file: string): Summary {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw invalid(file, "it is not JSON", error);
  }
  return checkedSummary(value, file);
}

/** Validates a summary that has already been parsed from JSON. @throws LoadswarmError SUMMARY_INVALID */
export function checkedSummary(value: unknown, file: string): Summary {
  const read = v.safeParse(STORED_SUMMARY, value, { abortEarly: true });
  // The input is returned instead of valibot's output, which drops any key named `constructor`.
  if (read.success) return upgraded(value as StoredSummary);
  const [issue] = read.issues;
  const field = issue.path?.[0]?.key;
  if (field === "baseline") return checkedSummary({ ...(value as Summary), baseline: DAMAGED_BASELINE }, file);
  if (field === "schema" && (value as Search).schema === SEARCH_SCHEMA)
    throw invalid(file, "it is the result of a breakpoint search, which only `report` and `compare` read");
  if (field === "schema") throw invalid(file, "it may be another tool's export, since schema is missing or invalid");
  throw invalid(file, `${v.getDotPath(issue) ?? "the top-level object"} is missing or invalid`);
}

/**
 * Parses what `loadswarm failures --json` has written. Returns null if the text is something else.
 * @throws LoadswarmError SUMMARY_INVALID, naming the first invalid field
 */
export function readFailureReport(text: string, file: string): FailureReport | null {
  const value = parseObject(text);
  if (value?.["schema"] !== FAILURE_REPORT.entries.schema.literal) return null;
  const read = v.safeParse(FAILURE_REPORT, value, { abortEarly: true });
  if (read.success) return read.output;
  throw damaged(file, read.issues[0], "failures");
}

/**
 * Parses what `loadswarm breakpoint --json` has written. Returns null if the text is something else.
 * @throws LoadswarmError SUMMARY_INVALID, naming the first invalid field
 */
export function readSearch(text: string, file: string): Search | null {
  const value = parseObject(text);
  if (value?.["schema"] !== SEARCH_SCHEMA) return null;
  const read = v.safeParse(SEARCH, value, { abortEarly: true });
  if (!read.success) throw damaged(file, read.issues[0], "breakpoint");
  // Earlier releases stored a range by another rule, or none.
  const range = limitRangeOf(read.output.steps, read.output);
  const { confirmed = false, firstToFail = null } = read.output;
  return { ...(value as Search), range, confirmed, firstToFail };
}

function damaged(file: string, issue: v.BaseIssue<unknown>, command: string): LoadswarmError {
  const message = `${file} is damaged: ${v.getDotPath(issue)} is missing or invalid`;
  return new LoadswarmError("SUMMARY_INVALID", message, `Write it again with \`loadswarm ${command} --json FILE\`.`);
}

export const HOW_TO_WRITE = "Write one with `loadswarm run --json FILE` or `loadswarm report RUN --json FILE`.";

function invalid(file: string, why: string, cause?: unknown): LoadswarmError {
  return new LoadswarmError("SUMMARY_INVALID", `${file} is not a run summary: ${why}`, HOW_TO_WRITE, cause);
}
