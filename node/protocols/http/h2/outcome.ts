// Defines the errors of HTTP/2, including those for the error codes that end a stream or connection (RFC 9113, 7).

import { REASON } from "../../../common/reasons.ts";
import {
  type ErrorDetail,
  errorDetail,
  isTlsAlert,
  PLAIN_TO_TLS,
  timedOut,
} from "../../../metrics/errors/error-details.ts";
import { errorOf } from "../../../metrics/errors/outcome.ts";
import type { ErrorKind } from "../../../metrics/results.ts";
import { saysTlsPort } from "../response-text.ts";

/** The index of an entry is its error code. */
const CODES: readonly (readonly [string, ErrorKind])[] = [
  ["NO_ERROR", "reset"],
  ["PROTOCOL_ERROR", "protocol"],
  ["INTERNAL_ERROR", "reset"],
  ["FLOW_CONTROL_ERROR", "protocol"],
  ["SETTINGS_TIMEOUT", "reset"],
  ["STREAM_CLOSED", "protocol"],
  ["FRAME_SIZE_ERROR", "protocol"],
  // REFUSED_STREAM means that the target has not processed the request and will not.
  ["REFUSED_STREAM", "refused"],
  ["CANCEL", "reset"],
  ["COMPRESSION_ERROR", "protocol"],
  ["CONNECT_ERROR", "reset"],
  ["ENHANCE_YOUR_CALM", "reset"],
  ["INADEQUATE_SECURITY", "tls"],
  ["HTTP_1_1_REQUIRED", "protocol"],
];
const UNKNOWN = ["UNKNOWN_ERROR", "reset"] as const;

export const NO_ALPN = errorDetail("version", "the target does not offer HTTP/2 in the TLS handshake");
const HTTP_1_ONLY = errorDetail("version", "the target answered HTTP/2 with HTTP/1.1");
export const NO_STREAM = errorDetail("refused", REASON.noStream);
export const AWAITING_SETTINGS = timedOut("waiting for the target's HTTP/2 settings");
export const AWAITING_STREAM = timedOut("waiting for a free HTTP/2 stream");

/** Returns an error if the target's first bytes belong to another protocol, and otherwise null. */
export function errorOfGreeting(bytes: Buffer): ErrorDetail | null {
  if (bytes.toString("latin1", 0, 5) !== "HTTP/") return isTlsAlert(bytes) ? PLAIN_TO_TLS : null;
  return saysTlsPort(bytes) ? errorDetail("version", PLAIN_TO_TLS.reason) : HTTP_1_ONLY;
}

export function streamReset(code: number): ErrorDetail {
  const [name, kind] = CODES[code] ?? UNKNOWN;
  return errorDetail(kind, `${name}: the target reset the HTTP/2 stream`);
}

export function goneAway(code: number): ErrorDetail {
  const [name, kind] = CODES[code] ?? UNKNOWN;
  return errorDetail(kind, `${name}: the target closed the HTTP/2 connection with GOAWAY`);
}

/** Returns the error for invalid frames from the target. `code` is the HTTP/2 error code that the client sent. */
export function violation(code: number): ErrorDetail {
  return errorDetail("protocol", `${(CODES[code] ?? UNKNOWN)[0]}: the target sent invalid HTTP/2 frames`);
}

export function malformed(flaw: string): ErrorDetail {
  return errorDetail("protocol", `malformed response: ${flaw}`);
}

/** A TLS alert that rejects ALPN means that the target does not support HTTP/2. */
export function errorOfSocketError(error: Error): ErrorDetail {
  const { code } = error as { code?: unknown };
  return code === "ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL" ? NO_ALPN : errorOf(error);
}
