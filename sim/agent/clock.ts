// Simulates an agent's monotonic clock, which starts with an offset, drifts, and may be paused.

/** Virtual time begins at this instant. Any value would do except 0, which would hide a forgotten offset. */
export const EPOCH_MS = 1_700_000_000_000;

/** The smallest difference that a double can represent between two timestamps near `EPOCH_MS`. */
const RESOLUTION_MS = 2 ** -12;

/**
 * An agent's local time starts as its wall clock, and is monotonic from then on. A wrong wall clock is therefore a
 * constant offset. A later jump reaches the core as the input `wallClock`.
 */
export class LocalClock {
  readonly skewMs: number;
  readonly driftPpm: number;
  readonly #speed: number;
  /** The periods in which this clock is paused, in virtual time. They are sorted and do not overlap. */
  readonly #pauses: { readonly fromMs: number; readonly forMs: number }[] = [];

  constructor(skewMs: number, driftPpm: number) {
    this.skewMs = skewMs;
    this.driftPpm = driftPpm;
    this.#speed = 1 + driftPpm / 1e6;
  }

  /** Converts a virtual time (milliseconds since the simulation began) to this clock's local time. */
  at(virtualMs: number): number {
    let runningMs = virtualMs;
    for (const { fromMs, forMs } of this.#pauses) runningMs -= Math.max(0, Math.min(forMs, virtualMs - fromMs));
    return EPOCH_MS + (runningMs * this.#speed + this.skewMs);
  }

  /** Returns the first virtual time at which this clock shows `localMs`. */
  virtual(localMs: number): number {
    let virtualMs = (localMs - EPOCH_MS - this.skewMs) / this.#speed;
    for (const { fromMs, forMs } of this.#pauses) if (virtualMs > fromMs) virtualMs += forMs;
    return virtualMs;
  }

  /** Pauses the clock, as happens to a virtual machine during a live migration or a snapshot. */
  pause(fromMs: number, forMs: number): void {
    const last = this.#pauses.at(-1);
    // The clock may be paused already, in which case the new pause only extends the current one.
    const beginsMs = Math.max(fromMs, last === undefined ? fromMs : last.fromMs + last.forMs);
    if (fromMs + forMs > beginsMs) this.#pauses.push({ fromMs: beginsMs, forMs: fromMs + forMs - beginsMs });
  }

  /** Returns the virtual time at which a timer set to `localMs` fires. Rounding never makes the timer fire early. */
  fires(localMs: number): number {
    let virtualMs = this.virtual(localMs);
    while (this.at(virtualMs) < localMs) virtualMs += RESOLUTION_MS;
    return virtualMs;
  }
}
