// Reads a `set-cookie` header as k6 does, whose rules are those of Go and are stricter than a browser's.

import { type Attributes, pairIn, remembering } from "../../../../protocols/http/cookies.ts";
import { IS_TOKEN, trimmed } from "../../../../protocols/http/grammar.ts";

export interface ReceivedCookie {
  readonly name: string;
  readonly value: string;
  readonly attributes: Attributes & { readonly isHttpOnly: boolean };
}

export const NOT_IN_VALUE = /[^\x20-\x7e]|[";\\]/;

const ATTRIBUTE =
  /;[ \t]*(?:(domain)|(path)|(secure)|(httponly)|(expires)|(max-age))(?:=([ !#-:<-[\]-~]*)| *)(?:\t[ \t]*)?(?=;|$)/gi;
const MAX_AGE = /^(?:0+|[+-]\d{1,18}|[1-9]\d{0,17})$/;
const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const DATE =
  /^(?:mon|tue|wed|thu|fri|sat|sun), +(\d\d)([ -])(\w{3})\2(\d{4}) +([01]?\d|2[0-3]):([0-5]\d):([0-5]\d) +(?:[a-z]{3,5}|[+-]0000)$/i;

/** Returns null for a cookie that has no name, or a character that it cannot hold. */
export function receivedOf(text: string): ReceivedCookie | null {
  const untrimmed = pairIn(text);
  const pair = trimmed(untrimmed);
  const equals = pair.indexOf("=");
  const name = trimmed(pair.slice(0, Math.max(0, equals)));
  const value = unquoted(pair.slice(equals + 1));
  if (!IS_TOKEN.test(name) || NOT_IN_VALUE.test(value)) return null;
  return { name, value, attributes: attributesOf(text.slice(untrimmed.length)) };
}

export function unquoted(value: string): string {
  return value.length > 1 && value[0] === '"' && value.endsWith('"') ? value.slice(1, -1) : value;
}

/** An attribute that is malformed is skipped. */
const attributesOf = remembering((text): ReceivedCookie["attributes"] => {
  const found = {
    domain: "",
    path: "",
    isSecure: false,
    isHttpOnly: false,
    maxAgeSeconds: null as number | null,
    expiresAtMs: null as number | null,
  };
  for (let match; (match = ATTRIBUTE.exec(text)) !== null;) {
    const value = match[7]?.trimEnd() ?? "";
    if (match[1]) found.domain = value;
    else if (match[2]) found.path = value;
    else if (match[3]) found.isSecure = true;
    else if (match[4]) found.isHttpOnly = true;
    else if (match[5]) found.expiresAtMs = timeOf(value);
    else if (MAX_AGE.test(value)) found.maxAgeSeconds = Number(value);
  }
  return found;
});

/** Go reads only two forms of a date, and takes every time zone as UTC. */
function timeOf(text: string): number | null {
  const parts = DATE.exec(text);
  if (parts === null) return null;
  const numberAt = (group: number): number => Number.parseInt(parts[group]!, 10);
  const [day, month, year] = [numberAt(1), MONTHS.indexOf(parts[3]!.toLowerCase()), numberAt(4)];
  // Go's zero time, in the year 1, means that there is no expiry.
  if (month < 0 || day === 0 || year === 1) return null;
  const timeMs = Date.UTC(year, month, day, numberAt(5), numberAt(6), numberAt(7));
  // A day that its month does not have would count into the next month.
  return day <= 28 || timeMs < Date.UTC(year, month + 1) ? timeMs : null;
}
