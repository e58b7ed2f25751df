// Avoids sending requests on idle connections that the target is about to close, and recognises requests that still
// fail because of an idle timeout.

import type { Socket } from "node:net";
import { type ErrorDetail, IDLE_CLOSE } from "../../metrics/errors/error-details.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { isClosedByTarget } from "../../net/socket.ts";
import {
  IDLE_CLOSE_SLACK_MS,
  MAX_IDLE_MARGIN_MS,
  MAX_ROUND_TRIP_MS,
  MIN_IDLE_MS,
  MIN_OUTLIVED_MS,
  RESET_MEMORY_MS,
} from "./limits.ts";

const NEVER = Number.POSITIVE_INFINITY;

/** The target's idle timeout, as estimated from the connections of one pool. */
export class IdleTimeout {
  /** The shortest idle time after which the target closed a connection. Reset if another stays open clearly longer. */
  learntMs = NEVER;
  /** The longest idle time that a connection is known to have survived. */
  survivedMs = 0;
  /** An upper bound on the round-trip time: the duration of the fastest TCP handshake or response so far. */
  roundTripMs = MAX_ROUND_TRIP_MS;
  /** When a request last failed because the target closed a connection for a reason other than idleness. */
  resetMs = -NEVER;
  /**
   * An idle connection that is kept open, unused, to check that `learntMs` is right. A restart of the target looks like
   * an idle timeout, and a wrong estimate would make the pool open needless connections for the rest of the run.
   */
  witness: IdleTracker | null = null;
  /** What the target does with a connection after a response for which `mayCloseSilently` is true. */
  afterStream: "unknown" | "watching" | "keeps" | "closes" = "unknown";

  /** Returns how long a connection may be idle and still be reused: the target's `timeoutMs` minus a safety margin. */
  limitOf(timeoutMs: number): number {
    return timeoutMs - Math.min(MAX_IDLE_MARGIN_MS, timeoutMs / 4 + this.roundTripMs);
  }

  /** Called when a connection is still open after `idleMs` of idleness. Discards `learntMs` if it is clearly too short. */
  onOpenAfter(idleMs: number): void {
    if (!isClearlyLonger(idleMs, this.learntMs)) return;
    this.learntMs = NEVER;
    this.survivedMs = Math.max(this.survivedMs, idleMs);
    this.witness = null;
  }

  onClosedAfter(idleMs: number): void {
    this.learntMs = Math.min(this.learntMs, idleMs);
    this.survivedMs = Math.min(this.survivedMs, idleMs);
  }
}

function isClearlyLonger(idleMs: number, thanMs: number): boolean {
  return idleMs > thanMs + Math.max(MIN_OUTLIVED_MS, thanMs / 4);
}

const BUSY = 0;
const IDLE = 1;
/** The state of a previously idle connection between writing a request and receiving the first response byte. */
const WOKEN = 2;
const CLOSED = 3;

/** Tracks when one connection is idle. All times are monotonic milliseconds. */
export class IdleTracker {
  readonly #timeout: IdleTimeout;
  #state = BUSY;
  #sinceMs = 0;
  #wokenMs = 0;
  /** The timeout in the target's last `keep-alive` header. */
  #announcedMs = NEVER;
  /** The `idleTimeout` of the last request's scenario, or 0 if it has none. */
  #plannedMs = 0;

  constructor(timeout: IdleTimeout) {
    this.#timeout = timeout;
  }

  onConnected(handshakeMs: number): void {
    this.#timeout.roundTripMs = Math.min(this.#timeout.roundTripMs, handshakeMs);
  }

  onWritten(nowMs: number, plannedMs = 0): void {
    this.#plannedMs = plannedMs;
    if (this.#state !== IDLE) return;
    this.#state = WOKEN;
    this.#wokenMs = nowMs;
  }

  /** Called when a response begins, with the time since its request was written. */
  onResponse(waitedMs: number): void {
    if (waitedMs > 0 && waitedMs < this.#timeout.roundTripMs) this.#timeout.roundTripMs = waitedMs;
    if (this.#state !== WOKEN) return;
    this.#state = BUSY;
    const idleMs = this.#wokenMs - this.#sinceMs;
    if (idleMs > this.#timeout.survivedMs) this.#timeout.survivedMs = idleMs;
  }

  /** Called when the last request has left the connection. `keepAliveSeconds` is -1 if no timeout was announced. */
  onIdle(nowMs: number, keepAliveSeconds = -1): void {
    if (this.#state === CLOSED) return;
    this.#state = IDLE;
    this.#sinceMs = nowMs;
    if (keepAliveSeconds >= 0) this.#announcedMs = keepAliveSeconds * 1000;
  }

  /** Called when the connection is closed. If the target closed it, `onLost` must be called first. */
  onClosed(): void {
    this.#state = CLOSED;
    if (this.#timeout.witness === this) this.#timeout.witness = null;
  }

  /** Returns true if the plan's `idleTimeout` has not yet elapsed, so the idle connection should stay open. */
  isWanted(nowMs: number): boolean {
    return nowMs - this.#sinceMs < this.#plannedMs;
  }

  /** Returns false if the connection has been idle for too long to carry a request with this `idleTimeout`. */
  isFresh(nowMs: number, plannedMs = NEVER): boolean {
    if (this.#state !== IDLE) return this.#state !== CLOSED;
    const timeout = this.#timeout;
    const idleMs = Math.max(0, nowMs - this.#sinceMs);
    if (idleMs >= plannedMs || idleMs >= timeout.limitOf(this.#announcedMs)) return false;
    if (idleMs < timeout.limitOf(timeout.learntMs)) return true;
    timeout.onOpenAfter(nowMs - (timeout.witness ?? this).#sinceMs);
    return timeout.learntMs === NEVER;
  }

  /** Returns true if the connection is idle and the target's close has arrived, which Node has yet to report. */
  findsClosed(socket: Socket, nowMs: number): boolean {
    if (this.#state !== IDLE || !isClosedByTarget(socket, this.#timeout.resetMs > -NEVER)) return false;
    this.onLost("reset", nowMs);
    this.onClosed();
    return true;
  }

  /** Tries to keep this stale connection open to verify the estimated idle timeout. Returns true if it must stay open. */
  becomesWitness(): boolean {
    if (this.#state !== IDLE || this.#timeout.learntMs === NEVER) return false;
    return (this.#timeout.witness ??= this) === this;
  }

  /** Updates the estimated timeout when the connection is lost. Returns "idle_close" for an idle timeout, or `kind`. */
  onLost(kind: ErrorKind, nowMs: number): ErrorKind {
    const state = this.#state;
    const timeout = this.#timeout;
    if (kind !== "reset" || state === CLOSED) return kind;
    if (state === IDLE) {
      const idleMs = nowMs - this.#sinceMs;
      if (timeout.witness === this) timeout.onOpenAfter(idleMs);
      if (idleMs >= MIN_IDLE_MS) timeout.onClosedAfter(idleMs);
      return kind;
    }
    if (state === WOKEN && this.#isIdleClose(nowMs)) {
      timeout.onClosedAfter(this.#wokenMs - this.#sinceMs);
      return "idle_close";
    }
    timeout.resetMs = nowMs;
    return kind;
  }

  /** Calls `onLost`, and returns `IDLE_CLOSE` in place of `errorDetail` if an idle timeout caused the close. */
  errorOnLost(errorDetail: ErrorDetail, nowMs: number): ErrorDetail {
    return this.onLost(errorDetail.kind, nowMs) === "idle_close" ? IDLE_CLOSE : errorDetail;
  }

  /** Returns true if the target's idle timeout explains a close that came within a round trip of writing the request. */
  #isIdleClose(nowMs: number): boolean {
    const { roundTripMs, survivedMs, resetMs } = this.#timeout;
    const idleMs = this.#wokenMs - this.#sinceMs;
    const isAtOnce = nowMs - this.#wokenMs <= roundTripMs + IDLE_CLOSE_SLACK_MS;
    return (
      idleMs >= MIN_IDLE_MS && isAtOnce && !isClearlyLonger(survivedMs, idleMs) && nowMs - resetMs > RESET_MEMORY_MS
    );
  }
}

/** Returns the timeout that the value of a `keep-alive` header announces, or -1 if it announces none. */
export function keepAliveSecondsOf(value: string): number {
  const match = /(?:^|[,;\s])timeout=(\d{1,6})(?:$|[,;\s])/i.exec(value);
  return match === null ? -1 : Number(match[1]);
}
