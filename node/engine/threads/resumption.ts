// Keeps a run that has lost its lease from resuming with an expired token.
//
// Nobody renews the result of the setup without a lease, so it may be long overdue when the lease returns. The run then takes
// the lease to be still lapsed, until a renewal has passed or a few seconds are over. Other runs of the thread do not wait.

import { MAX_RENEWAL_WAIT_MS } from "../../plan/phase-limits.ts";
import { type Lease, MAX_KEPT_GAP_MS } from "../../plan/schedule/lease.ts";
import type { Iteration } from "../session/runner.ts";

/** The manual asks for a token that lives for two intervals, so an iteration with a younger one may go on. */
const MAX_INTERVALS = 2;

/** All times are swarm time. */
export class Resumption {
  /** When the attempt began whose result the VUs get. */
  #setupDataAtMs: number;
  /** The same for each iteration that was in flight when its result was replaced. */
  readonly #replaced = new WeakMap<Iteration, number>();
  readonly #everyMs: number;
  /** The agent's lease when the run last followed it, and the time from which the run has done so without a gap. */
  #followed: Lease;
  #resumedAtMs = Number.NEGATIVE_INFINITY;
  #waitsSinceMs: number | null = null;

  constructor(everyMs: number, setupDataAtMs: number, lease: Lease) {
    this.#everyMs = everyMs;
    this.#setupDataAtMs = setupDataAtMs;
    this.#followed = lease;
  }

  /** Takes the time of the newest result. `inFlight` returns the iterations that have begun before it. */
  takeResult(setupDataAtMs: number, inFlight: () => readonly Iteration[]): void {
    if (setupDataAtMs === this.#setupDataAtMs) return;
    for (const iteration of inFlight()) this.#replaced.getOrInsert(iteration, this.#setupDataAtMs);
    this.#setupDataAtMs = setupDataAtMs;
  }

  /** Returns true if an iteration has a result that has been replaced, and is too old to be sent. */
  isOutdated(iteration: Iteration, nowMs: number): boolean {
    return (this.#replaced.get(iteration) ?? nowMs) < nowMs - MAX_INTERVALS * this.#everyMs;
  }

  /** Returns true if the agent has a new lease that the run has yet to follow. */
  isHeld(generation: number): boolean {
    return generation !== this.#followed.generation;
  }

  /** Returns the lease of the run, given that of the agent. */
  leaseOf(lease: Lease): Lease {
    if (this.isHeld(lease.generation)) return this.#followed;
    return lease.renewedAtMs < this.#resumedAtMs ? { ...lease, renewedAtMs: this.#resumedAtMs } : lease;
  }

  /** Returns true if the run resumes now, after it had lost its lease. */
  follow(lease: Lease, nowMs: number): boolean {
    const isNew = this.isHeld(lease.generation);
    const wasLost = isNew && (this.#waitsSinceMs !== null || lease.renewedAtMs > lease.lapsedAtMs + MAX_KEPT_GAP_MS);
    if (wasLost && this.#waits(lease, nowMs)) return false;
    this.#followed = lease;
    return wasLost;
  }

  #waits({ renewedAtMs: returnedAtMs, lapsedAtMs }: Lease, nowMs: number): boolean {
    const sinceMs = this.#waitsSinceMs ?? returnedAtMs;
    const isFresh = this.#setupDataAtMs > Math.min(sinceMs, nowMs - this.#everyMs);
    if (isFresh || nowMs >= sinceMs + MAX_RENEWAL_WAIT_MS) {
      if (this.#waitsSinceMs !== null) this.#resumedAtMs = nowMs;
      this.#waitsSinceMs = null;
      return false;
    }
    if (this.#waitsSinceMs === null) this.#followed = { ...this.#followed, untilMs: lapsedAtMs };
    this.#waitsSinceMs = sinceMs;
    return true;
  }
}
