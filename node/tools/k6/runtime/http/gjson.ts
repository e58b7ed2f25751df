// Evaluates the selector of `response.json()`, which has the path syntax of GJSON, on parsed JSON.

import { type Query, queryAlong } from "../../../../bodies/json-scanner.ts";
import { orElse } from "../../../../common/or-else.ts";
import { truthOf } from "../../../../common/truth.ts";
import { memoized } from "../../../../engine/javascript/memoized.ts";
import { isMap } from "../../../../plan/syntax/is-map.ts";

type Json = unknown;

interface Step {
  readonly text: string;
  /** True if the step follows a `|`. The pipe stops a preceding `#` from applying this step to each array element. */
  readonly isPiped: boolean;
  /** The member name with its escapes removed, or null if the step is not a plain name. */
  readonly name: string | null;
  /** The array index if `name` consists of digits, and otherwise null. */
  readonly index: number | null;
}

const MAX_CACHED_PATHS = 1000;
const cachedStepsOf = memoized(MAX_CACHED_PATHS, stepsOf);

/** Returns undefined if the path selects nothing. */
export function select(value: Json, path: string): Json {
  const steps = cachedStepsOf(path);
  return walk(value, steps, 0, steps.length);
}

/** Returns the scanner's query and the steps for a path that has only plain names, and otherwise null. */
export const plainPathOf = memoized(
  MAX_CACHED_PATHS,
  (path: string): { query: Query; steps: readonly Step[] } | null => {
    const steps = cachedStepsOf(path);
    return steps.every(({ name }) => name !== null) ? { query: queryAlong(steps), steps } : null;
  },
);

function stepsOf(path: string): readonly Step[] {
  let end = -1;
  return split(path, ".|").map((text) => {
    const isPiped = path[end] === "|";
    end += text.length + 1;
    const isPlain = !/^[#@[{!]/.test(text) && !/[*?]/.test(text.replace(/\\./gs, ""));
    const name = isPlain ? unescaped(text) : null;
    return { text, isPiped, name, index: /^\d+$/.test(name ?? "") ? Number(name) : null };
  });
}

/** Splits `text` at `separators`, except where they are escaped, inside brackets or inside a quoted string. */
function split(text: string, separators: string): string[] {
  const parts: string[] = [];
  let [start, depth, isQuoted] = [0, 0, false];
  for (let i = 0; i < text.length; i++) {
    const char = text[i]!;
    // Brackets and quotes are ordinary characters in a plain name.
    const isStructured = depth > 0 || separators !== ".|" || "#@[{!".includes(text[start]!);
    if (char === "\\") i++;
    else if (char === '"' && isStructured) isQuoted = !isQuoted;
    else if (isQuoted) continue;
    else if ("([{".includes(char) && isStructured) depth++;
    else if (")]}".includes(char) && depth > 0) depth--;
    else if (depth === 0 && separators.includes(char)) {
      parts.push(text.slice(start, i));
      start = i + 1;
    }
  }
  return [...parts, text.slice(start)];
}

function walk(start: Json, steps: readonly Step[], from: number, to: number): Json {
  let value = start;
  for (let i = from; i < to && value !== undefined; i++) {
    const { text, name } = steps[i]!;
    if (name !== null) value = memberOf(value, name);
    else if (!Array.isArray(value) || text[0] !== "#")
      value = special(value, text, (each) => walk(each, steps, i + 1, to));
    else {
      const query = /^#[([](.*)[)\]](#?)$/s.exec(text);
      if (query === null && text !== "#") return undefined;
      const items: Json[] = query === null ? value : value.filter(matcherOf(query[1]!));
      let end = i + 1;
      while (end < to && !steps[end]!.isPiped) end++;
      if (query?.[2] === "") value = items[0];
      else if (query === null && end === i + 1) value = items.length;
      else {
        value = items.map((item) => walk(item, steps, i + 1, end)).filter((item) => item !== undefined);
        i = end - 1;
      }
    }
  }
  return value;
}

function memberOf(value: Json, name: string): Json {
  if (Array.isArray(value)) return /^\d+$/.test(name) ? value[Number(name)] : undefined;
  return isMap(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

/** Evaluates a modifier, a literal, a list of paths or a name with wildcards. `rest` evaluates the following steps. */
function special(value: Json, text: string, rest: (value: Json) => Json): Json {
  const [, modifier = "", argument = ""] = /^@(\w+)(?::(.*))?$/s.exec(text) ?? [];
  if (Object.hasOwn(MODIFIERS, modifier)) return MODIFIERS[modifier]!(value, argument);
  if (text[0] === "!" && parsed(text.slice(1)) !== undefined) return parsed(text.slice(1));
  if (/^(?:\[.*\]|\{.*\})$/s.test(text)) return multipath(value, text);
  if (!isMap(value)) return undefined;
  const names = Object.keys(value).filter((name) => matches(name, text));
  return names.map((name) => value[name]).find((member) => names.length === 1 || rest(member) !== undefined);
}

function multipath(value: Json, text: string): Json {
  const members = split(text.slice(1, -1), ",").flatMap((member) => {
    const [, quoted, path = ""] = /^(?:("(?:[^"\\]|\\.)*"):)?(.*)$/s.exec(member.trim())!;
    const found = path === "" ? undefined : select(value, path);
    const name = quoted === undefined ? (stepsOf(path).at(-1)!.name ?? "_") : String(parsed(quoted));
    return found === undefined ? [] : [[name, found] as const];
  });
  return text[0] === "[" ? members.map(([, found]) => found) : Object.fromEntries(members);
}

const same = (value: Json): Json => value;

const MODIFIERS: Readonly<Record<string, (value: Json, argument: string) => Json>> = {
  this: same,
  valid: same,
  ugly: same,
  pretty: same,
  reverse: (value) =>
    Array.isArray(value)
      ? value.toReversed()
      : isMap(value)
        ? Object.fromEntries(Object.entries(value).reverse())
        : value,
  keys: (value) => (isMap(value) ? Object.keys(value) : [value].flat().map(() => null)),
  values: (value) => (isMap(value) ? Object.values(value) : [value].flat()),
  flatten: (value, argument) =>
    Array.isArray(value) ? value.flat(memberOf(parsed(argument), "deep") === true ? Infinity : 1) : value,
  join: (value) => (Array.isArray(value) ? Object.fromEntries(value.filter(isMap).flatMap(Object.entries)) : value),
  tostr: (value) => JSON.stringify(value),
  fromstr: (value) => (typeof value === "string" ? parsed(value) : value),
  group(value) {
    const columns = Object.entries(isMap(value) ? value : {}).filter(([, column]) => Array.isArray(column));
    const rows: [string, Json][][] = [];
    for (const [name, column] of columns) (column as Json[]).forEach((item, i) => (rows[i] ??= []).push([name, item]));
    return rows.map((row) => Object.fromEntries(row));
  },
  dig: function dig(value, path): Json[] {
    const found = select(value, path);
    const members = typeof value === "object" && value !== null ? Object.values(value) : [];
    return [...(found === undefined ? [] : [found]), ...members.flatMap((member) => dig(member, path))];
  },
};

/** Compiles a query such as `age>=40`, `name%"D*"` or `nets.#(=="fb")`. Without an operator, it tests existence. */
function matcherOf(query: string): (item: Json) => boolean {
  const left = split(query, "!=<>%")[0]!;
  const [, operator, written = ""] = /^(==?|!=|<=?|>=?|!?%)?\s*(.*?)\s*$/s.exec(query.slice(left.length))!;
  const path = left.trim();
  const operand = written[0] === '"' ? String(parsed(written) ?? written.slice(1, -1)) : written;
  return (item) => {
    const value = path === "" ? item : select(item, path);
    if (operator === undefined) return value !== undefined;
    if (written[0] === "~") return isTruthy(value, written.slice(1)) === (operator !== "!=");
    return compares(value, operator, operand);
  };
}

function isTruthy(value: Json, test: string): boolean {
  if (test === "*") return value !== undefined;
  if (test === "null") return value === undefined || value === null;
  const text = typeof value === "string" ? value : null;
  if (test === "true")
    return value === true || (typeof value === "number" && value !== 0) || truthOf(text ?? "") === true;
  return test === "false" && (text === null ? !value : truthOf(text) === false);
}

function compares(value: Json, operator: string, operand: string): boolean {
  if (operator.endsWith("%")) return typeof value === "string" && matches(value, operand) === (operator === "%");
  if (typeof value === "object" || value === undefined) return false;
  const [a, b] = typeof value === "number" ? [value, Number(operand) || 0] : [String(value), operand];
  if (a === b) return operator.includes("=") && operator !== "!=";
  return operator === "!=" || operator[0] === (a < b ? "<" : ">");
}

/** Matches a pattern with `*` and `?`. It backtracks only to the last `*`, so it never takes exponential time. */
function matches(text: string, pattern: string): boolean {
  const chars = Array.from(text);
  const tokens = pattern.match(/\\.|./gsu) ?? [];
  let [at, next, star, resumeAt] = [0, 0, -1, 0];
  while (at < chars.length) {
    const token = tokens[next];
    if (token === "*") {
      star = next++;
      resumeAt = at;
    } else if (token === "?" || (token !== undefined && unescaped(token) === chars[at])) {
      at++;
      next++;
    } else if (star >= 0) {
      at = ++resumeAt;
      next = star + 1;
    } else return false;
  }
  return tokens.slice(next).every((token) => token === "*");
}

function unescaped(text: string): string {
  return text.replace(/\\(.)/gs, "$1");
}

function parsed(text: string): Json {
  return orElse(() => JSON.parse(text), undefined);
}
