// Judges a package's request that has not ended by itself. Only the package knows whether it meant that to happen.

import { errorDetail, type ErrorDetail } from "../../metrics/errors/error-details.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";

const STREAM_TYPES = /event-stream|ndjson|jsonl|json-seq|stream\+json|x-mixed-replace/i;

const GIVEN_UP = errorDetail("timeout", "the client gave up waiting for the response");
const GIVEN_UP_READING = errorDetail("timeout", "the client gave up reading the response");

/** Returns true for a response whose type says that it may stay open on purpose. */
export function isEndless(response: Pick<Exchange, "header">): boolean {
  return STREAM_TYPES.test(response.header("content-type") ?? "");
}

/**
 * Returns the error of a request that its client has cancelled, or null if it counts as answered.
 *
 * Clients implement their timeouts by cancelling, so that is a timeout before the response begins. Otherwise a target that
 * hangs would pass every threshold. After that, a plain abort says that the client does not need the rest.
 */
export function cancellationOf({ status }: Pick<Exchange, "status">, reason: unknown): ErrorDetail | null {
  if (status === 0) return GIVEN_UP;
  const { name = "AbortError" } = Object(Object(reason).cause ?? reason);
  return name === "AbortError" ? null : GIVEN_UP_READING;
}
