// Derives the gRPC status code of a call that ended without one from the server. The rules are those of gRPC's own
// clients (grpc/grpc: doc/http-grpc-status-mapping.md, doc/statuscodes.md and doc/PROTOCOL-HTTP2.md).

import type { ErrorKind } from "../../metrics/results.ts";
import type { GrpcCode } from "../../plan/schema/grpc-codes.ts";
import { CANCEL, ENHANCE_YOUR_CALM, INADEQUATE_SECURITY, REFUSED_STREAM } from "../http/h2/frames.ts";

const BY_HTTP_STATUS: Readonly<Record<number, GrpcCode>> = {
  400: "INTERNAL",
  401: "UNAUTHENTICATED",
  403: "PERMISSION_DENIED",
  404: "UNIMPLEMENTED",
  429: "UNAVAILABLE",
  502: "UNAVAILABLE",
  503: "UNAVAILABLE",
  504: "UNAVAILABLE",
};

const BY_RESET_CODE: Readonly<Record<number, GrpcCode>> = {
  [CANCEL]: "CANCELLED",
  [ENHANCE_YOUR_CALM]: "RESOURCE_EXHAUSTED",
  [INADEQUATE_SECURITY]: "PERMISSION_DENIED",
  [REFUSED_STREAM]: "UNAVAILABLE",
};

/**
 * Errors of the load generator itself, such as a blocked target or running out of ports, get no gRPC code. Otherwise
 * such an error could satisfy a plan that expects the code.
 */
const BY_ERROR_KIND: Readonly<Partial<Record<ErrorKind, GrpcCode>>> = {
  timeout: "DEADLINE_EXCEEDED",
  refused: "UNAVAILABLE",
  reset: "UNAVAILABLE",
  dns: "UNAVAILABLE",
  tls: "UNAVAILABLE",
  version: "UNAVAILABLE",
  protocol: "INTERNAL",
  too_large: "RESOURCE_EXHAUSTED",
};

/** Returns the code of a response that has no `grpc-status`, which usually comes from a proxy. */
export function codeOfHttpStatus(status: number): GrpcCode {
  return BY_HTTP_STATUS[status] ?? "UNKNOWN";
}

/** Returns the code of a failed call, or null if it has none. `resetCode` is set if the target reset the stream. */
export function codeOfError(error: ErrorKind, resetCode: number | undefined): GrpcCode | null {
  return resetCode === undefined ? (BY_ERROR_KIND[error] ?? null) : (BY_RESET_CODE[resetCode] ?? "INTERNAL");
}
