// Converts the `capture` and `match` of an Artillery step.

import { compileJsonPath } from "../../../plan/syntax/json-path.ts";
import { type Values, listOf, mapOf, numberOf, quoted } from "../plan/values.ts";
import type { Place } from "./notes.ts";
import type { Scope } from "./scope.ts";
import { expressionOf, hasTemplate } from "./templates.ts";

const KEYS = ["json", "header", "regexp", "selector", "as", "value", "strict", "group", "flags", "attr", "index"];

export interface CaptureContext {
  readonly scope: Scope;
  /** This is false if the file has `strictCapture: false`. */
  readonly isStrict: boolean;
  /** True if a condition or a probability may skip the step. */
  readonly isSkippable: boolean;
}

export interface Captured {
  readonly capture: Values;
  /** These steps follow the request, and end the iteration if a `match` fails or a strict capture is empty. */
  readonly after: readonly Values[];
}

/** Returns the names of all variables captured in `part`, which is an Artillery step or a list of steps. */
export function capturedNames(part: unknown): string[] {
  if (Array.isArray(part)) return part.flatMap(capturedNames);
  return Object.entries(mapOf(part)).flatMap(([key, value]) => {
    if (key === "loop" || key === "parallel") return capturedNames(value);
    const specs = [...listOf(mapOf(value)["capture"]), ...listOf(mapOf(value)["match"])].map(mapOf);
    return specs.flatMap((spec) => (typeof spec["as"] === "string" && spec["value"] === undefined ? spec["as"] : []));
  });
}

/**
 * Converts a step's `capture` and `match`. A failed `match` ends the virtual user but does not fail the run, so it
 * becomes a `fail` step. Checks are used only for the expect plugin, whose failures do fail the run.
 */
export function capturesOf(options: Values, context: CaptureContext, at: Place): Captured {
  const { scope, isSkippable } = context;
  const specs = ["capture", "match"].flatMap((key) =>
    listOf(options[key]).map((spec, i) => [mapOf(spec), at.below(key).itemOf(options[key], i)] as const),
  );
  const capture: Values = {};
  const after: Values[] = [];
  const strict: string[] = [];
  // Convert `match` before `capture`, because an expected value must not see the variables that this step captures.
  for (const [spec, place] of specs.filter(([{ value }]) => value !== undefined)) {
    const source = sourceOf(spec, place);
    if (spec["strict"] === false)
      place.note(
        "was left out, because Artillery ignores a match with strict: false; remove that setting to have it checked",
      );
    else if (typeof spec["value"] === "object" && spec["value"] !== null)
      place.refuse("compares with a list or a map, which never matches under Artillery; compare its members");
    else if (source !== null) {
      const name = scope.fresh("matched");
      const { value } = spec;
      const expected = hasTemplate(value)
        ? `(${expressionOf(value, scope, place)} | json)`
        : quoted(JSON.stringify(value));
      const what = String(spec["json"] ?? spec["header"] ?? spec["regexp"] ?? spec["selector"] ?? spec["xpath"]);
      capture[name] = { ...source, ...(value === null ? { strict: false } : { default: "" }) };
      const fail = `${what} does not match ${String(value)}`.replace(/[{}]/g, "").slice(0, 150);
      after.push(place.gives({ if: `(${name} | json) != ${expected}`, flow: [{ fail }] }));
    }
  }
  for (const [spec, place] of specs.filter(([{ value }]) => value === undefined)) {
    const source = sourceOf(spec, place);
    if (typeof spec["as"] !== "string")
      place.note("was left out, because it has neither as nor value; add one of these keys");
    else if (source !== null) {
      const isSoft = !(spec["strict"] ?? context.isStrict);
      // In Artillery, a header or regexp capture that finds nothing gives "". Other kinds of capture give undefined.
      const isEmpty = isSoft && ("header" in source || "regex" in source);
      const name = scope.capture(spec["as"], { isSoft: isSoft && !isEmpty, isSkippable });
      capture[name] = place.gives({ ...source, ...(isEmpty ? { default: "" } : isSoft ? { strict: false } : {}) });
      if (!isSoft) strict.push(name);
    }
  }
  // In Artillery a strict capture fails if its value is "". A plan accepts "", so add a step that fails in that case.
  const names = strict.join(", ");
  if (names !== "") after.push(at.gives({ if: `'' in [${names}]`, flow: [{ fail: "a captured value is empty" }] }));
  return { capture, after };
}

function sourceOf(spec: Values, at: Place): Values | null {
  const { json, header, regexp, selector, xpath, group, flags, attr, index } = spec;
  at.noteOthers(spec, [...KEYS, "multiple", "xpath"]);
  const written = json ?? regexp ?? header ?? selector ?? xpath;
  if (typeof written !== "string") at.refuse("needs json, xpath, regexp, header or selector");
  else if (hasTemplate(written))
    at.refuseForPlan("has a template in what it searches for, which a plan does not allow");
  else if (json !== undefined) return jsonSourceOf(written, spec["multiple"] === false);
  else if (regexp !== undefined) {
    const kept = String(flags ?? "").replace(/[^imsu]/g, "");
    return { regex: written, group: numberOf(group) ?? group ?? 0, ...(kept === "" ? {} : { flags: kept }) };
  } else if (header !== undefined) return { header: headerNameOf(written, at) };
  else if (selector === undefined) return { xpath: written };
  else {
    const pick = numberOf(index) ?? index;
    return {
      css: written,
      ...(attr === undefined ? {} : { attribute: attr }),
      ...(pick === undefined ? {} : { pick }),
    };
  }
  return null;
}

export function headerNameOf(name: string, at: Place): string {
  if (name !== name.toLowerCase())
    at.note(
      "the plan finds this header, but Artillery does not, because its name has capitals; write it in lower case to make both agree",
    );
  return name.toLowerCase();
}

/** If the path has several matches, Artillery picks one at random, unless `takesAll` is set. */
function jsonSourceOf(written: string, takesAll: boolean): Values {
  const json = standardPath(written);
  const query = compileJsonPath(json);
  return { json, ...(query.ok && !query.value.singularQuery() && !takesAll ? { pick: "random" } : {}) };
}

/** Rewrites non-standard JSONPath that Artillery accepts, such as `$.items.0.user-id` and `===`, to RFC 9535. */
function standardPath(path: string): string {
  const rooted = path.startsWith("$") ? path : `$${/^[.[]/.test(path) ? "" : "."}${path}`;
  const segment = /(\.{0,2})(?:(\[(?:[^\]'"]|'[^']*'|"[^"]*")*\])|([^.[]+))/g;
  const rest = rooted.slice(1).replace(segment, (whole, dots: string, brackets: string | undefined, name: string) => {
    const descent = dots === ".." ? dots : "";
    if (brackets !== undefined)
      return descent + brackets.replace(/([=!])==/g, "$1=").replace(/^\[\(@\.length\s*-\s*(\d+)\)\]$/, "[-$1]");
    if (/^(?:\*|[A-Za-z_]\w*)$/.test(name)) return whole;
    return `${descent}[${/^\d+$/.test(name) ? name : JSON.stringify(name)}]`;
  });
  return `$${rest}`;
}
