// Marks the secrets in a setup's JSON result, so that each thread that gets the text can mask them, whatever their key.
//
// The marks change no value. A secret in a string is written as `\uXXXX` escapes, and one that is a number ends in `E0`.

import { unpacked } from "../../common/packed-json.ts";
import { formsOf, type Mask } from "../../plan/credentials/mask.ts";
import { MASK } from "../../plan/syntax/secrets.ts";

/** Matches a string or a number of a JSON text. */
const SCALAR = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** Captures a run of `\uXXXX` escapes, and skips any other escape. */
const ESCAPES = /((?:\\u[\da-f]{4})+)|\\./g;
/** JSON.stringify writes an exponent only in lower case. */
const NUMBER_MARK = "E0";

/** A renewal may return a secret of the result before it, which is `earlier`. */
export function withMarkedSecrets(json: string, own: readonly string[], earlier: string | null): string {
  const secrets = [...own, ...markedIn(unpacked(earlier) ?? "")];
  const present = formsOf(secrets).filter((form) => json.includes(JSON.stringify(form).slice(1, -1)));
  const numbers = secrets.filter((secret) => /^\s*-?[\d.]+\s*$/.test(secret)).map((secret) => String(Number(secret)));
  if (present.length + numbers.length === 0) return json;
  const any = new RegExp(`(${present.map((form) => RegExp.escape(form)).join("|") || "(?!)"})`);
  const escaped = (text: string): string =>
    text.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return json.replace(SCALAR, (text) => {
    if (!text.startsWith('"')) return numbers.includes(text) && !text.includes("e") ? text + NUMBER_MARK : text;
    const parts = (JSON.parse(text) as string).split(any);
    return `"${parts.map((part, i) => (i % 2 === 1 ? escaped(part) : JSON.stringify(part).slice(1, -1))).join("")}"`;
  });
}

/** Returns the secret in a run of escapes, or null. JSON.stringify escapes only control characters and lone surrogates. */
function secretIn(run: string | undefined): string | null {
  const text = JSON.parse(`"${run ?? ""}"`) as string;
  return /[^\p{Cc}\p{Cs}]/u.test(text) ? text : null;
}

export function markedIn(json: string): string[] {
  const texts = json.includes("\\u")
    ? Array.from(json.matchAll(ESCAPES)).flatMap(([, run]) => secretIn(run) ?? [])
    : [];
  const numbers = json.includes(NUMBER_MARK) ? json.match(SCALAR)!.filter((text) => text.endsWith(NUMBER_MARK)) : [];
  return [...texts, ...numbers.map((text) => text.slice(0, -NUMBER_MARK.length))];
}

/** Masks the marked secrets in a setup's JSON result. */
export function withoutSecrets(json: string): string {
  const text = json.includes("\\u") ? json.replace(ESCAPES, (all, run) => (secretIn(run) === null ? all : MASK)) : json;
  return text.includes(NUMBER_MARK)
    ? text.replace(SCALAR, (all) => (all.endsWith(NUMBER_MARK) ? `"${MASK}"` : all))
    : text;
}

/** Masks the strings and numbers of a JSON text, which stays valid and keeps its layout. */
export function maskJson(json: string, mask: Mask): string {
  return json.replace(SCALAR, (text) => {
    const isString = text.startsWith('"');
    const value = isString ? (JSON.parse(text) as string) : text;
    const shown = mask(value);
    return shown === value || (!isString && shown !== MASK) ? text : JSON.stringify(shown);
  });
}
