// Maintains swarm time, which is the agent's monotonic clock plus an offset learned from its neighbours.
//
// An exchange of four timestamps (NTP, RFC 5905 section 8) gives a neighbour's offset to within half the round trip,
// that is, an interval. The true offset is taken to lie where most of these intervals overlap (Marzullo 1984).
// A median of the offsets would follow the slow exchanges. A jump of the wall clock has no effect.

import type { Echo } from "../frame.ts";
import {
  BEHIND_MS,
  CATCH_UP_MS,
  CAUGHT_UP_MS,
  DRIFT,
  ECHO_EVERY_MS,
  FIRST_ECHOES,
  FIRST_ECHO_EVERY_MS,
  SAMPLES_KEPT,
  SLEW_MS,
  STAMPS_KEPT,
  MAX_CLOCK_UNCERTAINTY_MS,
} from "../limits.ts";

/** A wall clock is off if it is further than this from swarm time. A lower value would make the swarm form anew more often. */
export const MAX_CLOCK_OFFSET_MS = 2000;

/**
 * A sample is the result of one timestamp exchange: the neighbour's swarm time minus local time, and the maximum error
 * of that offset.
 */
interface Sample {
  readonly offsetMs: number;
  readonly errorMs: number;
  readonly takenMs: number;
  /** True if the neighbour had already adopted the swarm's time. If not, only the round trip is used, not the offset. */
  readonly isSettled: boolean;
}

interface Interval {
  readonly low: number;
  readonly high: number;
}

/** The clock synchronisation state for one linked peer. */
export interface Neighbour {
  /**
   * `sentAtMs` is the timestamp of the peer's last frame (0 if none yet). That frame arrived at the local time
   * `receivedMs`.
   */
  sentAtMs: number;
  receivedMs: number;
  echoedMs: number;
  echoes: number;
  samples: Sample[];
  /**
   * The peer's swarm time is at least this far ahead of local time. The value is -Infinity until a frame suggests a
   * clock pause.
   */
  minOffsetMs: number;
  /** `minOffsetMs` was recorded at this local time. */
  notedMs: number;
}

export class TimeSync {
  readonly #neighbours = new Set<Neighbour>();
  /** Recent outgoing timestamps are kept with their local times, because the offset may change before one is echoed. */
  readonly #stamps = new Stamps();
  #offsetMs = 0;
  /** A bound on the offset's error: the width of the narrowest interval that has contained the offset. */
  #uncertaintyMs = Number.POSITIVE_INFINITY;
  /** A pause of the local clock was last detected at this local time. */
  #pausedAtMs = Number.NEGATIVE_INFINITY;
  /** Until this local time, further frames may reveal that the clock pause was longer. */
  #caughtUpMs = Number.NEGATIVE_INFINITY;

  get offsetMs(): number {
    return this.#offsetMs;
  }

  swarmMs(localMs: number): number {
    return localMs + this.#offsetMs;
  }

  localMs(swarmMs: number): number {
    return swarmMs - this.#offsetMs;
  }

  /** Returns the timestamp for a frame that is sent now, and remembers it so that a peer's echo can be matched later. */
  stamp(localMs: number): number {
    const sentAtMs = this.swarmMs(localMs);
    this.#stamps.add(sentAtMs, localMs);
    return sentAtMs;
  }

  linkUp(localMs: number): Neighbour {
    const never = Number.NEGATIVE_INFINITY;
    const neighbour = {
      sentAtMs: 0,
      receivedMs: localMs,
      echoedMs: never,
      echoes: 0,
      samples: [],
      minOffsetMs: never,
      notedMs: never,
    };
    this.#neighbours.add(neighbour);
    return neighbour;
  }

  linkDown(neighbour: Neighbour): void {
    this.#neighbours.delete(neighbour);
  }

  /**
   * Detects a pause of the local clock, as when a virtual machine is migrated. If frames from most neighbours seem to
   * arrive before they were sent, our clock must have been paused, and swarm time steps forward to theirs. Returns the
   * size of the step, or 0.
   */
  catchUp(
    neighbour: Neighbour,
    regularNeighbours: () => readonly Neighbour[],
    sentAtMs: number,
    localMs: number,
  ): number {
    // Just after a pause, accept smaller steps too, because the queued frames reveal the pause's length only gradually.
    const isKnown = localMs < this.#pausedAtMs + ECHO_EVERY_MS;
    const aheadMs = sentAtMs - this.swarmMs(localMs);
    if (aheadMs <= (isKnown ? CAUGHT_UP_MS : BEHIND_MS)) return 0;
    // A difference within the uncertainty of the offset is not a clock pause.
    if (
      !isKnown &&
      sentAtMs - localMs <=
        (this.#agreedInterval(localMs)?.high ?? this.#offsetMs + MAX_CLOCK_UNCERTAINTY_MS) + BEHIND_MS
    )
      return 0;
    if (isKnown && aheadMs > BEHIND_MS) this.#caughtUpMs = localMs + CATCH_UP_MS;
    neighbour.minOffsetMs = sentAtMs - localMs;
    neighbour.notedMs = localMs;
    // Offsets recorded during an earlier pause are ignored, because the clocks have drifted since.
    const noted = (one: Neighbour) =>
      localMs < one.notedMs + ECHO_EVERY_MS ? one.minOffsetMs : Number.NEGATIVE_INFINITY;
    const offsets = regularNeighbours()
      .map(noted)
      .sort((a, b) => b - a);
    const missedMs = (offsets[offsets.length >> 1] ?? Number.NEGATIVE_INFINITY) - this.#offsetMs;
    if (missedMs <= (isKnown ? CAUGHT_UP_MS : BEHIND_MS)) return 0;
    this.#offsetMs += missedMs;
    this.#uncertaintyMs = Number.POSITIVE_INFINITY;
    if (missedMs > BEHIND_MS) {
      this.#pausedAtMs = localMs;
      this.#caughtUpMs = localMs + CATCH_UP_MS;
    }
    // Samples from before the pause still give the round trip, but no longer the offset.
    for (const one of this.#neighbours) one.samples = one.samples.map((sample) => ({ ...sample, isSettled: false }));
    return missedMs;
  }

  /**
   * Returns whether the local clock was just paused, perhaps for longer than is known yet. No load can be sent on
   * schedule until the length of the pause is known.
   */
  isCatchingUp(localMs: number): boolean {
    return localMs < this.#caughtUpMs;
  }

  /**
   * Returns the echo for a neighbour, or null if none is due. Echoes are frequent on a new link and rare afterwards.
   */
  echo(neighbour: Neighbour, localMs: number): Echo | null {
    const everyMs = neighbour.echoes < FIRST_ECHOES ? FIRST_ECHO_EVERY_MS : ECHO_EVERY_MS;
    if (neighbour.sentAtMs === 0 || localMs < neighbour.echoedMs + everyMs) return null;
    neighbour.echoes++;
    neighbour.echoedMs = localMs;
    return { sentAtMs: neighbour.sentAtMs, heldMs: localMs - neighbour.receivedMs };
  }

  /**
   * Records a sample from a neighbour's echo, which came in a frame sent at `sentAtMs`. `isSettled` is true if the
   * neighbour was already an active member, so that its clock shows swarm time.
   */
  echoed(neighbour: Neighbour, echo: Echo, sentAtMs: number, localMs: number, isSettled = true): void {
    const stampedMs = this.#stamps.localMs(echo.sentAtMs);
    if (stampedMs === null || echo.heldMs < 0) return;
    const roundTripMs = localMs - stampedMs - echo.heldMs;
    if (roundTripMs < 0) return;
    const errorMs = roundTripMs / 2;
    neighbour.samples.push({ offsetMs: sentAtMs + errorMs - localMs, errorMs, takenMs: localMs, isSettled });
    if (neighbour.samples.length > SAMPLES_KEPT) neighbour.samples.shift();
  }

  /**
   * Moves the clock offset by at most `SLEW_MS` towards the nearest edge of the interval that the neighbours agree on.
   * If `mayStep` is true (the agent sends no load), the offset jumps instead. It then jumps to the interval's middle if
   * the interval is narrow and no wider than the best one so far. Returns whether the offset changed.
   */
  follow(mayStep: boolean, localMs: number): boolean {
    const interval = this.#agreedInterval(localMs);
    if (interval === null) return false;
    const widthMs = interval.high - interval.low;
    // An offset far outside the interval means that most other clocks were paused, so reset the error bound.
    if (this.#distanceMs(interval) > MAX_CLOCK_UNCERTAINTY_MS) this.#uncertaintyMs = Number.POSITIVE_INFINITY;
    const isBetter = mayStep && widthMs <= Math.min(MAX_CLOCK_UNCERTAINTY_MS, this.#uncertaintyMs);
    const target = isBetter
      ? (interval.low + interval.high) / 2
      : Math.max(interval.low, Math.min(interval.high, this.#offsetMs));
    const wantedMs = target - this.#offsetMs;
    const moveMs = mayStep ? wantedMs : Math.max(-SLEW_MS, Math.min(SLEW_MS, wantedMs));
    this.#offsetMs += moveMs;
    if (this.#distanceMs(interval) === 0) this.#uncertaintyMs = Math.min(this.#uncertaintyMs, widthMs);
    return moveMs !== 0;
  }

  /**
   * Returns whether the offset is certainly wrong by more than slewing can correct. This happens when most other clocks
   * were paused.
   */
  isFarOff(localMs: number): boolean {
    const interval = this.#agreedInterval(localMs);
    return interval !== null && this.#distanceMs(interval) > MAX_CLOCK_UNCERTAINTY_MS;
  }

  /** Returns whether swarm time is known accurately enough to join and generate load. */
  isSynchronised(localMs: number): boolean {
    const interval = this.#agreedInterval(localMs);
    return interval !== null && interval.high - interval.low <= MAX_CLOCK_UNCERTAINTY_MS;
  }

  /** Returns how far swarm time may be from that of any neighbour, or 0 if there is none. */
  errorMs(localMs: number): number {
    let worstMs = 0;
    for (const { samples } of this.#neighbours) {
      const bounds = samples
        .filter((one) => one.isSettled)
        .map((one) => Math.abs(one.offsetMs - this.#offsetMs) + errorOf(one, localMs));
      if (bounds.length > 0) worstMs = Math.max(worstMs, Math.min(...bounds));
    }
    return worstMs;
  }

  /** Returns the median round trip to the neighbours, or 0 if none has echoed a timestamp yet. */
  roundTripMs(): number {
    const roundTripsMs: number[] = [];
    for (const { samples } of this.#neighbours) {
      if (samples.length === 0) continue;
      let minErrorMs = Number.POSITIVE_INFINITY;
      for (const { errorMs } of samples) minErrorMs = Math.min(minErrorMs, errorMs);
      roundTripsMs.push(2 * minErrorMs);
    }
    return roundTripsMs.sort((a, b) => a - b)[roundTripsMs.length >> 1] ?? 0;
  }

  /**
   * Returns the narrowest offset interval on which the most neighbours agree, or null if there are no samples. A tie
   * goes to the interval nearest to the current offset, because nothing else favours one of two neighbours that
   * disagree.
   */
  #agreedInterval(localMs: number): Interval | null {
    const edges: { atMs: number; step: 1 | -1 }[] = [];
    for (const { samples } of this.#neighbours) {
      let best: Sample | null = null;
      for (const one of samples) {
        if (one.isSettled && (best === null || errorOf(one, localMs) < errorOf(best, localMs))) best = one;
      }
      if (best === null) continue;
      const errorMs = errorOf(best, localMs);
      edges.push({ atMs: best.offsetMs - errorMs, step: 1 }, { atMs: best.offsetMs + errorMs, step: -1 });
    }
    edges.sort((a, b) => a.atMs - b.atMs || b.step - a.step);
    let best: Interval | null = null;
    let depth = 0;
    let maxDepth = 0;
    edges.forEach(({ atMs, step }, i) => {
      depth += step;
      if (step < 0 || depth < maxDepth) return;
      const found = { low: atMs, high: edges[i + 1]!.atMs };
      if (depth === maxDepth && best !== null && this.#distanceMs(found) >= this.#distanceMs(best)) return;
      maxDepth = depth;
      best = found;
    });
    return best;
  }

  #distanceMs({ low, high }: Interval): number {
    return Math.max(0, low - this.#offsetMs, this.#offsetMs - high);
  }

  /** Adopts the time of another swarm and discards the samples, which were measured in the old swarm. */
  adopt(sentAtMs: number, localMs: number): void {
    this.#offsetMs = sentAtMs - localMs;
    this.#uncertaintyMs = Number.POSITIVE_INFINITY;
    const minOffsetMs = Number.NEGATIVE_INFINITY;
    for (const neighbour of this.#neighbours)
      Object.assign(neighbour, { sentAtMs: 0, echoes: 0, samples: [], minOffsetMs });
  }
}

/** Returns a sample's maximum error, which grows with its age because clocks drift. */
function errorOf(one: Sample, localMs: number): number {
  return one.errorMs + DRIFT * (localMs - one.takenMs);
}

/** This ring buffer holds the most recent outgoing timestamps, each with its local time. */
class Stamps {
  readonly #sentAtMs = new Float64Array(STAMPS_KEPT);
  readonly #localMs = new Float64Array(STAMPS_KEPT);
  #added = 0;

  add(sentAtMs: number, localMs: number): void {
    const newest = (this.#added - 1) % STAMPS_KEPT;
    const slot = this.#added > 0 && this.#sentAtMs[newest] === sentAtMs ? newest : this.#added++ % STAMPS_KEPT;
    this.#sentAtMs[slot] = sentAtMs;
    this.#localMs[slot] = localMs;
  }

  /** Returns the local time at which a timestamp was last issued, or null if it is not in the buffer. */
  localMs(sentAtMs: number): number | null {
    for (let i = this.#added - 1; i >= Math.max(0, this.#added - STAMPS_KEPT); i--) {
      if (this.#sentAtMs[i % STAMPS_KEPT] === sentAtMs) return this.#localMs[i % STAMPS_KEPT]!;
    }
    return null;
  }
}
