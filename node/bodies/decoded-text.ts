// Decodes a body as browsers do. A byte order mark selects the encoding and is not part of the text. Without one, the
// content type decides, then the declaration of an XML document, and otherwise the body is UTF-8.

import { charsetOf, decoderOf } from "../plan/syntax/charset.ts";
import { derivedOf, sizeOfText, utf8Of } from "./known-bodies.ts";

/** The caches are cleared at this size, because a target can send any number of content types and charsets. */
const MAX_CACHED = 100;

const charsets = new Map<string, string | null>();
const decoders = new Map<string, ReturnType<typeof decoderOf>>();

function cached<T>(cache: Map<string, T>, key: string, compute: (key: string) => T): T {
  if (cache.size > MAX_CACHED) cache.clear();
  return cache.getOrInsertComputed(key, compute);
}

function hasUtf8Mark(body: Buffer): boolean {
  return body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf;
}

/** Returns the label of the body's character set, or null for UTF-8. */
export function charsetOfBody(body: Buffer, contentType: string | null): string | null {
  if (body[0] === 0xff && body[1] === 0xfe) return "utf-16le";
  if (body[0] === 0xfe && body[1] === 0xff) return "utf-16be";
  if (hasUtf8Mark(body)) return null;
  const declared = contentType === null ? null : cached(charsets, contentType, charsetOf);
  if (declared !== null || body[0] !== 0x3c || body[1] !== 0x3f || /charset/i.test(contentType ?? "")) return declared;
  // Ignore a declared UTF encoding. A declaration that is readable as ASCII cannot be in UTF-16.
  return /^<\?xml[^>]*\sencoding\s*=\s*["'](?!utf)([\w.:-]+)/i.exec(body.toString("latin1", 0, 200))?.[1] ?? null;
}

export function isKnownCharset(label: string): boolean {
  return cached(decoders, label, decoderOf) !== null;
}

export function decodedText(body: Buffer, contentType: string | null = null): string {
  const label = charsetOfBody(body, contentType);
  const decoder = label === null ? null : cached(decoders, label, decoderOf);
  if (decoder !== null) return derivedOf(body, decoder, decodeWith, sizeOfText);
  return hasUtf8Mark(body) ? utf8Of(body).slice(1) : utf8Of(body);
}

function decodeWith(body: Buffer, decoder: NonNullable<ReturnType<typeof decoderOf>>): string {
  return decoder.decode(body);
}
