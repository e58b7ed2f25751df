// Describes a response that counts as a failure, with the reason phrase of its status and the start of its body.

import { decompressedStart } from "../../bodies/content-coding.ts";
import { PLAIN_TO_TLS } from "../../metrics/errors/error-details.ts";
import type { Exchange } from "../contract/driver.ts";
import { SAMPLE_BYTES } from "./limits.ts";

// An import would make Node load its own client for WebSockets too.
const { STATUS_CODES } = process.getBuiltinModule("node:http");

const BAD_REQUEST = 400;
/** For this status and higher, the body's start is kept for the failure report, even if bodies are discarded. */
export const FIRST_SAMPLED_STATUS = 400;

/** nginx, Go and Apache answer plain HTTP on a TLS port with status 400 and these words. */
const SAYS_TLS_PORT = /plain HTTP request was sent to HTTPS port|HTTP request to an HTTPS server|plain HTTP to an SSL/;
const SEARCHED_BYTES = 512;

/** Returns the standard reason phrase. The target's own phrase is not used, because it may differ every time. */
export function reasonOfStatus(status: number, bodyStart: Buffer): string {
  if (status === 0) return "no response";
  const phrase = STATUS_CODES[status] ?? "Nonstandard Status";
  return status === BAD_REQUEST && saysTlsPort(bodyStart) ? `${phrase}: ${PLAIN_TO_TLS.reason}` : phrase;
}

/** Returns true if the start of a response says that plain text was sent to a TLS port. */
export function saysTlsPort(bytes: Buffer): boolean {
  return SAYS_TLS_PORT.test(bytes.toString("latin1", 0, SEARCHED_BYTES));
}

/** Returns `start` followed by a copy of the next piece of the body, cut off at `SAMPLE_BYTES`. */
export function extendedStart(start: Buffer, bytes: Buffer, from: number, to: number): Buffer {
  const length = Math.min(SAMPLE_BYTES, start.length + to - from);
  return length === start.length ? start : Buffer.concat([start, bytes.subarray(from, to)], length);
}

/** Returns the decompressed start of a body, of which `bytes` may be only the first part. */
export function sampleOf(bytes: Buffer, response: Pick<Exchange, "header">): Buffer {
  if (bytes.length === 0) return bytes;
  return decompressedStart(bytes, response.header("content-encoding")).subarray(0, SAMPLE_BYTES);
}
