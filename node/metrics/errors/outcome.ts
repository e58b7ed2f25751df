// Classifies the error of a failed request as one of the fixed ERROR_KINDS, and builds the text of its reason.

import { getSystemErrorMessage } from "node:util";
import { codedReason, REASON } from "../../common/reasons.ts";
import type { ErrorKind } from "../results.ts";
import { CLOSED, type ErrorDetail, errorDetail, withoutValues } from "./error-details.ts";

/** An error whose kind and reason are already known where it is thrown. */
export class RequestError extends Error implements ErrorDetail {
  readonly kind: ErrorKind;
  readonly reason: string;
  readonly errorCode: string | undefined;

  /** Unlike the reason, the message may name the host and the address. */
  constructor(kind: ErrorKind, reason: string, errorCode?: string, message = reason) {
    super(message);
    this.reason = reason;
    this.errorCode = errorCode;
    this.name = "RequestError";
    this.kind = kind;
  }
}

const KIND_OF_CODE: ReadonlyMap<string, ErrorKind> = new Map(
  Object.entries<ErrorKind>({
    ETIMEDOUT: "timeout",
    UND_ERR_CONNECT_TIMEOUT: "timeout",
    UND_ERR_HEADERS_TIMEOUT: "timeout",
    UND_ERR_BODY_TIMEOUT: "timeout",
    ECONNREFUSED: "refused",
    // An unreachable target counts as refused: the failure is just as final, and the generator did not cause it.
    EHOSTUNREACH: "refused",
    ENETUNREACH: "refused",
    ECONNRESET: "reset",
    ECONNABORTED: "reset",
    EPIPE: "reset",
    UND_ERR_SOCKET: "reset",
    ENOTFOUND: "dns",
    ENODATA: "dns",
    ESERVFAIL: "dns",
    EPROTO: "tls",
    ERR_TLS_CERT_ALTNAME_INVALID: "tls",
    DEPTH_ZERO_SELF_SIGNED_CERT: "tls",
    SELF_SIGNED_CERT_IN_CHAIN: "tls",
    HOSTNAME_MISMATCH: "tls",
    INVALID_CA: "tls",
    INVALID_PURPOSE: "tls",
    PATH_LENGTH_EXCEEDED: "tls",
    // Node gives this code to the verification errors that it has no name for, such as a key that is too small.
    UNSPECIFIED: "tls",
    UND_ERR_HEADERS_OVERFLOW: "protocol",
    UND_ERR_RES_CONTENT_LENGTH_MISMATCH: "protocol",
    UND_ERR_RES_EXCEEDED_MAX_SIZE: "too_large",
    // Running out of ports, file descriptors or memory is a limit of the generator, not a failure of the target.
    EADDRNOTAVAIL: "generator",
    EADDRINUSE: "generator",
    EMFILE: "generator",
    ENFILE: "generator",
    ENOBUFS: "generator",
    ENOMEM: "generator",
  }),
);

/** Large families of error codes are matched by prefix. */
const KIND_OF_PREFIX: readonly (readonly [string, ErrorKind])[] = [
  ["EAI_", "dns"],
  ["HPE_", "protocol"],
  ["ERR_TLS_", "tls"],
  ["ERR_SSL_", "tls"],
  ["ERR_OSSL_", "tls"],
  ["CERT_", "tls"],
  ["CRL_", "tls"],
  ["ERROR_IN_C", "tls"],
  ["UNABLE_TO_", "tls"],
];

/**
 * Returns the kind of an error from Node or undici. Wrapped errors are classified by their cause, and aggregate errors
 * by their first error.
 */
export function classify(error: unknown, depth = 0): ErrorKind {
  if (error instanceof RequestError) return error.kind;
  if (!(error instanceof Error) || depth > 4) return "other";
  const { code } = error as { code?: unknown };
  if (typeof code === "string") {
    const kind = KIND_OF_CODE.get(code) ?? KIND_OF_PREFIX.find(([prefix]) => code.startsWith(prefix))?.[1];
    if (kind !== undefined) return kind;
  }
  if (error.name === "HTTPParserError") return "protocol";
  const inner = error instanceof AggregateError ? error.errors[0] : error.cause;
  return inner === undefined ? "other" : classify(inner, depth + 1);
}

const NO_TLS = "the target does not speak TLS on this port";

/** These descriptions replace messages that name the host or that would mean little to a user. */
const DESCRIPTIONS: ReadonlyMap<string, string> = new Map([
  ["ENOTFOUND", "the host name does not resolve"],
  ["EAI_AGAIN", "the DNS server did not answer"],
  ["EADDRNOTAVAIL", "no local port or address is available"],
  ["ERR_TLS_CERT_ALTNAME_INVALID", "the certificate is for another host name"],
  ["ERR_SSL_WRONG_VERSION_NUMBER", NO_TLS],
  ["ERR_SSL_PACKET_LENGTH_TOO_LONG", NO_TLS],
]);

/** Returns the kind and the reason of an error from Node or undici. */
export function errorOf(error: unknown): ErrorDetail {
  if (error instanceof RequestError) return error;
  if ((error as { code?: unknown } | null)?.code === "UND_ERR_SOCKET") return CLOSED;
  const inner = innermost(error);
  if (inner instanceof RequestError) return errorDetail(classify(error), inner.reason, inner.errorCode);
  const code = (inner as { code?: unknown } | null)?.code;
  return errorDetail(classify(error), reasonOf(inner), typeof code === "string" ? code : undefined);
}

function innermost(error: unknown, depth = 0): unknown {
  if (!(error instanceof Error)) return error;
  const hasCode = typeof (error as { code?: unknown }).code === "string";
  const inner: unknown = error instanceof AggregateError ? error.errors[0] : hasCode ? null : error.cause;
  return inner instanceof Error && depth < 4 ? innermost(inner, depth + 1) : error;
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return withoutValues(String(error));
  const { code } = error as { code?: unknown };
  // undici's message is a fixed sentence followed by the actual parser error in parentheses.
  const flaw = error.name === "HTTPParserError" ? /\((.+)\)/.exec(error.message)?.[1] : undefined;
  if (flaw !== undefined) return `malformed response: ${flaw}`;
  if (typeof code !== "string") return withoutValues(error.message) || error.name;
  const { syscall, address } = error as { syscall?: unknown; address?: unknown };
  if (syscall === "bind" && code === "EADDRNOTAVAIL") return `${REASON.noSourceAddress} ${String(address)}`;
  if (syscall === "bind" && code === "EINVAL")
    return `the source address ${String(address)} cannot reach the target; both must be IPv4, or both IPv6`;
  return codedReason(code, DESCRIPTIONS.get(code) ?? descriptionOf(error));
}

/** Describes an error. `error.message` is the last resort, as it may contain an address, a port or OpenSSL's thread id. */
function descriptionOf(error: Error & { errno?: unknown; reason?: unknown }): string {
  if (typeof error.errno === "number" && error.errno < 0) return getSystemErrorMessage(error.errno);
  if (typeof error.reason === "string") return error.reason;
  // Node appends advice about its own options to some verification errors.
  return withoutValues(error.message.split(";", 1)[0]!);
}
