// Masks the values of an agent's secrets in text, whatever else the text contains.

import { MASK } from "../../plan/syntax/secrets.ts";

/** The start of a secret is masked too if it has this length, because targets and drivers cut long values short. */
export const MIN_PREFIX_CHARS = 12;

export type Mask = (text: string) => string;

export function maskOf(secrets: readonly string[]): Mask {
  const spellings = spellingsOf(secrets.filter((secret) => secret !== "").flatMap(filtered));
  return spellings.length === 0 ? (text) => text : (text) => maskEchoes(text, spellings);
}

/** Returns each value in each spelling that a request may use or a target may echo, the longest first. */
export function spellingsOf(values: readonly string[]): string[] {
  return [...new Set(values.flatMap((value) => [value, ...escapesOf(value)]))].sort((a, b) => b.length - a.length);
}

/** All spellings are searched before any is masked, because one that matches only in part would break up the others. */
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

/** Returns a secret with what each filter of a template makes of it. */
function filtered(secret: string): string[] {
  const bytes = Buffer.from(secret);
  const decoded = Buffer.from(secret, "base64").toString();
  // Any text decodes to something, and masking a few stray characters would only garble other text.
  const plain = /^[^\p{C}\ufffd]{4,}$/u.test(decoded) ? [decoded] : [];
  const cases = [secret.toUpperCase(), secret.toLowerCase(), secret.trim() || secret];
  return [secret, bytes.toString("base64"), bytes.toString("base64url"), ...cases, ...plain];
}

function escapesOf(value: string): string[] {
  const json = JSON.stringify(value).slice(1, -1);
  const html = value.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll('"', "&quot;");
  const form = new URLSearchParams({ "": value }).toString().slice(1);
  const nested = JSON.stringify(json).slice(1, -1);
  return [json, nested, json.replaceAll("/", "\\/"), html, encodeURIComponent(value.toWellFormed()), form];
}
