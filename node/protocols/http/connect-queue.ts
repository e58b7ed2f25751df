// Queues the requests to one origin that found no free connection. Each request waits until a new connection may be
// opened for it, or until an existing connection becomes free.

import type { Socket } from "node:net";
import { performance } from "node:perf_hooks";
import type { ErrorDetail } from "../../metrics/errors/error-details.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { HttpCall } from "./call.ts";
import { HANDSHAKE_IDLE_MS, HANDSHAKE_MS, MAX_HANDSHAKES } from "./limits.ts";

/** Gives the current time and the total time that this thread's event loop has been idle. */
export interface ThreadClock {
  nowMs(): number;
  idleMs(): number;
}

const THREAD_CLOCK: ThreadClock = { nowMs: monotonicMs, idleMs: () => performance.eventLoopUtilization().idle };

const alwaysFits = (): boolean => true;

/** A TLS handshake. It counts against `MAX_HANDSHAKES` until it ends, or until it is only waiting for the target. */
interface Handshake {
  readonly beganMs: number;
  /** The thread's total idle time when the handshake began. */
  readonly idleMs: number;
  isOver: boolean;
}

/**
 * Limits concurrent TLS handshakes, which cost about a millisecond of CPU each. Without a limit, every request that
 * becomes due during the first handshakes would start another one and prolong the stall. Once the thread has been idle
 * during a handshake, that handshake no longer counts towards the limit, so a slow target gets the full load.
 */
export class ConnectQueue<C extends HttpCall> {
  readonly #isTls: boolean;
  readonly #open: (call: C) => void;
  readonly #clock: ThreadClock;
  /** The handshakes in the order in which they began, including some that no longer count. */
  readonly #handshakes: Handshake[] = [];
  #activeHandshakes = 0;
  readonly #waiting: C[] = [];
  #timer: NodeJS.Timeout | null = null;

  /** `open` starts a connection for a request. Without TLS it is called at once, and no request is queued. */
  constructor(isTls: boolean, open: (call: C) => void, clock = THREAD_CLOCK) {
    this.#isTls = isTls;
    this.#open = open;
    this.#clock = clock;
  }

  /** True if the queue is empty. A request that has already ended stays in the queue until it reaches the front. */
  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Opens a connection for the request now, or queues the request if too many handshakes are in progress. */
  enqueue(call: C): void {
    if (this.#mayOpen()) return this.#open(call);
    this.#waiting.push(call);
    this.#arm();
  }

  /** Counts a new socket's TLS handshake against the limit until the handshake completes or the socket closes. */
  trackHandshake(socket: Socket): void {
    if (!this.#isTls) return;
    const handshake: Handshake = { beganMs: this.#clock.nowMs(), idleMs: this.#clock.idleMs(), isOver: false };
    this.#handshakes.push(handshake);
    this.#activeHandshakes++;
    const over = (): void => {
      this.#stopCounting(handshake);
      this.#drain();
    };
    socket.once("secureConnect", over);
    socket.once("close", over);
  }

  /** Removes and returns the first waiting request. Returns null if there is none or if `fits` rejects it. */
  next(fits: (call: C) => boolean = alwaysFits): C | null {
    for (let call = this.#waiting[0]; call !== undefined; call = this.#waiting[0]) {
      if (!call.isSettled && !fits(call)) return null;
      this.#waiting.shift();
      if (!call.isSettled) return call;
    }
    return null;
  }

  /** Fails all queued requests with the given error. */
  fail(errorDetail: ErrorDetail): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    for (const call of this.#waiting.splice(0)) call.fail(errorDetail);
  }

  #mayOpen(): boolean {
    if (!this.#isTls) return true;
    const beganMs = this.#clock.nowMs() - HANDSHAKE_MS;
    const idleMs = this.#clock.idleMs() - HANDSHAKE_IDLE_MS;
    for (let first = this.#handshakes[0]; first !== undefined; first = this.#handshakes[0]) {
      if (!first.isOver && first.beganMs > beganMs && first.idleMs > idleMs) break;
      this.#handshakes.shift();
      this.#stopCounting(first);
    }
    return this.#activeHandshakes < MAX_HANDSHAKES;
  }

  #stopCounting(handshake: Handshake): void {
    if (handshake.isOver) return;
    handshake.isOver = true;
    this.#activeHandshakes--;
  }

  #drain(): void {
    while (this.#waiting.length > 0 && this.#mayOpen()) {
      const call = this.next();
      if (call !== null) this.#open(call);
    }
  }

  /** Starts the poll timer. The timer is unreferenced, because the connections keep the process alive. */
  #arm(): void {
    this.#timer ??= setTimeout(() => this.#poll(), HANDSHAKE_IDLE_MS).unref();
  }

  #poll(): void {
    this.#timer = null;
    this.#drain();
    if (this.#waiting.length > 0) this.#arm();
  }
}
