// Chooses how to escape a variable's value from its position in the request. The choice is made once per run.

import type { BodyFormat } from "../types.ts";
import { parseTemplate } from "./template.ts";

export type Escape = (value: string) => string;

/**
 * Returns the escape function for a variable, given the template text before it, in which every earlier variable is
 * replaced by SLOT. Null means that the value is inserted unchanged.
 */
export type EscapeContext = (before: string) => Escape | null;

/** Stands for an earlier variable in the `before` text of an `EscapeContext`. No template may contain this literally. */
export const SLOT = "{{}}";

/** Matches what `escapePath` must correct after encodeURIComponent: an escaped slash, and unescaped `!'()*`. */
const RESERVED_OR_SLASH = /%2F|[!'()*]/g;
const PLAIN_PATH_VALUE = /^[A-Za-z0-9\-._~/]*$/;
const PLAIN_JSON_VALUE = /^[ !#-[\]-~]*$/;

function inPathAs(encoded: string): string {
  return encoded === "%2F" ? "/" : `%${encoded.charCodeAt(0).toString(16).toUpperCase()}`;
}

/** Percent-encodes everything except `/` and the unreserved characters of RFC 3986. Lone surrogates become U+FFFD. */
export function escapePath(value: string): string {
  if (PLAIN_PATH_VALUE.test(value)) return value;
  return encodeURIComponent(value.toWellFormed()).replace(RESERVED_OR_SLASH, inPathAs);
}

/** Escapes a value for a query string or form field. A space becomes %20, and lone surrogates become U+FFFD. */
export function escapeComponent(value: string): string {
  return encodeURIComponent(value.toWellFormed());
}

/**
 * Escapes a value for use inside a JSON string. Numbers, true and false are unchanged, and lone surrogates become
 * `\udXXX`.
 */
export function escapeJson(value: string): string {
  return PLAIN_JSON_VALUE.test(value) ? value : JSON.stringify(value).slice(1, -1);
}

/** Matches the text before a variable if that variable starts the URL or is part of its origin. */
const BEFORE_ORIGIN = /^(?:(?:[A-Za-z0-9+.-]|\{\{\}\})+:\/\/[^/?]*)?$/;

/**
 * Chooses the escape for a variable in a URL. A value that can contain an origin is inserted unchanged, because it may
 * be an absolute URL. The sender must then check the resulting origin against the plan's targets.
 */
export const inUrl: EscapeContext = (before) => {
  if (BEFORE_ORIGIN.test(before)) return null;
  return before.includes("?") ? escapeComponent : escapePath;
};

/** Chooses how to escape the variables of a body. The returned function has state, so use it for one template only. */
export function inBody(format: BodyFormat, template: string): EscapeContext {
  if (format !== "json") return () => (format === "form" ? escapeComponent : null);
  // The body is scanned once, because scanning the text before each variable would take quadratic time.
  const escapes = jsonEscapes(template);
  return () => escapes.next().value ?? null;
}

/**
 * Yields the escape function for each variable in a JSON template. A variable outside a string gets null, because its
 * value is itself JSON: a number, an object or the whole document.
 */
function* jsonEscapes(template: string): Generator<Escape | null, undefined> {
  const parsed = parseTemplate(template);
  let isInString = false;
  for (const part of parsed.ok ? parsed.value : []) {
    if (typeof part !== "string") yield isInString ? escapeJson : null;
    else for (const [token] of part.matchAll(/\\.|"/gs)) if (token === '"') isInString = !isInString;
  }
}

/** Inserts values unchanged. Used for headers, which have no way to escape forbidden characters. */
export const verbatim: EscapeContext = () => null;

export const inQuery: EscapeContext = () => escapeComponent;

/** Percent-encodes only `;`, which would end a cookie's value, and characters outside printable ASCII. */
export function escapeCookie(value: string): string {
  return value.replace(/[^\x20-\x3a\x3c-\x7e]+/g, escapeComponent);
}
