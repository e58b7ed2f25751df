// Queues encoded pushes for the receiver, oldest first. The queue is bounded by age and by size, and does no I/O.

import type { Protocol } from "./receiver-response.ts";

export interface Push {
  /** The time at which the values were read, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  /**
   * The compressed body for each protocol version. Both are kept until the receiver's version is known, and retries
   * send the same bytes.
   */
  readonly bodies: Readonly<Partial<Record<Protocol, Uint8Array>>>;
  readonly samples: number;
  readonly histograms: number;
  /** True if a later push will contain the same cumulative counts, so that skipping this push loses only resolution. */
  isSkippable?: boolean;
  /** If the series are divided among several pushes, only a later push of the same part has the same counts. */
  readonly part?: number;
}

export interface QueueLimits {
  readonly maxAgeMs: number;
  readonly maxBytes: number;
}

/**
 * These limits cover a ten-minute outage of the receiver, plus the longest backoff and the receiver's start-up time
 * (144 pushes of 9 KB are 1.3 MB). Pushes are not kept longer because most receivers eventually refuse old samples
 * (Prometheus after an hour), and a push that itself causes the error would be retried forever.
 */
export const QUEUE: QueueLimits = { maxAgeMs: 720_000, maxBytes: 16 * 1024 * 1024 };

export class SendQueue {
  readonly #limits: QueueLimits;
  #pushes: Push[] = [];

  constructor(limits: QueueLimits = QUEUE) {
    this.#limits = limits;
  }

  get length(): number {
    return this.#pushes.length;
  }

  get bytes(): number {
    return this.#pushes.reduce((sum, push) => sum + sizeBytes(push), 0);
  }

  /** Returns the number of samples and histograms in the queue. */
  get points(): number {
    return this.#pushes.reduce((sum, push) => sum + push.samples + push.histograms, 0);
  }

  get head(): Push | null {
    return this.#pushes[0] ?? null;
  }

  /**
   * Appends a push and returns the pushes that were evicted, oldest first. The newest push is never evicted, however
   * large. A push in flight is never evicted either, because only its response can tell whether it was lost.
   */
  add(push: Push, isHeadInFlight = false): Push[] {
    this.#pushes.push(push);
    const first = isHeadInFlight ? 1 : 0;
    const gone: Push[] = [];
    while (this.bytes > this.#limits.maxBytes && this.#pushes.length > first + 1)
      gone.push(...this.#pushes.splice(first, 1));
    return gone;
  }

  /** Replaces the oldest push with another encoding of it. */
  replaceHead(push: Push): void {
    this.#pushes[0] = push;
  }

  shift(): Push | null {
    return this.#pushes.shift() ?? null;
  }

  /** Removes and returns the pushes that are too old at `nowMs`. */
  expire(nowMs: number): Push[] {
    const kept = this.#pushes.findIndex((push) => nowMs - push.atMs <= this.#limits.maxAgeMs);
    return this.#pushes.splice(0, kept === -1 ? this.#pushes.length : kept);
  }

  /** Removes and returns the skippable pushes, except for the newest of each part. */
  skipBacklog(): Push[] {
    const { skipped, kept } = splitBacklog(this.#pushes);
    this.#pushes = kept;
    return skipped;
  }

  /** Returns the mean time between the oldest pushes, or Infinity if no later push has the counts of the oldest. */
  get spacingMs(): number {
    const [head, ...rest] = this.#pushes;
    const next = head?.isSkippable ? rest.findIndex(({ part, isSkippable }) => isSkippable && part === head.part) : -1;
    return next === -1 ? Number.POSITIVE_INFINITY : (rest[next]!.atMs - head!.atMs) / (next + 1);
  }

  /** Protects the newest skippable push from `skipBacklog`. */
  keepNewest(): void {
    const newest = this.#pushes.findLast((push) => push.isSkippable);
    if (newest !== undefined) newest.isSkippable = false;
  }

  /** Discards the bodies for the other protocol version once the receiver's version is known. */
  settle(protocol: Protocol): void {
    this.#pushes = this.#pushes.map((push) => {
      const body = push.bodies[protocol];
      return body === undefined ? push : { ...push, bodies: { [protocol]: body } };
    });
  }
}

/** Separates the pushes whose counts a later one contains from the others. */
export function splitBacklog(pushes: readonly Push[]): { skipped: Push[]; kept: Push[] } {
  const newest = new Map(pushes.filter((push) => push.isSkippable).map((push) => [push.part, push]));
  const { skipped = [], kept = [] } = Object.groupBy(pushes, (push) =>
    push.isSkippable && push !== newest.get(push.part) ? "skipped" : "kept",
  );
  return { skipped, kept };
}

function sizeBytes(push: Push): number {
  return Object.values(push.bodies).reduce((sum, body) => sum + body.length, 0);
}
