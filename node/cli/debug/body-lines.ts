// Formats a request or response body for `debug`. Text is shown line by line, and binary data as a hex dump.

import { isUtf8 } from "node:buffer";
import { decodedText } from "../../bodies/decoded-text.ts";
import type { Masking } from "./secrets.ts";

const MAX_TEXT_CHARS = 2000;
const MAX_TEXT_LINES = 40;
const MAX_BINARY_BYTES = 128;
const BYTES_PER_LINE = 16;
/** Masking covers this many characters past the truncation point, so that it finds a credential that is cut in half. */
const MASKED_MARGIN = 4096;

/** Matches control characters that indicate binary data. ESC is not among them, because logs use it for colour. */
// oxlint-disable-next-line no-control-regex
const BINARY = /[\0-\x06\x0e-\x1a\x1c-\x1f]/;
/** A body counts as binary if more than this fraction is invalid UTF-8. Text in Latin-1 has a few invalid bytes. */
const MAX_INVALID_SHARE = 0.1;

export interface Style {
  readonly masking: Masking;
  readonly hasFullBodies: boolean;
}

/** Returns the masked lines of a body. Control characters are not escaped yet. */
export function bodyLines(body: Buffer, style: Style, contentType: string | null = null): string[] {
  if (body.length === 0) return [];
  const text = decodedText(body, contentType);
  const isText = isTextOf(body, text);
  const { lines, isCut } = isText ? textLines(text, style) : hexLines(body, style);
  if (isCut) return [...lines, `(cut short; --full-bodies shows all ${body.length} bytes)`];
  return isText ? lines : [...lines, `(${body.length} bytes of binary data)`];
}

function isTextOf(body: Buffer, text: string): boolean {
  if (BINARY.test(text)) return false;
  const start = text.slice(0, MAX_TEXT_CHARS);
  return isUtf8(body) || start.split("\ufffd").length - 1 <= MAX_INVALID_SHARE * start.length;
}

function textLines(text: string, { masking, hasFullBodies }: Style): { lines: string[]; isCut: boolean } {
  const [maxChars, maxLines] = hasFullBodies ? [Infinity, Infinity] : [MAX_TEXT_CHARS, MAX_TEXT_LINES];
  const masked = masking.text(text.slice(0, maxChars + MASKED_MARGIN)).replace(/\r?\n$/, "");
  const lines = masked.slice(0, maxChars).toWellFormed().split(/\r?\n/);
  const isCut = masked.length > maxChars || text.length > maxChars + MASKED_MARGIN || lines.length > maxLines;
  return { lines: lines.slice(0, maxLines).map((line) => line.replaceAll("\t", "    ")), isCut };
}

function hexLines(body: Buffer, { masking, hasFullBodies }: Style): { lines: string[]; isCut: boolean } {
  const maxBytes = hasFullBodies ? body.length : MAX_BINARY_BYTES;
  const masked = Buffer.from(masking.text(body.toString("latin1", 0, maxBytes + MASKED_MARGIN)), "latin1");
  const shown = hasFullBodies ? masked : masked.subarray(0, maxBytes);
  const lines: string[] = [];
  for (let at = 0; at < shown.length; at += BYTES_PER_LINE) {
    const bytes = shown.subarray(at, at + BYTES_PER_LINE);
    const hex = bytes
      .toString("hex")
      .replace(/../g, "$& ")
      .padEnd(3 * BYTES_PER_LINE);
    lines.push(`${at.toString(16).padStart(8, "0")}  ${hex} ${bytes.toString("latin1").replace(/[^ -~]/g, ".")}`);
  }
  return { lines, isCut: body.length > maxBytes };
}
