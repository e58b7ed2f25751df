// Swarm time: the agent's own monotonic clock plus an offset learnt from its neighbours.
//
// An exchange of four timestamps (NTP, RFC 5905 section 8) tells a neighbour's offset to half its round trip: an interval.
// The truth is where most of the neighbours' intervals overlap (Marzullo 1984). A wall clock that jumps moves nothing.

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
  SURE_MS,
} from "../limits.ts";

/** What an exchange told: the neighbour's swarm time minus local time here, and how far that may be off. */
interface Sample {
  readonly offsetMs: number;
  readonly errorMs: number;
  readonly takenMs: number;
  /** Only then is the neighbour's time the swarm's; how far away it is holds anyway. */
  readonly isSettled: boolean;
}

interface Interval {
  readonly low: number;
  readonly high: number;
}

/** A linked agent, as far as its clock goes. */
export interface Neighbour {
  /** Of its last frame in this lineage (0: none yet), and when that came. */
  sentAtMs: number;
  receivedMs: number;
  echoedMs: number;
  echoes: number;
  samples: Sample[];
  /** Its swarm time is at least so far ahead of local time here; -Infinity before there was a reason to note it. */
  leastOffsetMs: number;
  /** When that was noted, by the own clock. */
  notedMs: number;
}

export class TimeSync {
  readonly #neighbours = new Set<Neighbour>();
  /** Timestamps given out lately, and when by the local clock: swarm time may have moved before one comes back. */
  readonly #stamps = new Stamps();
  #offsetMs = 0;
  /** How wide the narrowest interval was that it was found in, or set to the middle of. */
  #knownToMs = Number.POSITIVE_INFINITY;
  /** When the own clock was last found to have stood still, by that clock. */
  #stoodStillMs = Number.NEGATIVE_INFINITY;
  /** Before that more may be heard of for how long. */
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

  /** The timestamp of a frame that is sent now. */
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
      leastOffsetMs: never,
      notedMs: never,
    };
    this.#neighbours.add(neighbour);
    return neighbour;
  }

  linkDown(neighbour: Neighbour): void {
    this.#neighbours.delete(neighbour);
  }

  /**
   * A frame has come that a neighbour sent at `sentAtMs`. Nothing comes before it was sent: where it seems so with most of those who speak
   * often the own clock has stood still, as that of a virtual machine does while it is moved or saved. Goes on from where they are by now,
   * and returns how much later that is; else 0.
   */
  catchUp(neighbour: Neighbour, often: () => readonly Neighbour[], sentAtMs: number, localMs: number): number {
    // Frames that have waited meanwhile tell it bit by bit.
    const isKnown = localMs < this.#stoodStillMs + ECHO_EVERY_MS;
    const aheadMs = sentAtMs - this.swarmMs(localMs);
    if (aheadMs <= (isKnown ? CAUGHT_UP_MS : BEHIND_MS)) return 0;
    // A time that is known badly is no clock that stood still.
    if (!isKnown && sentAtMs - localMs <= (this.#truth(localMs)?.high ?? this.#offsetMs + SURE_MS) + BEHIND_MS)
      return 0;
    if (isKnown && aheadMs > BEHIND_MS) this.#caughtUpMs = localMs + CATCH_UP_MS;
    neighbour.leastOffsetMs = sentAtMs - localMs;
    neighbour.notedMs = localMs;
    // What was noted when it stood still before says nothing of now: clocks have drifted since.
    const noted = (one: Neighbour) =>
      localMs < one.notedMs + ECHO_EVERY_MS ? one.leastOffsetMs : Number.NEGATIVE_INFINITY;
    const offsets = often()
      .map(noted)
      .sort((a, b) => b - a);
    const missedMs = (offsets[offsets.length >> 1] ?? Number.NEGATIVE_INFINITY) - this.#offsetMs;
    if (missedMs <= (isKnown ? CAUGHT_UP_MS : BEHIND_MS)) return 0;
    this.#offsetMs += missedMs;
    this.#knownToMs = Number.POSITIVE_INFINITY;
    if (missedMs > BEHIND_MS) {
      this.#stoodStillMs = localMs;
      this.#caughtUpMs = localMs + CATCH_UP_MS;
    }
    // Exchanges of before tell how far away somebody is, but not the time.
    for (const one of this.#neighbours) one.samples = one.samples.map((sample) => ({ ...sample, isSettled: false }));
    return missedMs;
  }

  /** The own clock stood still, perhaps for longer than is known yet: nothing can be offered in time. */
  isCatchingUp(localMs: number): boolean {
    return localMs < this.#caughtUpMs;
  }

  /** What to tell a neighbour, if it is time to: often at first, seldom later. */
  echo(neighbour: Neighbour, localMs: number): Echo | null {
    const everyMs = neighbour.echoes < FIRST_ECHOES ? FIRST_ECHO_EVERY_MS : ECHO_EVERY_MS;
    if (neighbour.sentAtMs === 0 || localMs < neighbour.echoedMs + everyMs) return null;
    neighbour.echoes++;
    neighbour.echoedMs = localMs;
    return { sentAtMs: neighbour.sentAtMs, heldMs: localMs - neighbour.receivedMs };
  }

  /** A neighbour returned a timestamp of ours in a frame that it sent at `sentAtMs`. Settled: it has had its share by then. */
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
   * Follows the neighbours: at once while it has no share, else by a hair at a time. It goes no further than is certain, but
   * for the middle of what is, if that is narrow, and not wider than what it went by before. Returns whether it moved.
   */
  follow(mayStep: boolean, localMs: number): boolean {
    const truth = this.#truth(localMs);
    if (truth === null) return false;
    const widthMs = truth.high - truth.low;
    // Most clocks have stood still: what it went by is no longer true.
    if (this.#distanceMs(truth) > SURE_MS) this.#knownToMs = Number.POSITIVE_INFINITY;
    const isBetter = mayStep && widthMs <= Math.min(SURE_MS, this.#knownToMs);
    const target = isBetter ? (truth.low + truth.high) / 2 : Math.max(truth.low, Math.min(truth.high, this.#offsetMs));
    const wantedMs = target - this.#offsetMs;
    const moveMs = mayStep ? wantedMs : Math.max(-SLEW_MS, Math.min(SLEW_MS, wantedMs));
    this.#offsetMs += moveMs;
    if (this.#distanceMs(truth) === 0) this.#knownToMs = Math.min(this.#knownToMs, widthMs);
    return moveMs !== 0;
  }

  /** Whether it is certainly wrong by more than is made good bit by bit: the clocks of most others have stood still. */
  isFarOff(localMs: number): boolean {
    const truth = this.#truth(localMs);
    return truth !== null && this.#distanceMs(truth) > SURE_MS;
  }

  /** Whether the time is known well enough to act by. */
  isSure(localMs: number): boolean {
    const truth = this.#truth(localMs);
    return truth !== null && truth.high - truth.low <= SURE_MS;
  }

  /** To a middling neighbour and back; 0 while none has returned a timestamp. */
  roundTripMs(): number {
    const least: number[] = [];
    for (const { samples } of this.#neighbours) {
      if (samples.length === 0) continue;
      let leastMs = Number.POSITIVE_INFINITY;
      for (const { errorMs } of samples) leastMs = Math.min(leastMs, errorMs);
      least.push(2 * leastMs);
    }
    return least.sort((a, b) => a - b)[least.length >> 1] ?? 0;
  }

  /**
   * The narrowest interval that most of the neighbours agree on; of several the one that is nearest to what is held to be the
   * time: of two who disagree neither has more to say for itself. Null if none has told anything.
   */
  #truth(localMs: number): Interval | null {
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
    let most = 0;
    edges.forEach(({ atMs, step }, i) => {
      depth += step;
      if (step < 0 || depth < most) return;
      const found = { low: atMs, high: edges[i + 1]!.atMs };
      if (depth === most && best !== null && this.#distanceMs(found) >= this.#distanceMs(best)) return;
      most = depth;
      best = found;
    });
    return best;
  }

  #distanceMs({ low, high }: Interval): number {
    return Math.max(0, low - this.#offsetMs, this.#offsetMs - high);
  }

  /** Takes over the time of another lineage: what was measured before was in the old one. */
  adopt(sentAtMs: number, localMs: number): void {
    this.#offsetMs = sentAtMs - localMs;
    this.#knownToMs = Number.POSITIVE_INFINITY;
    const leastOffsetMs = Number.NEGATIVE_INFINITY;
    for (const neighbour of this.#neighbours)
      Object.assign(neighbour, { sentAtMs: 0, echoes: 0, samples: [], leastOffsetMs });
  }
}

/** Clocks drift, so that an old exchange is worth less than it was. */
function errorOf(one: Sample, localMs: number): number {
  return one.errorMs + DRIFT * (localMs - one.takenMs);
}

/** The newest timestamps, each with its local time. */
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

  /** The newest one counts; null if there is none. */
  localMs(sentAtMs: number): number | null {
    for (let i = this.#added - 1; i >= Math.max(0, this.#added - STAMPS_KEPT); i--) {
      if (this.#sentAtMs[i % STAMPS_KEPT] === sentAtMs) return this.#localMs[i % STAMPS_KEPT]!;
    }
    return null;
  }
}
