// Lists the gRPC status codes and the HTTP status that each one is counted as (google/rpc/code.proto), and the
// headers that plans and the load engine must agree on.

/** The index of an entry is its numeric gRPC code. */
export const GRPC_CODES = [
  ["OK", 200],
  ["CANCELLED", 499],
  ["UNKNOWN", 500],
  ["INVALID_ARGUMENT", 400],
  ["DEADLINE_EXCEEDED", 504],
  ["NOT_FOUND", 404],
  ["ALREADY_EXISTS", 409],
  ["PERMISSION_DENIED", 403],
  ["RESOURCE_EXHAUSTED", 429],
  ["FAILED_PRECONDITION", 400],
  ["ABORTED", 409],
  ["OUT_OF_RANGE", 400],
  ["UNIMPLEMENTED", 501],
  ["INTERNAL", 500],
  ["UNAVAILABLE", 503],
  ["DATA_LOSS", 500],
  ["UNAUTHENTICATED", 401],
] as const;

export type GrpcCode = (typeof GRPC_CODES)[number][0];

const UNKNOWN_STATUS = 500;

export function numberOfCode(code: GrpcCode): number {
  return GRPC_CODES.findIndex(([name]) => name === code);
}

/** Returns the HTTP status for a gRPC code. A code that gRPC does not define counts as UNKNOWN. */
export function statusOfCode(code: number): number {
  return GRPC_CODES[code]?.[1] ?? UNKNOWN_STATUS;
}

/** Checks read the number of messages that a stream has received as if it were a header of this name. */
export const RECEIVED = ":messages";

/** The value of a `grpc-timeout` header may have at most eight digits. */
const MAX_TIMEOUT = 99_999_999;

export function timeoutText(timeoutMs: number): string {
  return timeoutMs <= MAX_TIMEOUT ? `${Math.ceil(timeoutMs)}m` : `${Math.ceil(timeoutMs / 1000)}S`;
}
