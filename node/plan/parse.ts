// Parses the text of a plan and returns either the validated plan or all of its errors.

import * as v from "valibot";
import { LIMITS } from "./defaults.ts";
import { normalise } from "./normalise/normalise.ts";
import { PLAN } from "./schema/schema.ts";
import { canonical } from "./syntax/canonical.ts";
import { type Path, type Problem, pathText, toDiagnostics } from "./syntax/diagnostics.ts";
import { isMap } from "./syntax/schema-kit.ts";
import { type Source, readCanonical, readYaml } from "./syntax/source.ts";
import { didYouMean } from "./syntax/suggest.ts";
import type { Diagnostic, Plan } from "./types.ts";

export interface ParseOptions {
  /** The name of the plan's file. Diagnostics do not contain it, because `formatDiagnostics` adds it as a prefix. */
  readonly file?: string;
  /** The target to use if the plan names none. The target becomes part of the canonical document. */
  readonly defaultTarget?: string;
  /** The target to use instead of the plan's own. */
  readonly target?: string;
}

export type ParsedPlan =
  /** `document` is the canonical JSON. Every agent parses it to the same plan and the same document. */
  | { readonly ok: true; readonly plan: Plan; readonly document: string; readonly warnings: Diagnostic[] }
  | { readonly ok: false; readonly faults: Diagnostic[] };

/** Parses a plan written in YAML 1.2 or JSON. This function never throws: it returns all errors in `faults`. */
export function parsePlan(text: string, options: ParseOptions = {}): ParsedPlan {
  const bytes = Buffer.byteLength(text);
  if (bytes > LIMITS.textBytes)
    return rejected(`must have at most ${LIMITS.textBytes} bytes of UTF-8, but has ${bytes}`);
  try {
    const parsed = parseCanonical(text, options);
    return parsed?.ok === true ? parsed : parseYaml(readYaml(text), options);
  } catch (error) {
    // The YAML library is recursive, so text that consists only of opening brackets overflows the stack.
    if (error instanceof RangeError) return rejected("is nested too deeply to be read");
    return rejected(`cannot be read as YAML: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/**
 * Parses a canonical document much faster than the YAML parser would. Returns null if the text is not canonical. All
 * errors are reported at 1:1, because only the YAML parser tracks positions.
 */
export function parseCanonical(text: string, options: ParseOptions = {}): ParsedPlan | null {
  const value = readCanonical(text);
  if (value === null) return null;
  const validated = validate(value, options);
  if (validated.problems.length === 0) return accepted(validated);
  return { ok: false, faults: toDiagnostics(validated.problems, () => ({ line: 1, column: 1 })) };
}

function rejected(message: string): ParsedPlan {
  return { ok: false, faults: [{ path: "", line: 1, column: 1, message }] };
}

function parseYaml(source: Source, options: ParseOptions): ParsedPlan {
  if (source.problems.length > 0) {
    const positions = new Map<Problem, { line: number; column: number }>(source.problems.map((p) => [p, p.position]));
    return { ok: false, faults: toDiagnostics(source.problems, (problem) => positions.get(problem)!) };
  }
  const validated = validate(source.value, options);
  if (validated.problems.length === 0) return accepted(validated);
  return { ok: false, faults: toDiagnostics(validated.problems, (problem) => source.locate(problem)) };
}

interface Validated {
  readonly plan: Plan | null;
  readonly values: Record<string, unknown>;
  readonly problems: readonly Problem[];
}

function accepted({ plan, values }: Validated): ParsedPlan {
  const document = JSON.stringify(values);
  const bytes = Buffer.byteLength(document);
  if (bytes <= LIMITS.textBytes) return { ok: true, plan: plan!, document, warnings: [] };
  return rejected(`must have at most ${LIMITS.textBytes} bytes with its aliases expanded, but has ${bytes}`);
}

function validate(value: unknown, options: ParseOptions): Validated {
  if (!isMap(value)) {
    const message = "must be a map with name, target and scenarios";
    return { plan: null, values: {}, problems: [{ path: [], message }] };
  }
  const target =
    Object.hasOwn(value, "target") || options.defaultTarget === undefined ? {} : { target: options.defaultTarget };
  const values = canonical({
    ...value,
    ...target,
    ...(options.target === undefined ? {} : { target: options.target }),
  });
  const found = v.safeParse(PLAN, values).issues?.map(toProblem) ?? [];
  // The `$schema` key is only for editors, so it must not affect the canonical document or the identity of the run.
  delete values["$schema"];
  const { plan, problems } = normalise(values, validPaths(found));
  return { plan, values, problems: [...found, ...problems] };
}

function toProblem(issue: v.BaseIssue<unknown>): Problem {
  const items = issue.path ?? [];
  const path = items.map((item) => item.key as string | number);
  const last = items.at(-1);
  if (issue.type !== "never" || last === undefined)
    return { path, message: issue.message, atKey: last?.origin === "key" };
  // For an unknown key, the issue's message holds the list of allowed keys (see `struct`).
  const known = issue.message.split(" ");
  const hint = didYouMean(String(last.key), known);
  return { path, atKey: true, message: `is not a known key${hint || `; the known keys are ${known.join(", ")}`}` };
}

/** Returns a predicate that is true for every path with no problem at or below it. */
function validPaths(problems: readonly Problem[]): (path: Path) => boolean {
  const invalid = new Set<string>();
  for (const { path } of problems) {
    for (let length = 0; length <= path.length; length++) invalid.add(pathText(path.slice(0, length)));
  }
  return (path) => !invalid.has(pathText(path));
}
