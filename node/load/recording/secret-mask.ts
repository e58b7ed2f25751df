// Masks the values of an agent's secrets in text, whatever else the text contains.

import { MASK } from "../../plan/syntax/secrets.ts";

/** The start of a secret is masked too if it has this length, because targets and drivers cut long values short. */
export const MIN_PREFIX_CHARS = 12;

export type Mask = (text: string) => string;

export function maskOf(secrets: readonly string[]): Mask {
  const spellings = spellingsOf(secrets.filter((secret) => secret !== "").flatMap(withBase64));
  return spellings.length === 0 ? (text) => text : (text) => spellings.reduce(maskEchoes, text);
}

/** Returns each value in each spelling that a request may use or a target may echo, the longest first. */
export function spellingsOf(values: readonly string[]): string[] {
  return [...new Set(values.flatMap((value) => [value, ...escapesOf(value)]))].sort((a, b) => b.length - a.length);
}

export function maskEchoes(text: string, secret: string): string {
  const prefix = secret.slice(0, MIN_PREFIX_CHARS);
  let masked = "";
  let end = 0;
  for (let at = text.indexOf(prefix); at >= 0; at = text.indexOf(prefix, end)) {
    masked += text.slice(end, at) + MASK;
    for (end = at; end - at < secret.length && text[end] === secret[end - at];) end++;
  }
  return masked + text.slice(end);
}

function withBase64(secret: string): string[] {
  return [secret, Buffer.from(secret).toString("base64")];
}

function escapesOf(value: string): string[] {
  const json = JSON.stringify(value).slice(1, -1);
  const html = value.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll('"', "&quot;");
  const form = new URLSearchParams({ "": value }).toString().slice(1);
  return [json, json.replaceAll("/", "\\/"), html, encodeURIComponent(value.toWellFormed()), form];
}
