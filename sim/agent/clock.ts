// An agent's own clock: monotonic, begun at a wrong time, a little fast or slow, and now and then standing still.

/** When virtual time begins: any instant will do, but not 0, which hides missing offsets. */
export const EPOCH_MS = 1_700_000_000_000;

/** Steps in which a time of this size can be told apart. */
const RESOLUTION_MS = 2 ** -12;

/**
 * The wall clock is read once, when the agent starts; from then on its time is the monotonic one. So a wall clock that
 * is wrong is an offset, and one that jumps later changes nothing: there is nothing to simulate.
 */
export class LocalClock {
  readonly skewMs: number;
  readonly driftPpm: number;
  readonly #speed: number;
  /** In virtual time, one after the other. */
  readonly #stops: { readonly fromMs: number; readonly forMs: number }[] = [];

  constructor(skewMs: number, driftPpm: number) {
    this.skewMs = skewMs;
    this.driftPpm = driftPpm;
    this.#speed = 1 + driftPpm / 1e6;
  }

  /** Local time at a virtual time (milliseconds since the simulation began). */
  at(virtualMs: number): number {
    let runningMs = virtualMs;
    for (const { fromMs, forMs } of this.#stops) runningMs -= Math.max(0, Math.min(forMs, virtualMs - fromMs));
    return EPOCH_MS + (runningMs * this.#speed + this.skewMs);
  }

  /** The virtual time at which it is this local time. */
  virtual(localMs: number): number {
    let virtualMs = (localMs - EPOCH_MS - this.skewMs) / this.#speed;
    for (const { fromMs, forMs } of this.#stops) if (virtualMs > fromMs) virtualMs += forMs;
    return virtualMs;
  }

  /** From now on, as that of a virtual machine while it is moved or saved. */
  standStill(fromMs: number, forMs: number): void {
    const last = this.#stops.at(-1);
    // It may do so already.
    const beginsMs = Math.max(fromMs, last === undefined ? fromMs : last.fromMs + last.forMs);
    if (fromMs + forMs > beginsMs) this.#stops.push({ fromMs: beginsMs, forMs: fromMs + forMs - beginsMs });
  }

  /** When a timer set to this local time fires: never a hair before it, as rounding would have it. */
  fires(localMs: number): number {
    let virtualMs = this.virtual(localMs);
    while (this.at(virtualMs) < localMs) virtualMs += RESOLUTION_MS;
    return virtualMs;
  }
}
