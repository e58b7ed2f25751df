// Gives the failure of a request the `error` text and the `error_code` that k6 documents for it.

import type { Exchange } from "../../base/driver.ts";
import { SWITCHED_PROTOCOLS } from "../../protocols/http/h1/error-details.ts";

export interface Failure {
  readonly code: number;
  readonly message: string;
}

export const GENERIC = 1000;
export const INVALID_URL = 1020;
export const DECOMPRESSION = 1701;
const HTTP2_STREAM = 1630;
/** k6 has a code for each of HTTP/2's error codes up to this one. */
const LAST_HTTP2_CODE = 13;

export const TIMED_OUT: Failure = { code: 1050, message: "request timeout" };
/** k6 throws this whatever `throw` says, and records no sample of the request. */
export const SWITCHED: Failure = { code: GENERIC, message: "unsupported response status: 101 Switching Protocols" };

/** The arguments of a request are invalid. k6 gives such a request status 0 instead of throwing, unless told to throw. */
export class InvalidRequest extends Error {
  readonly code: number;

  constructor(message: string, code = 0) {
    super(message);
    this.code = code;
  }
}

/** These are matched against the reason of a failed exchange. A missing message means the reason itself. */
const BY_REASON: readonly (readonly [RegExp, number, string?])[] = [
  [/^ECONNREFUSED/, 1212, "dial: connection refused"],
  [/^ETIMEDOUT/, 1211, "dial: i/o timeout"],
  [/^ECONNRESET/, 1220, "read: connection reset by peer"],
  [/^EPIPE/, 1201, "write: broken pipe"],
  [/^ENOTFOUND|^ENODATA/, 1101, "lookup: no such host"],
  [/^IP .* is in a blacklisted range/, 1110, "ip is blacklisted"],
  [/^hostname .* is in a blocked pattern/, 1111, "hostname is blocked"],
  [/^connection closed during/, GENERIC, "unexpected EOF"],
  [/connection closed/, GENERIC, "EOF"],
  [/ALTNAME|HOSTNAME_MISMATCH/, 1311, "x509: certificate doesn't match hostname"],
  [/SELF_SIGNED|^UNABLE_TO_/, 1310, "x509: unknown authority"],
  [/does not speak TLS/, 1301, "tls: first record does not look like a TLS handshake"],
];

const BY_KIND: Readonly<Record<string, number>> = { refused: 1213, generator: 1213, dns: 1100, tls: 1300 };

export function failureOf(exchange: Exchange): Failure {
  const reason = exchange.reason();
  if (reason === SWITCHED_PROTOCOLS.reason) return SWITCHED;
  const { error, resetCode } = exchange;
  const [, code, message = reason] = BY_REASON.find(([pattern]) => pattern.test(reason)) ?? [];
  if (code !== undefined) return { code, message };
  if (error === "timeout") return TIMED_OUT;
  if (resetCode !== undefined)
    return { code: HTTP2_STREAM + (resetCode > LAST_HTTP2_CODE ? 0 : resetCode + 1), message };
  return { code: BY_KIND[error!] ?? GENERIC, message };
}

/** A response with an error status has the code 1000 plus that status. */
export function errorCodeOf(status: number, failure: Failure | null): number {
  return failure?.code ?? (status >= 400 ? GENERIC + status : 0);
}
