// The resume file of a soak holds one JSON line per finished run, so that an interrupted soak can continue later.

import { appendFileSync, readFileSync, truncateSync } from "node:fs";
import { LoadswarmError } from "../node/common/errors.ts";
import { fileReason } from "../node/common/file-errors.ts";
import type { Finding } from "./checks/invariants.ts";
import { COLUMNS, type Result } from "./soak-table.ts";

/**
 * Every line starts with this text, which distinguishes an interrupted write from the contents of an unrelated file.
 */
const LINE_START = '{"scenario":';
/** JSON has no notation for these numbers, so they are stored as strings. */
const NON_FINITE: readonly unknown[] = ["Infinity", "-Infinity", "NaN"];

/** Returns the results in a file. An incomplete last line is ignored; any other damaged line is an error. */
export function readResults(file: string): Result[] {
  return parse(file, withoutTornLine(readText(file)));
}

/**
 * Prepares a file for appending and returns its results. Creates a missing file and removes an incomplete last line.
 */
export function resumeFrom(file: string): Result[] {
  writing(file, () => appendFileSync(file, ""));
  const text = readText(file);
  const intact = withoutTornLine(text);
  const results = parse(file, intact);
  if (intact !== text) writing(file, () => truncateSync(file, Buffer.byteLength(intact)));
  else if (text !== "" && !text.endsWith("\n")) writing(file, () => appendFileSync(file, "\n"));
  return results;
}

/** Appends a result in a single write, so an interruption loses at most this line. */
export function appendResult(file: string, { scenario, agents, seed, held, findings, error }: Result): void {
  const line = JSON.stringify({ scenario, agents, seed, held, findings, error }, (_key, value: unknown) =>
    typeof value === "number" && !Number.isFinite(value) ? String(value) : value,
  );
  writing(file, () => appendFileSync(file, `${line}\n`));
}

function withoutTornLine(text: string): string {
  const start = text.lastIndexOf("\n") + 1;
  const last = text.slice(start);
  const isTorn = (last.startsWith(LINE_START) || LINE_START.startsWith(last)) && parseLine(last) === null;
  return isTorn ? text.slice(0, start) : text;
}

function parse(file: string, text: string): Result[] {
  return text.split("\n").flatMap((line, index) => {
    if (line.trim() === "") return [];
    const result = parseLine(line);
    if (result !== null) return [result];
    const hint = "Delete that line to repeat its run, or name another file.";
    throw new LoadswarmError("USAGE", `Line ${index + 1} of ${file} is not a valid soak result.`, hint);
  });
}

function parseLine(line: string): Result | null {
  try {
    const result = JSON.parse(line, (key, value: unknown) =>
      (key === "worst" || key === "bound") && NON_FINITE.includes(value) ? Number(value) : value,
    ) as Result;
    const { scenario, agents, seed, held, findings, error } = result;
    const hasJob = typeof scenario === "string" && Number.isInteger(agents) && Number.isInteger(seed);
    const hasOutcome =
      typeof held === "boolean" && findings.every(isFinding) && (error === null || typeof error === "string");
    return hasJob && hasOutcome ? result : null;
  } catch {
    return null;
  }
}

function isFinding({ promise, held, worst, unit }: Finding): boolean {
  return (
    COLUMNS.includes(promise) &&
    typeof held === "boolean" &&
    (worst === null || typeof worst === "number") &&
    typeof unit === "string"
  );
}

function readText(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (cause) {
    throw new LoadswarmError(
      "USAGE",
      `Cannot read ${file}: ${fileReason(cause, "read")}`,
      "Name a file that --resume has written.",
      cause,
    );
  }
}

function writing(file: string, write: () => void): void {
  try {
    write();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const hint = "The resume file must be writable, in a folder that exists, on a disk with free space.";
    throw new LoadswarmError("USAGE", `Cannot write ${file}: ${reason}`, hint, cause);
  }
}
