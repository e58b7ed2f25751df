// Decides which arrivals (scheduled iterations) are due. It is pure arithmetic: the caller supplies the time.

import type { RateCurve } from "../../plan/schedule/curve.ts";
import type { Arrival, OwnArrivals, Segment } from "../../plan/schedule/schedule.ts";
import { MAX_DROPS_PER_TURN } from "../limits.ts";

/** Receives the scheduled iterations (arrivals) that the pacer has found due. */
export interface ArrivalSink {
  /** Returns true if an arrival that was due at `atMs` may no longer start at once. */
  isLate(atMs: number, nowMs: number): boolean;
  start(k: number, atMs: number): void;
  /** Takes an iteration that has missed its scheduled time, and either starts it later or drops it. */
  defer(k: number, atMs: number): void;
  drop(reason: "stopped", atMs: number): void;
  /** The pacer calls this before each `start`, `defer` or `drop`. `nextAtMs` is the due time of the following arrival. */
  taken(nextAtMs: number): void;
  /** The pacer calls this after it may have skipped arrivals. The first unhandled arrival is due at `nextAtMs`. */
  advanced(nextAtMs: number): void;
}

/**
 * Releases a worker's arrivals as they fall due. Like vegeta, it compares the schedule with the clock instead of
 * sleeping between sends, so timing errors do not accumulate. Late arrivals are deferred, which bounds the burst after a
 * stall.
 */
export class Pacer {
  readonly #arrivals: OwnArrivals;
  #endAtMs: number;

  /** Arrivals that are due at or after `endAtMs` are ignored. */
  constructor(arrivals: OwnArrivals, endAtMs: number) {
    this.#arrivals = arrivals;
    this.#endAtMs = endAtMs;
  }

  /** Handles the iterations due at `nowMs`, starting at most `limit`. Returns true if it must be called again at once. */
  turn(nowMs: number, limit: number, sink: ArrivalSink): boolean {
    let starts = 0;
    for (let drops = 0; drops < MAX_DROPS_PER_TURN;) {
      const arrival = this.#next();
      if (arrival === null || arrival.atMs > nowMs) return false;
      const late = sink.isLate(arrival.atMs, nowMs);
      if (!late && starts >= limit) return true;
      this.#arrivals.advance();
      sink.taken(this.nextAtMs());
      if (late) {
        drops++;
        sink.defer(arrival.k, arrival.atMs);
      } else {
        starts++;
        sink.start(arrival.k, arrival.atMs);
      }
    }
    return true;
  }

  /** Returns the swarm time at which the next arrival is due, or Infinity if none is left. */
  nextAtMs(): number {
    return this.#next()?.atMs ?? Number.POSITIVE_INFINITY;
  }

  /** Changes this thread's part of the load, or the rate curve. Overdue iterations may then belong to another agent. */
  retarget(segments: readonly Segment[], sink: ArrivalSink, curve?: RateCurve): void {
    this.#arrivals.retarget(segments, curve);
    sink.advanced(this.nextAtMs());
  }

  /**
   * Handles a period in which the agent had no lease to send load. Iterations due after `fromMs` and before `toMs` are
   * skipped, because this agent did not own them. Unstarted iterations that were due by `fromMs` are deferred.
   */
  lapse(fromMs: number, toMs: number, sink: ArrivalSink): void {
    while (this.nextAtMs() <= fromMs) {
      const { k, atMs } = this.#next()!;
      this.#arrivals.advance();
      sink.taken(this.nextAtMs());
      sink.defer(k, atMs);
    }
    this.#arrivals.skipUntil(toMs);
    sink.advanced(this.nextAtMs());
  }

  /** Changes the end time. If `isStop`, the unstarted iterations that were due before the new end are dropped. */
  end(endAtMs: number, isStop: boolean, sink: ArrivalSink): void {
    this.#endAtMs = endAtMs;
    if (!isStop) return;
    for (let atMs = this.nextAtMs(); atMs < endAtMs; atMs = this.nextAtMs()) {
      this.#arrivals.advance();
      sink.taken(this.nextAtMs());
      sink.drop("stopped", atMs);
    }
    sink.advanced(this.nextAtMs());
  }

  #next(): Arrival | null {
    const arrival = this.#arrivals.peek();
    return arrival === null || arrival.atMs >= this.#endAtMs ? null : arrival;
  }
}
