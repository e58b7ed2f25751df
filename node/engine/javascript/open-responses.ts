// Judges a package's request that has not ended by itself. Only the package knows whether it meant that to happen.

import { errorDetail, type ErrorDetail } from "../../metrics/errors/error-details.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";
import { monotonicMs } from "../../timing/clock.ts";

const STREAM_TYPES =
  /event-?stream|ndjson|jsonl|json-seq|stream\+json|x-mixed-replace|application\/(?:connect\+|grpc-web)|stream=watch/i;
const TIMEOUT_CODES = /TIMEOUT|TIMEDOUT|ECONNABORTED/;
/** A body is steady if it has had this many pieces, and the next is not overdue by more than this many usual gaps. */
const MIN_STEADY_PIECES = 3;
const MAX_STEADY_GAPS = 3;

const GIVEN_UP = errorDetail("timeout", "the client gave up waiting for the response");
const GIVEN_UP_READING = errorDetail("timeout", "the client gave up reading the response");

/** Returns true for a response whose type says that it may stay open on purpose. */
export function isEndless(response: Pick<Exchange, "header">): boolean {
  return STREAM_TYPES.test(response.header("content-type") ?? "");
}

/**
 * Returns the error of a request that its client has cancelled, or null if it counts as answered.
 *
 * Clients implement their timeouts by cancelling, so that is a timeout while they wait for the response or for its body.
 * Otherwise a target that hangs would pass every threshold. But one always waits for a stream of events, and must cancel it.
 */
export function cancellationOf(
  response: Pick<Exchange, "status" | "header">,
  reason: unknown,
  wasWaiting: boolean,
  pace: Pace,
): ErrorDetail | null {
  if (response.status === 0) return GIVEN_UP;
  const { name, code } = Object(Object(reason).cause ?? reason);
  const isTimeout = name === "TimeoutError" || TIMEOUT_CODES.test(String(code));
  // Streams of tokens and of log lines are often plain text, and only their steady pieces tell them from a hanging body.
  const isText =
    /^text\/plain/i.test(response.header("content-type") ?? "") && response.header("content-length") === null;
  const isStream = isEndless(response) || (isText && pace.isSteady);
  return isTimeout || (wasWaiting && !isStream) ? GIVEN_UP_READING : null;
}

/** Tells whether the pieces of a body are still coming as they have so far. */
export class Pace {
  #pieces = 0;
  #firstMs = 0;
  #lastMs = 0;

  get isSteady(): boolean {
    const meanGapMs = (this.#lastMs - this.#firstMs) / (this.#pieces - 1);
    return this.#pieces >= MIN_STEADY_PIECES && monotonicMs() - this.#lastMs <= MAX_STEADY_GAPS * meanGapMs;
  }

  addPiece(): void {
    this.#lastMs = monotonicMs();
    if (this.#pieces++ === 0) this.#firstMs = this.#lastMs;
  }
}

let turn = 0;
let isEndDue = false;

/** Ends the present turn. That happens by itself once the thread has read its sockets. */
export function endTurn(): void {
  turn++;
  isEndDue = false;
}

/** Tells whether code runs in reaction to a piece of a response. A client that cancels then has seen enough. */
export class Delivery {
  #turn = -1;

  get isUnderWay(): boolean {
    return this.#turn === turn;
  }

  begin(): void {
    this.#turn = turn;
    if (!isEndDue) setImmediate(endTurn);
    isEndDue = true;
  }
}
