// Decides whether an interrupted request was simply still in flight, or had waited so long that the target must be
// hanging.

import { REASON } from "../../common/reasons.ts";
import type { Call, Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import type { SessionContext } from "./context.ts";

/**
 * A request is overdue once its wait exceeds all three limits below. Lower values would fail a healthy target whose
 * slower responses were cut off by the end of the run. Higher values would miss a hang if `gracefulStop` is short.
 */
const MIN_WAIT_MS = 2000;
const TIMES_THE_SLOWEST = 2;
const TIMES_THE_MEAN = 5;
/** If no response has arrived yet to compare with, a request is overdue after this time. */
const MIN_WAIT_WITHOUT_ANSWER_MS = 5000;

const NO_BODY = Buffer.alloc(0);

/** Holds how long the answered requests of one scenario have taken in this thread. */
export class Answers {
  #count = 0;
  #sumMs = 0;
  #maxMs = 0;

  add(durationMs: number): void {
    this.#count++;
    this.#sumMs += durationMs;
    if (durationMs > this.#maxMs) this.#maxMs = durationMs;
  }

  isOverdue(waitedMs: number): boolean {
    if (this.#count === 0) return waitedMs > MIN_WAIT_WITHOUT_ANSWER_MS;
    const meanMs = this.#sumMs / this.#count;
    return waitedMs > Math.max(MIN_WAIT_MS, TIMES_THE_SLOWEST * this.#maxMs, TIMES_THE_MEAN * meanMs);
  }
}

const byContext = new WeakMap<SessionContext, Answers>();

export function answersOf(context: SessionContext): Answers {
  return byContext.getOrInsertComputed(context, () => new Answers());
}

/** Returns true for an event stream or a gRPC stream. */
export function isStream(protocol: string, { onBody }: PreparedRequest, call: Call | null): boolean {
  return protocol === "sse" || onBody !== undefined || call?.isStream === true;
}

/** Returns the result of a request that waited too long. `aborted` is the driver's partial result, if there is one. */
export function timedOut(aborted: Exchange | null | undefined, startMs: number, endMs: number): Exchange {
  return {
    status: 0,
    error: "timeout",
    reason: () => `${REASON.unanswered} when its iteration was interrupted`,
    sample: () => NO_BODY,
    header: () => null,
    body: NO_BODY,
    startMs,
    // Scripts time a request from `writtenMs`, so set it to the start to include the wait for a connection.
    writtenMs: startMs,
    firstByteMs: 0,
    endMs,
    bytesSent: aborted?.bytesSent ?? 0,
    bytesReceived: aborted?.bytesReceived ?? 0,
  };
}
