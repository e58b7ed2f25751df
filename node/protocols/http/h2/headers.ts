// Validates and interprets HTTP/2 response headers and trailers (RFC 9113, 8.1 to 8.3).

import { withoutValues } from "../../../metrics/errors/error-details.ts";
import { HEADER_VALUE_PATTERN } from "../../../plan/syntax/headers.ts";
import { listOf } from "../grammar.ts";

export interface ResponseHeaders {
  readonly status: number;
  /** The value of `content-length`, or -1 if the header is absent. */
  readonly contentLength: number;
  /** The header names and values, alternating, without the pseudo-headers. */
  readonly fields: readonly string[];
  /** The name of a header that HTTP/2 forbids, if there is one. It cannot change how the response is read. */
  readonly forbidden: string | undefined;
}

/** Matches a header name, which must be lower case in HTTP/2. */
const IS_NAME = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/;
const IS_STATUS = /^[1-9]\d\d$/;
const SWITCHING_PROTOCOLS = 101;
/** These connection-specific headers of HTTP/1.1 are forbidden in HTTP/2 (RFC 9113, 8.2.2). */
const CONNECTION_HEADERS: ReadonlySet<string> = new Set([
  "connection",
  "proxy-connection",
  "keep-alive",
  "transfer-encoding",
  "upgrade",
]);

/** The last fields that were valid. The next response mostly has the same ones, which need not be tested again. */
let lastRegular: readonly string[] = [];

/** Returns null if the fields are not valid response headers. */
export function parseResponseHeaders(fields: readonly string[]): ResponseHeaders | null {
  if (fields[0] !== ":status" || !IS_STATUS.test(fields[1]!)) return null;
  const rest = fields.slice(2);
  const status = Number(fields[1]);
  if (!areRegular(rest) || status === SWITCHING_PROTOCOLS) return null;
  const contentLength = contentLengthOf(rest);
  return contentLength === null ? null : { status, contentLength, fields: rest, forbidden: forbiddenIn(rest) };
}

/**
 * Returns true if all fields are valid and none is a pseudo-header. Whitespace around a value is tolerated although RFC
 * 9113, 8.2.1 forbids it, because servers pass on configured values as they are and other clients accept them.
 */
export function areRegular(fields: readonly string[]): boolean {
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!;
    const value = fields[i + 1]!;
    if (name !== lastRegular[i] && !IS_NAME.test(name)) return false;
    if (value !== lastRegular[i + 1] && !HEADER_VALUE_PATTERN.test(value)) return false;
  }
  lastRegular = fields;
  return true;
}

export function forbiddenIn(fields: readonly string[]): string | undefined {
  for (let i = 0; i < fields.length; i += 2) if (CONNECTION_HEADERS.has(fields[i]!)) return fields[i];
  return undefined;
}

/** Says why `parseResponseHeaders` has refused these fields. */
export function flawIn(fields: readonly string[]): string {
  if (parseResponseHeaders(fields.slice(0, 2)) === null) return "invalid status";
  for (let i = 2; i < fields.length; i += 2)
    if (!areRegular(fields.slice(i, i + 2))) return `invalid header ${withoutValues(fields[i]!)}`;
  return "invalid header content-length";
}

/**
 * Returns the content length, -1 if there is none, or null if it is invalid. Identical repeated values count as one
 * (RFC 9110, 8.6).
 */
function contentLengthOf(fields: readonly string[]): number | null {
  let found = -1;
  for (let i = 0; i < fields.length; i += 2) {
    if (fields[i] !== "content-length") continue;
    const text = fields[i + 1]!;
    for (const value of /^\d+$/.test(text) ? [text] : listOf(text)) {
      const length = /^\d+$/.test(value) ? Number(value) : Number.NaN;
      if (!Number.isSafeInteger(length) || (found >= 0 && length !== found)) return null;
      found = length;
    }
    if (found < 0) return null;
  }
  return found;
}
