// Maps the error codes with which a target ends a stream or connection (RFC 9113, 7) to error kinds.

import type { ErrorKind } from "../../../../metrics/results.ts";
import { classify } from "../../../base/outcome.ts";
import {
  COMPRESSION_ERROR,
  FLOW_CONTROL_ERROR,
  FRAME_SIZE_ERROR,
  HTTP_1_1_REQUIRED,
  INADEQUATE_SECURITY,
  PROTOCOL_ERROR,
  REFUSED_STREAM,
  STREAM_CLOSED,
} from "./frames.ts";

const KINDS: ReadonlyMap<number, ErrorKind> = new Map([
  [PROTOCOL_ERROR, "protocol"],
  [FLOW_CONTROL_ERROR, "protocol"],
  [STREAM_CLOSED, "protocol"],
  [FRAME_SIZE_ERROR, "protocol"],
  [COMPRESSION_ERROR, "protocol"],
  [HTTP_1_1_REQUIRED, "protocol"],
  // REFUSED_STREAM means that the target has not processed the request and will not.
  [REFUSED_STREAM, "refused"],
  [INADEQUATE_SECURITY, "tls"],
]);

export function kindOfCode(code: number): ErrorKind {
  return KINDS.get(code) ?? "reset";
}

/** Classifies a socket error. A TLS alert that rejects ALPN means that the target does not support HTTP/2. */
export function kindOfSocketError(error: Error): ErrorKind {
  const { code } = error as { code?: unknown };
  return code === "ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL" ? "version" : classify(error);
}
