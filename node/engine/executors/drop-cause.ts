// Estimates whether an arrival that finds all of this agent's VUs busy would have found a free VU on another agent.
//
// No agent sees the others' VUs, but its own iterations are a sample of theirs. By Little's law the swarm needs the rate
// times the mean duration in VUs. Arrivals beyond what `maxVUs` can carry would be dropped by one k6 too.

/** One k6 begins to drop random arrivals when its VUs are about this busy. A higher value would blame the division more. */
const MAX_BUSY = 0.9;
/** The mean duration covers about this many iterations. With more, it would notice a slower target later. */
const RECENT_ITERATIONS = 32;

export class DropCause {
  readonly #vus: number;
  /** `#endedMs` sums the durations of the `#ended` recent iterations. Both fade as further iterations end. */
  #endedMs = 0;
  #ended = 0;
  /** `#beganMs` sums the start times of the `#running` iterations. */
  #beganMs = 0;
  #running = 0;
  /** The arrivals since the latest drop, and how many of the recent arrivals one k6 would have dropped as well. */
  #arrivals = 0;
  #unavoidable = 0;

  constructor(vus: number) {
    this.#vus = vus;
  }

  onStart(beganMs: number): void {
    this.#beganMs += beganMs;
    this.#running++;
    this.#arrivals++;
  }

  onEnd(beganMs: number, nowMs: number): void {
    const kept = 1 - 1 / Math.max(RECENT_ITERATIONS, this.#running);
    this.#beganMs -= beganMs;
    this.#running--;
    this.#endedMs = kept * this.#endedMs + nowMs - beganMs;
    this.#ended = kept * this.#ended + 1;
  }

  /** Call this once for each drop. `perSecond` is the swarm's rate. */
  wasFreeElsewhere(nowMs: number, perSecond: number): boolean {
    const meanMs = (this.#endedMs + this.#running * nowMs - this.#beganMs) / this.#ended;
    const carried = (1000 * MAX_BUSY * this.#vus) / (perSecond * meanMs);
    if (!(carried > 0)) return false;
    const added = (this.#arrivals + 1) * Math.max(0, 1 - carried);
    this.#unavoidable = Math.min(RECENT_ITERATIONS, this.#unavoidable + added);
    this.#arrivals = 0;
    if (this.#unavoidable <= 0) return true;
    this.#unavoidable--;
    return false;
  }
}
