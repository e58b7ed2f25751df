// Defines the loader's errors and warnings as data, which the command line, the API and the library each format.

import { type ErrorCode, LoadswarmError } from "./errors.ts";

/** `line` and `column` start at 1. */
export interface Place {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

export interface Diagnostic extends Partial<Place> {
  /** `severity` may be absent in a list that has only errors or only warnings. */
  readonly severity?: "error" | "warning";
  readonly message: string;
  /** Only errors have a code. The code determines the command's exit code. */
  readonly code?: ErrorCode;
  /** Labels a diagnostic that some callers filter out, or give advice on. */
  readonly topic?: "base-path-skipped" | "target-url-ignored" | "script-refused" | "secret-missing";
  /** The key of a plan or of an Artillery file, such as `scenarios.browse.rate`. It is empty for the whole file. */
  readonly path?: string;
  readonly hint?: string;
  /** Only the last entry of a truncated list has this field. It counts the diagnostics that are not listed. */
  readonly omitted?: number;
}

/** A diagnostic about a plan file, which always has a key path, a line and a column. */
export type PlanDiagnostic = Diagnostic & Required<Pick<Diagnostic, "path" | "line" | "column">>;

/** The most diagnostics to list. More would scroll the first error, which often causes the rest, off the terminal. */
export const MAX_DIAGNOSTICS = 20;

/** An error at a line of a user's file. Its message begins with the place, and `reason` is the rest. */
export class PlacedError extends LoadswarmError {
  readonly place: Place;
  readonly reason: string;

  constructor(code: ErrorCode, place: Place, reason: string, hint: string, cause?: unknown) {
    super(code, `${place.file}:${place.line}:${place.column}: ${reason}`, hint, cause);
    this.place = place;
    this.reason = reason;
  }
}

/** Returns the number of errors or warnings in a list, including those that were cut off. */
export function countOf(diagnostics: readonly Pick<Diagnostic, "omitted">[]): number {
  return diagnostics.reduce((sum, { omitted = 1 }) => sum + omitted, 0);
}

/** Returns at most `max` diagnostics. If there are more, the last entry says how many were left out. */
export function limited<D extends Pick<Diagnostic, "message" | "omitted" | "path">>(
  diagnostics: readonly D[],
  kind: "errors" | "warnings",
  max = MAX_DIAGNOSTICS,
): readonly D[] {
  if (diagnostics.length <= max) return diagnostics;
  const next = diagnostics[max - 1]!;
  const omitted = countOf(diagnostics.slice(max - 1));
  const last = { ...next, message: `and ${omitted} more ${kind}, not listed`, omitted };
  return [...diagnostics.slice(0, max - 1), next.path === undefined ? last : { ...last, path: "" }];
}
