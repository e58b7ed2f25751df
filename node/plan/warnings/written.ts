// Warns about values that are valid but were probably written by mistake: durations without a unit, tags that
// never repeat, and environment variables that were not substituted.

import { METHODS } from "../protocols/http.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";

/** The places of a plan that hold a duration and accept a bare number. `*` stands for any key or index. */
export const DURATION_PATHS: readonly string[] = [
  "start.delay",
  "scenarios.*.startTime",
  "scenarios.*.gracefulStop",
  "scenarios.*.gracefulRampDown",
  "scenarios.*.timeUnit",
  "scenarios.*.duration",
  "scenarios.*.maxDuration",
  "scenarios.*.stages.*.duration",
  "scenarios.*.http.idleTimeout",
  "scenarios.*.flow.*.timeout",
  "scenarios.*.flow.*.expect.maxDuration",
  "thresholds.*.*.delayAbortEval",
];

export function* bareDurations(document: unknown): Generator<Problem> {
  for (const pattern of DURATION_PATHS) {
    for (const [path, value] of valuesAt(document, pattern.split("."), [])) {
      if (typeof value !== "number" || value === 0) continue;
      yield { path, message: `has no unit, so it means ${value} ms; write ${value}s for seconds, or ${value}ms` };
    }
  }
}

/** Matches the built-in variables that have a new value in every iteration. */
const UNIQUE = /\{\{\s*(uuid|randomInt|iterationInTest)\s*\}\}/;

export function* uniqueTags(document: unknown): Generator<Problem> {
  for (const pattern of ["scenarios.*.tags.*", "scenarios.*.flow.*.tags.*"]) {
    for (const [path, value] of valuesAt(document, pattern.split("."), [])) {
      const variable = UNIQUE.exec(String(value))?.[1];
      if (variable === undefined) continue;
      yield {
        path,
        message: `uses {{ ${variable} }}, which never repeats, so most of its values will be summed as __other__`,
      };
    }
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
/** Matches `$NAME`. Bodies are not searched for it, because GraphQL and query languages have such words of their own. */
const BARE = /(?<![\w$])\$[A-Z][A-Z0-9_]{2,99}(?![\w$])/;
const BARE_UNDER: readonly unknown[] = ["headers", "metadata", "mqtt"];

export function leftoverVariables(document: unknown): Problem[] {
  const warnings: Problem[] = [];
  // The path is a stack that is copied only for a warning, because a plan can hold a million values.
  const path: (string | number)[] = [];
  const search = (text: string, atKey: boolean): void => {
    if (!text.includes("$")) return;
    const isBareMeant = BARE_UNDER.includes(path.at(-2)) || (path.length === 5 && METHODS.includes(path[4] as "get"));
    const name = BRACED.exec(text)?.[1];
    const found = name === undefined ? (isBareMeant ? BARE.exec(text)?.[0] : undefined) : `\${${name}}`;
    if (found === undefined) return;
    const message = `has ${found}, which is used as written, because plans do not read environment variables; substitute it first, for example with envsubst`;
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
