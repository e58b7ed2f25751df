// Implements `k6/encoding`, which is Base64 in the four variants of RFC 4648.

import { arrayBufferOf, bytesOf } from "./crypto/bytes.ts";

const isUrlSafe = (variant: unknown): boolean => variant === "url" || variant === "rawurl";
const isPadded = (variant: unknown): boolean => variant !== "rawstd" && variant !== "rawurl";

function b64encode(input: unknown, variant?: string): string {
  const text = bytesOf(input).toString(isUrlSafe(variant) ? "base64url" : "base64");
  return isPadded(variant) ? text.padEnd(Math.ceil(text.length / 4) * 4, "=") : text.replace(/={1,2}$/, "");
}

/** Validates the input first, because k6 throws on invalid Base64 and Node does not. Line breaks are ignored. */
function b64decode(input: unknown, variant?: string, format?: string): string | ArrayBuffer {
  const text = String(input ?? "").replace(/[\r\n]/g, "");
  const digits = isPadded(variant) ? text.replace(/={1,2}$/, "") : text;
  let wrongAt = digits.search(isUrlSafe(variant) ? /[^\w-]/ : /[^A-Za-z\d+/]/);
  const complete = isPadded(variant) ? text.length % 4 === 0 : text.length % 4 !== 1;
  if (wrongAt < 0 && !complete) wrongAt = digits.length - (digits.length % 4);
  if (wrongAt >= 0) throw new Error(`illegal base64 data at input byte ${wrongAt}`);
  const bytes = Buffer.from(digits, "base64");
  return format === "s" ? bytes.toString() : arrayBufferOf(bytes);
}

export const ENCODING_MODULE = { b64encode, b64decode };
