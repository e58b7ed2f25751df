// Finds the values of an agent's secrets anywhere in a text, and masks them.

import { MASK } from "../../plan/syntax/secrets.ts";

/** A prefix of a secret is masked too if it is at least this long, because targets and drivers truncate long values. */
export const MIN_PREFIX_CHARS = 12;

/** Shorter secrets are not searched for inside base64 text, because so few characters would match by chance. */
const MIN_INSIDE_BYTES = 6;

export type Mask = (text: string) => string;

export function maskOf(secrets: readonly string[]): Mask {
  const spellings = formsOf(secrets);
  if (spellings.length === 0) return (text) => text;
  // Setup may return hundreds of tokens. Index their encodings by prefix, to skip quickly the ones that a text lacks.
  const byStart = Map.groupBy(spellings, (spelling) => spelling.slice(0, MIN_PREFIX_CHARS));
  const short = spellings.filter(({ length }) => length < MIN_PREFIX_CHARS);
  return (text) => {
    if (spellings.length < text.length) return maskEchoes(text, spellings);
    const found = new Set(short);
    for (let at = 0; at + MIN_PREFIX_CHARS <= text.length; at++)
      byStart.get(text.slice(at, at + MIN_PREFIX_CHARS))?.forEach((spelling) => found.add(spelling));
    return maskEchoes(text, [...found]);
  };
}

/** Returns every form in which the secrets are masked, the longest first. */
export function formsOf(secrets: readonly string[]): string[] {
  return spellingsOf(secrets.filter((secret) => secret !== "").flatMap(filtered));
}

/** Returns each value in every encoding that a request may use or a target may echo, the longest first. */
export function spellingsOf(values: readonly string[]): string[] {
  return [...new Set(values.flatMap((value) => [value, ...escapesOf(value)]))].sort((a, b) => b.length - a.length);
}

/** Masks each of `spellings` in `text`. All matches are found first, because masking one could break up another. */
export function maskEchoes(text: string, spellings: readonly string[]): string {
  const ranges: [start: number, end: number][] = [];
  for (const secret of spellings) {
    const prefix = secret.slice(0, MIN_PREFIX_CHARS);
    for (let at = text.indexOf(prefix), end = 0; at >= 0; at = text.indexOf(prefix, end)) {
      for (end = at; end - at < secret.length && text[end] === secret[end - at];) end++;
      ranges.push([at, end]);
    }
  }
  let masked = "";
  let done = 0;
  for (const [start, end] of ranges.sort(([a], [b]) => a - b)) {
    if (start >= done) masked += text.slice(done, start) + MASK;
    done = Math.max(done, end);
  }
  return masked + text.slice(done);
}

/** Returns a secret and the variants that template filters produce from it, such as its base64 and upper case. */
function filtered(secret: string): string[] {
  const bytes = Buffer.from(secret);
  const decoded = Buffer.from(secret, "base64").toString();
  // Use the base64-decoded form only if it is printable text. Masking a few stray characters would garble output.
  const plain = /^[^\p{C}\ufffd]{4,}$/u.test(decoded) ? [decoded] : [];
  const cases = [secret.toUpperCase(), secret.toLowerCase(), secret.trim() || secret];
  return [secret, bytes.toString("base64"), bytes.toString("base64url"), ...cases, ...plain, ...insideBase64(bytes)];
}

/**
 * Returns what a secret looks like inside the base64 of a longer text, such as `user:secret`. Base64 encodes groups of
 * three bytes, so the result has variants for each of the three offsets at which the secret can start.
 */
function insideBase64(bytes: Buffer): string[] {
  if (bytes.length < MIN_INSIDE_BYTES) return [];
  return [0, 1, 2].flatMap((offset) => {
    const encoded = Buffer.concat([Buffer.alloc(offset), bytes]).toString("base64");
    const inside = encoded.slice(Math.ceil((8 * offset) / 6), Math.floor((8 * (offset + bytes.length)) / 6));
    return [inside, inside.replaceAll("+", "-").replaceAll("/", "_")];
  });
}

function escapesOf(value: string): string[] {
  const json = JSON.stringify(value).slice(1, -1);
  const html = value.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll('"', "&quot;");
  const form = new URLSearchParams({ "": value }).toString().slice(1);
  const nested = JSON.stringify(json).slice(1, -1);
  const encoded = [encodeURIComponent(value.toWellFormed()), form];
  // A target that puts the request's URL into a redirect or a link encodes it once more.
  return [json, nested, json.replaceAll("/", "\\/"), html, ...encoded, ...encoded.map(encodeURIComponent)];
}
