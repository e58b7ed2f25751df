// Models the latency, loss, duplication and reordering of packets.

import type { Random } from "./random.ts";

/** TCP's first retransmission timeout, which doubles with each retry (RFC 6298). 200 ms is the minimum on Linux. */
export const RETRANSMIT_MS = 200;
/**
 * Without an acknowledgement, TCP resends its last packet after two round trips plus this delay (tail loss probe, RFC
 * 8985, section 7.2).
 */
const PROBE_MS = 200;

/** The network conditions, which apply to all links alike. */
export interface Conditions {
  /** The minimum latency of every packet. */
  readonly baseMs: number;
  /** The mean of an exponentially distributed delay that is added to each packet's latency. */
  readonly tailMs: number;
  /** The bounds of a uniformly distributed delay that is added to each packet's latency. */
  readonly extraMs: readonly [number, number];
  /** The fraction of frames that TCP must retransmit. A retransmission is lost with the same probability. */
  readonly lossRate: number;
  /**
   * The fractions of frames that arrive twice or out of order. TCP does neither, but a faulty shell around the core
   * might.
   */
  readonly duplicateRate: number;
  readonly reorderRate: number;
}

/** The conditions of a healthy data centre network. */
export const CALM: Conditions = {
  baseMs: 1,
  tailMs: 3,
  extraMs: [0, 0],
  lossRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
};

/** The maximum extra delay of a frame that is delivered out of order. */
const DETOUR_MS = 100;
/** The cap on consecutive losses of one frame. A network that loses more is partitioned rather than lossy. */
const MAX_LOSSES = 6;
/** TCP retransmits a connection request after one second (RFC 6298, section 2). */
const SYN_RETRANSMIT_MS = 1000;

export class Network {
  readonly random: Random;
  #conditions = CALM;
  /** True if the network loses, duplicates or reorders frames. Otherwise only latency needs to be simulated. */
  isUnreliable = false;

  constructor(random: Random) {
    this.random = random;
  }

  get conditions(): Conditions {
    return this.#conditions;
  }

  change(change: Partial<Conditions>): void {
    this.#conditions = { ...this.#conditions, ...change };
    const { lossRate, duplicateRate, reorderRate } = this.#conditions;
    this.isUnreliable = lossRate + duplicateRate + reorderRate > 0;
  }

  latencyMs(): number {
    const { baseMs, tailMs, extraMs } = this.#conditions;
    const latencyMs = baseMs + this.random.exponential(tailMs);
    return extraMs[1] === 0 ? latencyMs : latencyMs + this.random.between(extraMs[0], extraMs[1]);
  }

  /**
   * Returns the delay that losses add to a frame, which is one tail loss probe per loss. The delay does not double,
   * because later packets on the link reveal a loss before a doubled timer would fire (RACK, RFC 8985, section 6).
   */
  retransmissionMs(): number {
    const { baseMs, tailMs, extraMs } = this.#conditions;
    const roundTripMs = 2 * baseMs + 2 * tailMs + extraMs[0] + extraMs[1];
    return (PROBE_MS + 2 * roundTripMs) * this.#losses();
  }

  /** Returns the delay that losses add to a handshake. No later packet reveals such a loss, so each wait doubles. */
  handshakeLossMs(): number {
    return SYN_RETRANSMIT_MS * (2 ** this.#losses() - 1);
  }

  duplicates(): boolean {
    return this.random.next() < this.#conditions.duplicateRate;
  }

  reorders(): boolean {
    return this.random.next() < this.#conditions.reorderRate;
  }

  detourMs(): number {
    return this.random.between(0, DETOUR_MS);
  }

  /** Draws how many times in a row a packet is lost. */
  #losses(): number {
    let losses = 0;
    while (losses < MAX_LOSSES && this.random.next() < this.#conditions.lossRate) losses++;
    return losses;
  }
}
