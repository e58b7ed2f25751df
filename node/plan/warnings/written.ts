// Warns about values that are valid but were probably written by mistake: tags that never repeat, bodies in the syntax of
// other tools, and environment variables that were not substituted.

import { METHODS } from "../protocols/http.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import type { Values } from "../syntax/is-map.ts";
import { NESTED_FLOWS, PHASES, SCENARIO_FLOWS, writtenSteps } from "../syntax/step-tree.ts";

/** Finds the values at these paths of a plan, and of each of its steps. `*` stands for any key or index. */
export function* matching(
  document: Values,
  ofPlan: readonly string[],
  ofStep: readonly string[],
): Generator<[Path, unknown]> {
  for (const pattern of ofPlan) yield* valuesAt(document, pattern.split("."), []);
  for (const [path, step] of writtenSteps(document))
    for (const pattern of ofStep) yield* valuesAt(step, pattern.split("."), path);
}

/** Matches the built-in variables and functions that give a new value in every iteration. */
const UNIQUE = /\{\{\s*(uuid|randomInt|iterationInTest|(?:uuid|random|timestamp)\(\))\s*\}\}/;

export function* uniqueTags(document: Values): Generator<Problem> {
  for (const [path, value] of matching(document, ["scenarios.*.tags.*"], ["tags.*"])) {
    const variable = UNIQUE.exec(String(value))?.[1];
    if (variable === undefined) continue;
    yield {
      path,
      message: `uses {{ ${variable} }}, which never repeats, so most of its values will be summed as __other__`,
    };
  }
}

/** Warns about bodies written in another tool's syntax, such as curl's `@file`, which a plan sends literally. */
export function* mistakenBodies(document: Values): Generator<Problem> {
  for (const [path, value] of matching(document, [], ["json"])) {
    if (typeof value !== "string" || !/^\s*(?:\{\s*"|\[\s*\{)/.test(value)) continue;
    const message =
      "is text, so it is sent as one JSON string; leave out the quotes around it, or use body with a content-type header";
    yield { path, message };
  }
  for (const [path, value] of matching(document, [], ["body", "multipart.*"])) {
    const file = typeof value === "string" ? /^@([\w./\\-]{1,200}\.\w{1,5})$/.exec(value)?.[1] : undefined;
    if (file !== undefined) yield { path, message: `is sent as this text; to send the file, write { file: ${file} }` };
  }
}

function* valuesAt(value: unknown, [key, ...rest]: readonly string[], path: Path): Generator<[Path, unknown]> {
  if (key === undefined) return yield [path, value];
  for (const [name, child] of childrenOf(value)) {
    if (key === "*" || key === name) yield* valuesAt(child, rest, [...path, name]);
  }
}

function childrenOf(value: unknown): Iterable<[string | number, unknown]> {
  if (Array.isArray(value)) return value.entries();
  return typeof value === "object" && value !== null ? Object.entries(value) : [];
}

/** Matches `${NAME}`, the shell's `${NAME:-default}` and k6's `${__ENV.NAME}`. */
const BRACED = /\$\{([A-Za-z_][\w.]{0,99})(?::?[-=?+][^{}]{0,200})?\}/;
/** Matches `$NAME`. Bodies are not searched, because GraphQL and other query languages use that syntax themselves. */
const BARE = /(?<![\w$])\$[A-Z][A-Z0-9_]{2,99}(?![\w$])/;
const BARE_UNDER: readonly unknown[] = ["headers", "metadata", "mqtt", "auth", "basic"];
const STEP_LISTS: readonly unknown[] = [...PHASES, ...SCENARIO_FLOWS, ...NESTED_FLOWS];

export function leftoverVariables({ env: _values, ...document }: Values): Problem[] {
  const warnings: Problem[] = [];
  // `path` is changed in place and copied only for a warning, because a plan can hold a million values.
  const path: (string | number)[] = [];
  const search = (text: string, atKey: boolean): void => {
    if (!text.includes("$")) return;
    const isBareMeant =
      BARE_UNDER.includes(path.at(-2)) ||
      (typeof path.at(-2) === "number" && STEP_LISTS.includes(path.at(-3)) && METHODS.includes(path.at(-1) as "get"));
    const name = BRACED.exec(text)?.[1];
    const found = name === undefined ? (isBareMeant ? BARE.exec(text)?.[0] : undefined) : `\${${name}}`;
    if (found === undefined) return;
    const variable = /(\w+)\}?$/.exec(found)?.[1] ?? "NAME";
    const message = `has ${found}, which is used as written; write {{ env.${variable} }} for an environment variable, or substitute it first with envsubst`;
    warnings.push({ path: [...path], atKey, message });
  };
  const visit = (value: unknown): void => {
    if (typeof value === "string") return search(value, false);
    for (const [key, child] of childrenOf(value)) {
      path.push(key);
      if (typeof key === "string") search(key, true);
      visit(child);
      path.pop();
    }
  };
  visit(document);
  return warnings;
}
