// Holds back a run's requests while the agent has no lease (permission to send load), and after a stop. Running
// iterations wait here.

import { monotonicMs } from "../../timing/clock.ts";

/** An iteration that has a request to send once the gate opens. */
export interface Waiter {
  resume(): void;
}

export class Gate {
  /** True once the run was stopped. What is interrupted from then on says nothing about the target or the test. */
  isStopped = false;
  readonly #isOpen: (monotonic?: number) => boolean;
  readonly #wake: () => void;
  readonly #waiting = new Set<Waiter>();
  #closedSinceMs = Number.NEGATIVE_INFINITY;

  /** `wake` schedules the run's next `turn` call, which calls `release` if the gate has opened. */
  constructor(isOpen: (monotonic?: number) => boolean, wake: () => void) {
    this.#isOpen = isOpen;
    this.#wake = wake;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /**
   * Returns true if a request may be sent right now. A caller that has just read the monotonic clock can pass the time.
   */
  isOpen(monotonic?: number): boolean {
    return this.#isOpen(monotonic);
  }

  /**
   * Returns true if the gate has stayed closed for `ms` since an earlier call found it closed. A thread that resumes
   * after a pause thus gives its agent that long to renew the lease, however long the pause was.
   */
  hasBeenClosedFor(ms: number): boolean {
    const nowMs = monotonicMs();
    // A lease that covers the earlier instant shows that the gate has been open since.
    if (this.#isOpen(this.#closedSinceMs)) this.#closedSinceMs = nowMs;
    return nowMs - this.#closedSinceMs >= ms;
  }

  wait(waiter: Waiter): void {
    this.#waiting.add(waiter);
    this.#wake();
  }

  leave(waiter: Waiter): void {
    this.#waiting.delete(waiter);
  }

  /** Schedules the run's next `turn` call without adding a waiter, for callers that track their own pending work. */
  wake(): void {
    this.#wake();
  }

  /** Forgets the waiters of a gate that will not open again, and returns their number. */
  refuseAll(): number {
    const { size } = this.#waiting;
    this.#waiting.clear();
    return size;
  }

  /** Resumes at most `limit` waiters in arrival order. Returns true if waiters remain. */
  release(limit: number): boolean {
    let released = 0;
    // The loop runs over a copy, because a resumed waiter may reach its next request and wait again.
    for (const waiter of Array.from(this.#waiting)) {
      if (released++ >= limit || !this.isOpen()) break;
      this.#waiting.delete(waiter);
      waiter.resume();
    }
    return this.#waiting.size > 0;
  }
}
