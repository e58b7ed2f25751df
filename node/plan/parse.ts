// Parses the text of a plan and returns either the validated plan with its warnings, or all of its errors.

import * as v from "valibot";
import type { PlanDiagnostic } from "../common/diagnostic.ts";
import { LIMITS } from "./defaults.ts";
import { excessSteps } from "./document/flow.ts";
import { type Environment, environmentOf, fillSettings } from "./normalise/environment.ts";
import { type Normalised, normalise } from "./normalise/normalise.ts";
import { retarget } from "./normalise/retarget.ts";
import { chooseTarget, type TargetOptions } from "./normalise/target-options.ts";
import { canonical } from "./syntax/canonical.ts";
import { type Path, type Position, type Problem, pathText, toDiagnostics } from "./syntax/diagnostics.ts";
import { isMap } from "./syntax/is-map.ts";
import { shown } from "./syntax/read-result.ts";
import { type Source, readCanonical, readYaml } from "./syntax/source.ts";
import { didYouMean, hintForHabit } from "./syntax/suggest.ts";
import { isUsedAsText } from "./syntax/text-values.ts";
import { type PlanTool, toolOfDocument } from "./tools.ts";
import type { Plan } from "./types.ts";
import { bareDurations } from "./warnings/bare-durations.ts";
import { neverHolding } from "./warnings/never-holds.ts";
import { withoutEffect } from "./warnings/no-effect.ts";
import { leftoverVariables, mistakenBodies, uniqueTags } from "./warnings/written.ts";

export interface ParseOptions extends TargetOptions {
  /** The name of the plan's file. Diagnostics do not contain it, because `formatDiagnostics` adds it as a prefix. */
  readonly file?: string;
  /** The values for `{{ env.NAME }}`. Those that the plan uses become part of its canonical document. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** True for the plan of a run that the swarm already has. That may come from 0.10, where a bare number is milliseconds. */
  readonly isPublished?: boolean;
}

export type ParsedPlan =
  | {
      readonly ok: true;
      readonly plan: Plan;
      /** The canonical JSON. Every agent parses it to the same plan and the same document. */
      readonly document: string;
      /** Warnings about settings that are valid but probably unintended. */
      readonly warnings: PlanDiagnostic[];
      /** The base path of the target, if it has one. It is already part of the URLs in the plan and the document. */
      readonly basePath?: string;
    }
  | { readonly ok: false; readonly faults: PlanDiagnostic[] };

/** Parses a plan written in YAML 1.2 or JSON. This function never throws: it returns all errors in `faults`. */
export function parsePlan(text: string, options: ParseOptions = {}): ParsedPlan {
  const bytes = Buffer.byteLength(text);
  if (bytes > LIMITS.textBytes)
    return rejected(`must have at most ${LIMITS.textBytes} bytes of UTF-8, but has ${bytes}`);
  try {
    const parsed = parseCanonical(text, options);
    return parsed?.ok === true ? parsed : parseYaml(readYaml(text, isUsedAsText), options);
  } catch (error) {
    return rejected(`cannot be read as YAML: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/**
 * Parses a canonical document much faster than the YAML parser would. Returns null if the text is not canonical. All
 * diagnostics are reported at 1:1, because only the YAML parser tracks positions.
 */
export function parseCanonical(text: string, options: ParseOptions = {}): ParsedPlan | null {
  const value = readCanonical(text);
  if (value === null) return null;
  return parseValue(value, options, () => ({ line: 1, column: 1 }));
}

function rejected(message: string): ParsedPlan {
  return { ok: false, faults: [{ path: "", line: 1, column: 1, message }] };
}

function parseYaml({ value, problems, locate }: Source, options: ParseOptions): ParsedPlan {
  if (problems.length > 0) return { ok: false, faults: toDiagnostics(problems, ({ position }) => position) };
  return parseValue(value, options, locate);
}

function parseValue(value: unknown, options: ParseOptions, locate: (problem: Problem) => Position): ParsedPlan {
  const failed = (problems: readonly Problem[]): ParsedPlan => ({ ok: false, faults: toDiagnostics(problems, locate) });
  if (!isMap(value)) return failed([{ path: [], message: "must be a map with name, target and scenarios" }]);
  const excess = excessSteps(value);
  if (excess.length > 0) return failed(excess);
  const tool = toolOfDocument(value);
  const format = tool.format();
  const environment = environmentOf(value, options.env);
  const unset = format.isGenerated ? [] : fillSettings(value, environment, format);
  if (unset.length > 0) return failed(unset);
  // Tests with an optional target, such as Locust's, have no steps to rewrite, so --target simply replaces the target.
  if (format.target === "optional" && options.target !== undefined) delete value["target"];
  const chosen = chooseTarget(value, format.target === "none" ? {} : options);
  const written = validate(chosen.values, tool, environment);
  if (chosen.problems.length + written.problems.length > 0) return failed([...chosen.problems, ...written.problems]);
  const bare = format.isGenerated || options.isPublished ? [] : [...bareDurations(written.values, format)];
  if (bare.length > 0) return failed(bare);
  const moved = format.hasSteps ? retarget(written, chosen.replacement) : null;
  const { plan, values, problems } = moved === null ? written : validate(moved.values, tool, environment);
  if (problems.length > 0) return failed(problems);
  const document = JSON.stringify(values);
  const bytes = Buffer.byteLength(document);
  if (bytes > LIMITS.textBytes)
    return rejected(`must have at most ${LIMITS.textBytes} bytes with its aliases expanded, but has ${bytes}`);
  if (format.isGenerated) return { ok: true, plan, document, warnings: [] };
  if (!format.hasSteps)
    return { ok: true, plan, document, warnings: toDiagnostics(chosen.warnings, locate, "warnings") };
  const warnings = [
    ...chosen.warnings,
    ...(moved?.warnings ?? []),
    ...written.warnings,
    ...uniqueTags(written.values),
    ...mistakenBodies(written.values),
    ...neverHolding(written.plan),
    ...withoutEffect(written.values, written.plan),
    ...leftoverVariables(chosen.replacement === null ? written.values : { ...written.values, target: options.target }),
  ];
  const basePath = moved === null || moved.basePath === "" ? {} : { basePath: moved.basePath };
  return { ok: true, plan, document, warnings: toDiagnostics(warnings, locate, "warnings"), ...basePath };
}

function validate(
  value: Record<string, unknown>,
  tool: PlanTool,
  environment: Environment,
): Normalised & { readonly values: Record<string, unknown> } {
  const { values, found } = checked(canonical(value), tool);
  // The `$schema` key is only for editors, so it must not affect the canonical document or the identity of the run.
  delete values["$schema"];
  const normalised = normalise(values, tool, validPaths(found), environment);
  // The document keeps exactly the variables that its templates use, so that every agent parses it to the same plan.
  const { env } = normalised.plan;
  delete values["env"];
  return {
    ...normalised,
    values: env === undefined ? values : canonical({ ...values, env }),
    problems: [...found, ...normalised.problems],
  };
}

/** Checks a document against its schema. A number in quotes becomes a number where only that is valid. */
function checked(
  values: Record<string, unknown>,
  tool: PlanTool,
): { values: Record<string, unknown>; found: Problem[] } {
  const issues = v.safeParse(tool.format().schema, values).issues ?? [];
  const quoted = issues.filter(({ input, path }) => path?.at(-1)?.origin === "value" && isQuotedNumber(input));
  if (quoted.length === 0) return { values, found: issues.map(toProblem) };
  const changed = structuredClone(values);
  for (const { input, path } of quoted) {
    const keys = path!.map(({ key }) => key as string);
    const parent = keys.slice(0, -1).reduce((map, key) => map[key] as Record<string, unknown>, changed);
    parent[keys.at(-1)!] = Number(input);
  }
  const left = v.safeParse(tool.format().schema, changed).issues?.map(toProblem) ?? [];
  // A value that is wrong as a number too is reported as it was written.
  const written = new Map(quoted.map(toProblem).map((problem) => [pathText(problem.path), problem]));
  return { values: changed, found: left.map((problem) => written.get(pathText(problem.path)) ?? problem) };
}

function isQuotedNumber(input: unknown): boolean {
  return typeof input === "string" && /^-?(?:0|[1-9]\d{0,14})(?:\.\d{1,15})?$/.test(input);
}

function toProblem(issue: v.BaseIssue<unknown>): Problem {
  const items = issue.path ?? [];
  const path = items.map((item) => item.key as string | number);
  const last = items.at(-1);
  const atKey = last?.origin === "key";
  const isScalar = !atKey && ["string", "number"].includes(typeof issue.input);
  if (issue.type !== "never" || last === undefined)
    return { path, message: issue.message, atKey, ...(isScalar && { quoted: shown(issue.input) }) };
  // For an unknown key, the issue's message holds the list of allowed keys (see `struct`).
  const known = issue.message.split(" ");
  const hint = didYouMean(String(last.key), known) || hintForHabit(String(last.key), known);
  return { path, atKey: true, message: `is not a known key${hint || `; the known keys are ${known.join(", ")}`}` };
}

/** Returns a predicate that is true for every path with no problem at or below it. */
function validPaths(problems: readonly Problem[]): (path: Path) => boolean {
  if (problems.length === 0) return () => true;
  const invalid = new Set<string>();
  for (const { path } of problems) {
    for (let length = 0; length <= path.length; length++) invalid.add(pathText(path.slice(0, length)));
  }
  return (path) => !invalid.has(pathText(path));
}
