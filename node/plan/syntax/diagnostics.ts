// Gives the errors in a plan their positions, sorts them, and formats them like compiler diagnostics.

import type { PlanDiagnostic } from "../../common/diagnostic.ts";
import { printable } from "../../common/printable.ts";
import { LIMITS } from "../defaults.ts";
import { truncated } from "./read-result.ts";
import { isCredentialName, MASK, maskSelector, maskText } from "./secrets.ts";

export type Path = readonly (string | number)[];

/** An error whose line and column are not known yet. `atKey` is true if the key is wrong rather than its value. */
export interface Problem extends Pick<PlanDiagnostic, "message" | "topic"> {
  readonly path: Path;
  readonly atKey?: boolean;
  /** The invalid value as `message` quotes it, so that it can be masked if the key names a credential. */
  readonly quoted?: string;
}

export interface Position {
  readonly line: number;
  readonly column: number;
}

/** Formats a path as `scenarios.browse.stages[1].target`. Keys that are not plain words are written as `["key"]`. */
export function pathText(path: Path): string {
  let text = "";
  for (const key of path) {
    if (typeof key === "number") text += `[${key}]`;
    else if (/^[A-Za-z0-9_-]{1,200}$/.test(key)) text += text === "" ? key : `.${key}`;
    else text += `[${JSON.stringify(truncated(key, 200))}]`;
  }
  return text;
}

/**
 * Returns the diagnostics in source order, with credentials masked, because they end up in logs. Problems beyond the
 * limit are only counted, in one final diagnostic.
 */
export function toDiagnostics<P extends Problem>(
  problems: readonly P[],
  locate: (problem: P) => Position,
  kind: "errors" | "warnings" = "errors",
): PlanDiagnostic[] {
  const listed = problems.length > LIMITS.diagnostics + 1 ? problems.slice(0, LIMITS.diagnostics) : problems;
  const diagnostics = listed.map((problem): PlanDiagnostic => {
    const { line, column } = locate(problem);
    const { topic } = problem;
    const path = problem.path.map((key) => (typeof key === "string" ? maskSelector(key) : key));
    return { path: pathText(path), line, column, message: maskedMessageOf(problem), ...(topic && { topic }) };
  });
  diagnostics.sort((a, b) => a.line - b.line || a.column - b.column);
  const rest = problems.length - diagnostics.length;
  const last = diagnostics.at(-1);
  if (rest > 0 && last !== undefined)
    diagnostics.push({
      path: "",
      line: last.line,
      column: last.column,
      message: `and ${rest} more ${kind}, not listed`,
      omitted: rest,
    });
  return diagnostics;
}

/** These keys need a map. A string given instead is usually the credential itself, as in `basic: "user:password"`. */
const MAPS_OF_CREDENTIALS = ["basic", "digest", "sign", "aws"];

function maskedMessageOf({ path, message, quoted }: Problem): string {
  const key = String(path.at(-1) ?? "");
  const isCredential = isCredentialName(key) || MAPS_OF_CREDENTIALS.includes(key);
  const at = isCredential && quoted !== undefined ? message.lastIndexOf(quoted) : -1;
  return maskText(at < 0 ? message : message.slice(0, at) + MASK + message.slice(at + quoted!.length));
}

/** Formats each diagnostic as one line: `file:line:column path: message`. */
export function formatDiagnostics(file: string, diagnostics: readonly PlanDiagnostic[]): string {
  return diagnostics
    .map(({ path, line, column, message }) => `${file}:${line}:${column} ${path === "" ? "" : `${path}: `}${message}`)
    .map(printable)
    .join("\n");
}
