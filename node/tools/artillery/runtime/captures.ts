// Evaluates Artillery's `capture` and `match` on a response or a message.

import { createRequire } from "node:module";
import { scanned } from "../../../bodies/json-scanner.ts";
import { utf8Of } from "../../../bodies/known-bodies.ts";
import { isParseUnchanged, LazyDocument, propertiesOf, Reading } from "../../../bodies/lazy-document.ts";
import { memoized } from "../../../engine/javascript/memoized.ts";
import { compileJsonPath, parseJsonPath } from "../../../plan/syntax/json-path.ts";
import { listOf } from "../plan/values.ts";
import type { Loose } from "./bundle.ts";
import { fill, setMember } from "./templates.ts";
import type { User } from "./user.ts";

const require = createRequire(import.meta.url);

/** The cache of JSON paths is cleared at this size, because variables can produce any number of paths. */
const MAX_CACHED_PATHS = 1000;

const queryOf = memoized(MAX_CACHED_PATHS, compileQuery);

/** Holds for each step the paths that it captures, or null if they need the whole document. */
const readings = new WeakMap<Loose, { readonly paths: readonly unknown[]; readonly reading: Reading | null }>();

/**
 * Applies a step's `capture` and `match` to `body`, which may be bytes, text or parsed JSON. On success, sets all captured
 * variables and returns null. On failure, sets no variable and returns the error message.
 */
export function applyCaptures(options: Loose, body: unknown, headers: Loose, { context, scope }: User): string | null {
  const found: [string, unknown][] = [];
  const specs = [...listOf(options["capture"]), ...listOf(options["match"])] as Loose[];
  let document: { value: unknown } | null | undefined;
  let text: string | undefined;
  const textOf = (): string =>
    (text ??= Buffer.isBuffer(body) ? utf8Of(body) : typeof body === "string" ? body : JSON.stringify(body));
  for (const spec of specs) {
    if (spec["json"] && document === undefined)
      document = Buffer.isBuffer(body) ? (outlineOf(body, options, specs) ?? parsed(textOf())) : parsed(body);
    const isUnreadable = Boolean(spec["json"]) && document === null;
    const value = isUnreadable ? undefined : extracted(spec, document?.value, textOf, headers, context);
    if (spec["value"] !== undefined) {
      if (spec["strict"] !== false && (isUnreadable || value !== fill(spec["value"], context)))
        return `${spec["json"] ?? spec["regexp"] ?? spec["header"] ?? spec["selector"] ?? spec["xpath"]} does not match`;
    } else if (spec["as"]) {
      const isStrict = spec["strict"] ?? context["_defaultStrictCapture"];
      if (isStrict !== false && (value === undefined || value === "")) return `${spec["as"]} was not found`;
      found.push([String(spec["as"]), value]);
    }
  }
  for (const [name, value] of found) {
    setMember(context.vars, name, value);
    if (typeof value === "string") scope.context.arena.series.credentials.captured.add(name, value);
  }
  return null;
}

export function parsed(body: unknown): { value: unknown } | null {
  try {
    return { value: typeof body === "string" ? JSON.parse(body) : body };
  } catch {
    return null;
  }
}

/** Returns as much of the document as the step's paths read, or null if it must be parsed. */
function outlineOf(body: Buffer, step: Loose, specs: readonly Loose[]): { value: unknown } | null {
  const paths: unknown[] = specs.map((spec) => spec["json"]).filter(Boolean);
  let known = readings.get(step);
  // A hook can change the paths.
  if (known?.paths.length !== paths.length || known.paths.some((path, i) => path !== paths[i]))
    readings.set(step, (known = { paths, reading: readingOf(paths) }));
  const { reading } = known;
  if (reading === null || !isParseUnchanged() || !reading.shouldScan(body)) return null;
  const found = scanned(body, reading.properties);
  if (found === null) reading.noteWaste();
  const outline = found && new LazyDocument(body, found).outline(reading, body, found, false);
  return outline && { value: outline[0] };
}

function readingOf(paths: readonly unknown[]): Reading | null {
  const all = paths.map((path) => (typeof path === "string" && !path.includes("{{") ? keysOf(standardOf(path)) : null));
  if (all.some((keys) => keys === null || keys.length === 0)) return null;
  return new Reading(propertiesOf(all.map((keys) => keys!.map(String))));
}

function extracted(
  spec: Loose,
  document: unknown,
  textOf: () => string,
  headers: Loose,
  context: User["context"],
): unknown {
  const { json, regexp, header, selector, group, flags, multiple } = spec;
  if (json) {
    if (typeof document !== "object" || document === null) return "";
    const all = queryOf(String(fill(json, context)))(document);
    if (multiple === false) return all.length > 1 ? all : all[0] || "";
    return all[Math.floor(Math.random() * all.length)];
  }
  if (regexp) {
    const match = new RegExp(fill(regexp, context), flags).exec(textOf());
    return group && match?.groups ? match.groups[group] : (group && match?.[group]) || match?.[0] || "";
  }
  if (header) return headers[fill(header, context)] || "";
  if (spec["xpath"]) {
    const { compileXPath } = require("../../../bodies/xml.ts") as typeof import("../../../bodies/xml.ts");
    return compileXPath(String(fill(spec["xpath"], context)), false)({ text: textOf(), xml: null, problem: null });
  }
  if (!selector) return "";
  const { compileSelector } = require("../../../bodies/html.ts") as typeof import("../../../bodies/html.ts");
  const source = { selector: fill(selector, context), attribute: spec["attr"] };
  const page = { text: textOf(), document: null };
  const { index = 0 } = spec;
  // The first match may not need the whole page. If it lacks the attribute, a later match counts as the first.
  const first = index === 0 ? compileSelector(source, false)(page) : undefined;
  if (first !== undefined) return first;
  const all = compileSelector(source, true)(page) as unknown[];
  return all.at(index === "random" ? Math.floor(Math.random() * all.length) : index === "last" ? -1 : Number(index));
}

/** Beyond the JSON paths of RFC 9535, Artillery accepts JavaScript's operators, `.[0]`, `.0` and `.length`. */
function standardOf(written: string): string {
  return (written.startsWith("$") ? written : `$.${written}`)
    .replace(/^\$(?=\w)/, "$.")
    .replace(/(?<!\.)\.(?=\[|$)/g, "")
    .replace(/([=!])==/g, "$1=")
    .replace(/\[\(@\.length\s*-\s*(\d+)\)\]/g, "[-$1]");
}

/** Returns null unless the path is a simple one. */
function keysOf(path: string): ReturnType<typeof parseJsonPath> {
  return parseJsonPath(path.replace(/\.(\d+)(?=[.[]|$)/g, "[$1]"));
}

function compileQuery(written: string): (document: unknown) => unknown[] {
  const path = standardOf(written);
  const keys = keysOf(path);
  if (keys !== null) {
    return (document) => {
      const value = keys.reduce<Loose | undefined>((parent, key) => parent?.[key], document as Loose);
      return value === undefined ? [] : [value];
    };
  }
  const query = compileJsonPath(path);
  return (document) => (query.ok ? query.value.query(document as never).values() : []);
}
