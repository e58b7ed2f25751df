// Turns what a target sent into a short text that is safe to keep in the results.

import { decodedText } from "../../bodies/decoded-text.ts";
import { MAX_SAMPLE_BYTES } from "../../metrics/series/series.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import { maskCredentials, type RunMask } from "./masking.ts";

/** Only this much of a text is examined. It is more than a sample holds, because masking and trimming shorten text. */
const MAX_EXAMINED = 16 * MAX_SAMPLE_BYTES;

/** Matches control characters that indicate binary data. ESC is not among them, because logs use it for colour. */
// oxlint-disable-next-line no-control-regex
const BINARY = /[\0-\x08\x0e-\x1a\x1c-\x1f]/;

/** Returns the start of a response's body as text. It is empty if there was no body or the driver did not keep it. */
export function bodyTextOf(exchange: Exchange): string {
  const bytes = exchange.sample();
  if (bytes.length === 0) return "";
  return textOf(bytes.subarray(0, MAX_EXAMINED), exchange.header("content-type")) ?? "(binary data)";
}

/** Returns null for binary data. */
export function textOf(bytes: Buffer, contentType: string | null): string | null {
  const text = decodedText(bytes, contentType);
  return BINARY.test(text) ? null : text;
}

/** Masks a text, puts it on one line and cuts it to MAX_SAMPLE_BYTES. Masking comes first, so no secret is cut in two. */
export function shown(text: string, request: PreparedRequest | null, mask?: RunMask): string {
  const line = maskCredentials(text.slice(0, MAX_EXAMINED), request, mask).replace(/\s+/g, " ").trim();
  return cutTo(line, MAX_SAMPLE_BYTES);
}

export function cutTo(text: string, maxBytes: number): string {
  const bytes = Buffer.allocUnsafe(maxBytes);
  // `write` stops before a character that does not fit.
  return bytes.toString("utf8", 0, bytes.write(text));
}
