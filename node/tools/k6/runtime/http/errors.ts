// Maps a failed request to the `error` text and the `error_code` that k6 documents for that failure.

import type { Exchange } from "../../../../protocols/contract/driver.ts";

export interface Failure {
  readonly code: number;
  readonly message: string;
}

export const GENERIC = 1000;
export const INVALID_URL = 1020;
export const DECOMPRESSION = 1701;
const HTTP2_STREAM = 1630;
/** k6 has its own error code for each HTTP/2 error code from 0 up to this value. */
const LAST_HTTP2_CODE = 13;

export const TIMED_OUT: Failure = { code: 1050, message: "request timeout" };
/** The failure for status 101. k6 throws it regardless of the `throw` option, and does not record the request. */
export const SWITCHED: Failure = { code: GENERIC, message: "unsupported response status: 101 Switching Protocols" };

/** Thrown for invalid request arguments. As in k6, the script gets a response with status 0 unless `throw` is set. */
export class InvalidRequest extends Error {
  readonly code: number;

  constructor(message: string, code = 0) {
    super(message);
    this.code = code;
  }
}

/** Maps the `errorCode` of a failed exchange to k6's error. Patterns are used since Node has many similar codes. */
const BY_CODE: readonly (readonly [RegExp, Failure])[] = [
  [/^ECONNREFUSED$/, { code: 1212, message: "dial: connection refused" }],
  [/^ETIMEDOUT$/, { code: 1211, message: "dial: i/o timeout" }],
  [/^ECONNRESET$/, { code: 1220, message: "read: connection reset by peer" }],
  [/^EPIPE$/, { code: 1201, message: "write: broken pipe" }],
  [/^(ENOTFOUND|ENODATA)$/, { code: 1101, message: "lookup: no such host" }],
  [/^BLACKLISTED_IP$/, { code: 1110, message: "ip is blacklisted" }],
  [/^BLOCKED_HOSTNAME$/, { code: 1111, message: "hostname is blocked" }],
  [/^UNEXPECTED_EOF$/, { code: GENERIC, message: "unexpected EOF" }],
  [/^EOF$/, { code: GENERIC, message: "EOF" }],
  [/^SWITCHED_PROTOCOLS$/, SWITCHED],
  [/ALTNAME|HOSTNAME_MISMATCH/, { code: 1311, message: "x509: certificate doesn't match hostname" }],
  [/SELF_SIGNED|^UNABLE_TO_/, { code: 1310, message: "x509: unknown authority" }],
  [
    /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/,
    { code: 1301, message: "tls: first record does not look like a TLS handshake" },
  ],
];

/** k6 has this code for an alert of the server, and no code for other TLS errors, such as an expired certificate. */
const TLS_ALERT = 1010;

const BY_KIND: Readonly<Record<string, number>> = { refused: 1213, generator: 1213, dns: 1100 };

export function failureOf(exchange: Exchange): Failure {
  const { error, errorCode = "", resetCode } = exchange;
  const known = BY_CODE.find(([pattern]) => pattern.test(errorCode));
  if (known !== undefined) return known[1];
  const message = exchange.reason();
  if (error === "timeout") return TIMED_OUT;
  if (resetCode !== undefined)
    return { code: HTTP2_STREAM + (resetCode > LAST_HTTP2_CODE ? 0 : resetCode + 1), message };
  if (errorCode === "OVER_BUDGET") return { code: GENERIC, message };
  if (error === "tls" && errorCode.includes("_ALERT_")) return { code: TLS_ALERT, message };
  return { code: BY_KIND[error!] ?? GENERIC, message };
}

/** A response with an error status has the code 1000 plus that status. */
export function errorCodeOf(status: number, failure: Failure | null): number {
  return failure?.code ?? (status >= 400 ? GENERIC + status : 0);
}
