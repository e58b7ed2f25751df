// Defines the errors of HTTP/1.1 responses and connections.

import { type ErrorDetail, errorDetail } from "../../../metrics/errors/error-details.ts";
import { MAX_HEADER_BYTES } from "../limits.ts";
import type { ParseError } from "./head.ts";

const FLAWS: Readonly<Record<ParseError, string>> = {
  "status line": "no HTTP status line",
  version: "the version is not HTTP/1.0 or HTTP/1.1",
  "field name": "invalid header name",
  "field value": "invalid header value",
  "line end": "invalid line end",
  "head too long": `headers larger than ${MAX_HEADER_BYTES / 1024} KiB`,
  "content-length": "invalid content-length",
  "transfer-encoding": "unsupported transfer-encoding",
  "framing in trailer": "content-length or transfer-encoding in a trailer",
  "framing twice": "conflicting content-length or transfer-encoding headers",
  "chunk size": "invalid chunk size",
  "chunk extension": "invalid chunk extension",
  "chunk end": "a chunk does not have its announced size",
  "switching protocols": "status 101 without a request to upgrade",
};

export const UNSOLICITED = errorDetail("protocol", "malformed response: data arrived before the request was sent");
export const BEHIND_FAILED = errorDetail("reset", "connection closed after an earlier response in the pipeline", "EOF");
const SWITCHED_PROTOCOLS = errorDetail(
  "protocol",
  `malformed response: ${FLAWS["switching protocols"]}`,
  "SWITCHED_PROTOCOLS",
);
const HTTP_2_ONLY = errorDetail("protocol", "the target answered HTTP/1.1 with HTTP/2");

/** Describes a parse error. `bytes` is the data from the socket in which the parser found the error. */
export function malformed(error: ParseError, bytes: Buffer): ErrorDetail {
  // Recognise an HTTP/2 server by its first frame, SETTINGS: two zero bytes of length, and type 4 at offset 3.
  if (error === "status line" && bytes[0] === 0 && bytes[1] === 0 && bytes[3] === 4) return HTTP_2_ONLY;
  if (error === "switching protocols") return SWITCHED_PROTOCOLS;
  return errorDetail("protocol", `malformed response: ${FLAWS[error]}`);
}
