// Reads a `set-cookie` header as k6 does, whose rules are those of Go and are stricter than a browser's.

import { type Attributes, pairIn, remembering } from "../../../../protocols/http/cookies.ts";
import { IS_TOKEN, trimmed } from "../../../../protocols/http/grammar.ts";

export interface ReceivedCookie {
  readonly name: string;
  readonly value: string;
  readonly attributes: Attributes & { readonly isHttpOnly: boolean };
}

export const NOT_IN_VALUE = /[^\x20-\x7e]|[";\\]/;

const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const DATE = /^(?:mon|tue|wed|thu|fri|sat|sun), +(\d\d)([ -])(\w{3})\2(\d{4}) +([01]?\d|2[0-3]):([0-5]\d):([0-5]\d) +(?:[a-z]{3,5}|[+-]0000)$/i;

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
  for (const attribute of text.split(";").map(trimmed)) {
    const equals = attribute.indexOf("=");
    const name = (equals < 0 ? attribute : attribute.slice(0, equals)).toLowerCase();
    const value = attribute.slice(name.length + 1);
    if (NOT_IN_VALUE.test(value)) continue;
    if (name === "domain" || name === "path") found[name] = value;
    else if (name === "secure") found.isSecure = true;
    else if (name === "httponly") found.isHttpOnly = true;
    else if (name === "expires") found.expiresAtMs = timeOf(value);
    else if (name === "max-age" && /^(?:0+|[+-]\d{1,18}|[1-9]\d{0,17})$/.test(value)) found.maxAgeSeconds = Number(value);
  }
  return found;
});

/** Go reads only two forms of a date, and takes every time zone as UTC. */
function timeOf(text: string): number | null {
  const [, day, , name = "", year, hours, minutes, seconds] = DATE.exec(text) ?? [];
  const month = MONTHS.indexOf(name.toLowerCase());
  const timeMs = Date.UTC(Number(year), month, Number(day), Number(hours), Number(minutes), Number(seconds));
  // Go's zero time, in the year 1, means that there is no expiry.
  if (year === "0001") return null;
  // A day that its month does not have would count into the next month.
  return month >= 0 && Number(day) > 0 && timeMs < Date.UTC(Number(year), month + 1) ? timeMs : null;
}
