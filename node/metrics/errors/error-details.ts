// Defines the errors that several drivers share. An `ErrorDetail` holds the kind of an error and its reason.

import { REASON } from "../../common/reasons.ts";
import type { ErrorKind } from "../results.ts";

export interface ErrorDetail {
  readonly kind: ErrorKind;
  /**
   * Failures are counted by this text, so it contains nothing that differs between requests, such as a port, a time or
   * an id. If there is a standard code for the error, the text has the form `CODE: description`.
   */
  readonly reason: string;
  /** Node's error code, such as ECONNRESET, or a code of our own for an error that a runtime handles specially. */
  readonly errorCode?: string | undefined;
}

export function errorDetail(kind: ErrorKind, reason: string, errorCode?: string): ErrorDetail {
  return errorCode === undefined ? { kind, reason } : { kind, reason, errorCode };
}

/** Returns the error for a request that timed out during `phase`. */
export function timedOut(phase: string): ErrorDetail {
  return errorDetail("timeout", `timed out ${phase}`);
}

export const TIMED_OUT = {
  resolving: timedOut("resolving the host name"),
  connecting: errorDetail("timeout", REASON.connecting),
  handshaking: timedOut("in the TLS handshake"),
  queued: timedOut("waiting for a free connection"),
  sending: timedOut("sending the request"),
  waiting: timedOut("waiting for the response"),
  reading: timedOut("reading the response"),
} as const;

/** The target closed the connection cleanly. `closedDuring` picks one of these errors by the request's progress. */
export const CLOSED = errorDetail("reset", "connection closed without a response", "EOF");
const CLOSED_UNSENT = errorDetail("reset", "connection closed before the request was sent", "EOF");
const CLOSED_NEW = errorDetail("reset", `${REASON.closedNew} without a response`, "EOF");
const CLOSED_MIDWAY = errorDetail("reset", "connection closed during the response", "UNEXPECTED_EOF");

/**
 * Returns the error for a closed connection. A new one gets its own error, as the cause may be plain text sent to a TLS
 * port.
 */
export function closedDuring(
  request: { writtenMs: number; firstByteMs: number },
  isNewConnection: boolean,
): ErrorDetail {
  if (request.firstByteMs > 0) return CLOSED_MIDWAY;
  if (request.writtenMs === 0) return CLOSED_UNSENT;
  return isNewConnection ? CLOSED_NEW : CLOSED;
}

export const IDLE_CLOSE = errorDetail("idle_close", "idle connection closed just as the request was sent", "EOF");
export const CLIENT_CLOSED = errorDetail("reset", "the load thread closed its connections");
export const HELD_BACK = errorDetail("reset", "not sent again because the agent's lease had lapsed");
export const PLAIN_TO_TLS = errorDetail("protocol", REASON.plainToTls);

/** Returns true if the bytes start with a TLS alert, which is how some servers answer plain text (RFC 8446, 5.1). */
export function isTlsAlert(bytes: Uint8Array): boolean {
  return bytes[0] === 0x15 && bytes[1] === 0x03;
}

/** Text from a target or a library is cut to this length when it becomes part of a reason. */
const MAX_TEXT_CHARS = 100;
/** Only this many characters of a message are searched with `VALUES`, which limits the CPU time per failure. */
const MAX_SEARCHED_CHARS = 4 * MAX_TEXT_CHARS;

/** Matches quoted values, e-mail addresses, UUIDs, long words with a digit, numbers, and long runs of digits. */
const VALUES =
  /"[^"]*(?:"|$)|(?<!\w)'[^']*'|[\w.+-]+@[\w.-]+|\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b|\b(?=[a-z]*\d)[a-z\d]{12,}\b|(?<![a-z\d])\d(?:[\w.:-]*\w)?|\d{3,}/gi;

/** Turns an error message into a failure reason: one short line, in which `*` replaces whatever looks like a value. */
export function withoutValues(message: string): string {
  const line = message.slice(0, MAX_SEARCHED_CHARS).replace(VALUES, "*").replace(/\s+/g, " ").trim();
  return (line.length > MAX_TEXT_CHARS ? `${line.slice(0, MAX_TEXT_CHARS - 1)}…` : line).toWellFormed();
}
