// Evaluates Artillery's `capture` and `match` on a response or a message.

import { createRequire } from "node:module";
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

/**
 * Applies a step's `capture` and `match` to `body`, which may be text or parsed JSON. On success, sets all captured
 * variables and returns null. On failure, sets no variable and returns the error message.
 */
export function applyCaptures(options: Loose, body: unknown, headers: Loose, { context }: User): string | null {
  const found: [string, unknown][] = [];
  let document: { value: unknown } | null | undefined;
  for (const spec of [...listOf(options["capture"]), ...listOf(options["match"])] as Loose[]) {
    if (spec["json"] && document === undefined) document = parsed(body);
    const isUnreadable = Boolean(spec["json"]) && document === null;
    const value = isUnreadable ? undefined : extracted(spec, document?.value, body, headers, context);
    if (spec["value"] !== undefined) {
      if (spec["strict"] !== false && (isUnreadable || value !== fill(spec["value"], context)))
        return `${spec["json"] ?? spec["regexp"] ?? spec["header"] ?? spec["selector"] ?? spec["xpath"]} does not match`;
    } else if (spec["as"]) {
      const isStrict = spec["strict"] ?? context["_defaultStrictCapture"];
      if (isStrict !== false && (value === undefined || value === "")) return `${spec["as"]} was not found`;
      found.push([String(spec["as"]), value]);
    }
  }
  for (const [name, value] of found) setMember(context.vars, name, value);
  return null;
}

export function parsed(body: unknown): { value: unknown } | null {
  try {
    return { value: typeof body === "string" ? JSON.parse(body) : body };
  } catch {
    return null;
  }
}

function extracted(spec: Loose, document: unknown, body: unknown, headers: Loose, context: User["context"]): unknown {
  const { json, regexp, header, selector, group, flags, multiple } = spec;
  if (json) {
    if (typeof document !== "object" || document === null) return "";
    const all = queryOf(String(fill(json, context)))(document);
    if (multiple === false) return all.length > 1 ? all : all[0] || "";
    return all[Math.floor(Math.random() * all.length)];
  }
  const text = typeof body === "string" ? body : JSON.stringify(body);
  if (regexp) {
    const match = new RegExp(fill(regexp, context), flags).exec(text);
    return group && match?.groups ? match.groups[group] : (group && match?.[group]) || match?.[0] || "";
  }
  if (header) return headers[fill(header, context)] || "";
  if (spec["xpath"]) {
    const { compileXPath } =
      require("../../../engine/session/xml.ts") as typeof import("../../../engine/session/xml.ts");
    return compileXPath(String(fill(spec["xpath"], context)), false)({ text, xml: null, problem: null });
  }
  if (!selector) return "";
  const { compileSelector } =
    require("../../../engine/session/html.ts") as typeof import("../../../engine/session/html.ts");
  const source = { selector: fill(selector, context), attribute: spec["attr"] };
  const page = { text, document: null };
  const { index = 0 } = spec;
  // The first match may not need the whole page. If it lacks the attribute, a later match counts as the first.
  const first = index === 0 ? compileSelector(source, false)(page) : undefined;
  if (first !== undefined) return first;
  const all = compileSelector(source, true)(page) as unknown[];
  return all.at(index === "random" ? Math.floor(Math.random() * all.length) : index === "last" ? -1 : Number(index));
}

/** Compiles a JSON path. Beyond RFC 9535, Artillery accepts JavaScript's operators, `.[0]`, `.0` and `.length`. */
function compileQuery(written: string): (document: unknown) => unknown[] {
  const path = (written.startsWith("$") ? written : `$.${written}`)
    .replace(/^\$(?=\w)/, "$.")
    .replace(/(?<!\.)\.(?=\[|$)/g, "")
    .replace(/([=!])==/g, "$1=")
    .replace(/\[\(@\.length\s*-\s*(\d+)\)\]/g, "[-$1]");
  const keys = parseJsonPath(path.replace(/\.(\d+)(?=[.[]|$)/g, "[$1]"));
  if (keys !== null) {
    return (document) => {
      const value = keys.reduce<Loose | undefined>((parent, key) => parent?.[key], document as Loose);
      return value === undefined ? [] : [value];
    };
  }
  const query = compileJsonPath(path);
  return (document) => (query.ok ? query.value.query(document as never).values() : []);
}
