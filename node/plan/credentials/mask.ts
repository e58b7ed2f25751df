// Finds known secrets and credentials anywhere in a text, in the encodings that requests and targets use, and masks them.

import { MASK } from "../syntax/secrets.ts";
import { isCommon } from "./values.ts";

/** A prefix of a secret is masked too if it is at least this long, because targets and drivers truncate long values. */
export const MIN_PREFIX_CHARS = 12;
/** Shorter secrets are not searched for inside base64 text, because so few characters would match by chance. */
const MIN_INSIDE_BYTES = 6;
/** Only this many credentials of a source get every encoding, which takes 0.1 ms each. The others get that of a URL. */
const MAX_ENCODED = 100;
/** Matches the start of a credential that may also be the start of an ordinary name, as in `load-test-user-password`. */
const WORDS_AT_START = /^[A-Z]?[a-z_. -]{11}|^[A-Z_. -]{12}|^\d{12}/;

type Range = [start: number, end: number];
/** Adds the places of its values in `text` to `ranges`. */
export type Finder = (text: string, ranges: Range[]) => void;
export type Mask = (text: string) => string;

/** Secrets are masked however short they are. Other credentials are not if they are short or common. */
export function maskOf(secrets: readonly string[], credentials: readonly string[] = []): Mask {
  const finder = finderOf(secrets, credentials);
  return (text) => (finder === null ? text : masked(text, [finder]));
}

/** All matches are found first, because masking one could break up another. */
export function masked(text: string, finders: Iterable<Finder>): string {
  const ranges: Range[] = [];
  for (const find of finders) find(text, ranges);
  if (ranges.length === 0) return text;
  let result = "";
  let done = 0;
  for (const [start, end] of ranges.sort(([a], [b]) => a - b)) {
    if (start >= done) result += text.slice(done, start) + MASK;
    done = Math.max(done, end);
  }
  return result + text.slice(done);
}

/** Returns null if there is nothing to find. */
export function finderOf(secrets: readonly string[], credentials: readonly string[]): Finder | null {
  const rare = credentials.filter((value) => !isCommon(value));
  const forms = formsOf(rare.slice(0, MAX_ENCODED)).filter((form) => !isCommon(form));
  const whole = new Set(forms.filter((form) => form.length < MIN_PREFIX_CHARS || WORDS_AT_START.test(form)));
  const partial = [...formsOf(secrets), ...forms.filter((form) => !whole.has(form))];
  for (const value of rare.slice(MAX_ENCODED)) for (const form of plainAndInUrl(value)) whole.add(form);
  return whole.size + partial.length === 0 ? null : finderOfForms(whole, partial);
}

export function plainAndInUrl(value: string): string[] {
  return [value, encodeURIComponent(value.toWellFormed())];
}

const hashAt = (text: string, at: number): number =>
  Math.imul(
    text.charCodeAt(at) ^
      (text.charCodeAt(at + 1) << 7) ^
      (text.charCodeAt(at + 2) << 14) ^
      (text.charCodeAt(at + 3) << 21),
    0x9e3779b1,
  );

/**
 * The URL of a script's request is searched each time, so the time must not grow with the number of values. A table of the
 * hashes of their first four characters rules out nearly every position.
 */
function finderOfForms(whole: ReadonlySet<string>, partial: readonly string[]): Finder {
  const short = partial.filter(({ length }) => length < 4);
  const byStart = Map.groupBy(partial, (form) => form.slice(0, 4));
  const shift = Math.max(12, Math.clz32(whole.size + partial.length) - 6);
  const starts = new Uint8Array(2 ** (32 - shift));
  for (const form of [...whole, ...partial]) starts[hashAt(form, 0) >>> shift] = 1;
  const lengths = [...new Set(whole.values().map(({ length }) => length))];
  return (text, ranges) => {
    findEchoes(text, short, ranges);
    for (let at = 0; at + 4 <= text.length; at++) {
      if (starts[hashAt(text, at) >>> shift] === 0) continue;
      for (const form of byStart.get(text.slice(at, at + 4)) ?? []) {
        const end = endOfMatch(text, at, form);
        if (end - at >= Math.min(form.length, MIN_PREFIX_CHARS)) ranges.push([at, end]);
      }
      for (const length of lengths) {
        const end = at + length;
        if (end <= text.length && whole.has(text.slice(at, end)) && !isInNumber(text, at, end)) ranges.push([at, end]);
      }
    }
  };
}

/** A credential of digits may be a part of an id or a time by chance. The digits of a percent-escape do not count. */
function isInNumber(text: string, at: number, end: number): boolean {
  const hasNeighbour = /\d/.test(text[end] ?? "") || /(?<!%.)\d$/.test(text.slice(Math.max(0, at - 3), at));
  return hasNeighbour && /^\d+$/.test(text.slice(at, end));
}

function endOfMatch(text: string, at: number, form: string): number {
  let end = at;
  while (end - at < form.length && text[end] === form[end - at]) end++;
  return end;
}

function findEchoes(text: string, spellings: readonly string[], ranges: Range[]): void {
  for (const secret of spellings) {
    const prefix = secret.slice(0, MIN_PREFIX_CHARS);
    for (let at = text.indexOf(prefix), end = 0; at >= 0; at = text.indexOf(prefix, end)) {
      end = endOfMatch(text, at, secret);
      ranges.push([at, end]);
    }
  }
}

/** Returns every form in which the secrets are masked, the longest first. */
export function formsOf(secrets: readonly string[]): string[] {
  return spellingsOf(secrets.filter((secret) => secret !== "").flatMap(filtered));
}

/** Returns each value in every encoding that a request may use or a target may echo, the longest first. */
export function spellingsOf(values: readonly string[]): string[] {
  return [...new Set(values.flatMap((value) => [value, ...escapesOf(value)]))].sort((a, b) => b.length - a.length);
}

/** Masks each of a few `spellings` in `text`. */
export function maskEchoes(text: string, spellings: readonly string[]): string {
  return masked(text, [echoesOf(spellings)]);
}

export function echoesOf(spellings: readonly string[]): Finder {
  return (text, ranges) => findEchoes(text, spellings, ranges);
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
  if (/^[\w.-]*$/.test(value)) return [];
  // Escapes vary too much to list them all, so the random parts between the special characters count by themselves.
  const parts = value
    .split(/[^a-z\d]+/i)
    .filter((part) => part.length >= 8 && /\d[a-z]/i.test(part) && /[a-z]\d/i.test(part));
  const json = JSON.stringify(value).slice(1, -1);
  const html = value.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll('"', "&quot;");
  const form = new URLSearchParams({ "": value }).toString().slice(1);
  const nested = JSON.stringify(json).slice(1, -1);
  const encoded = [encodeURIComponent(value.toWellFormed()), encodeURI(value.toWellFormed()), form];
  // A target that puts the request's URL into a redirect or a link encodes it once more.
  return [json, nested, json.replaceAll("/", "\\/"), html, ...encoded, ...encoded.map(encodeURIComponent), ...parts];
}
