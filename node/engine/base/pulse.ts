// Holds the counter by which a load thread shows its watchdog that it makes progress.

let counter: Int32Array = new Int32Array(1);

/** From now on, the pulses of this thread go to the first element of this shared array. */
export function pulseInto(shared: Int32Array): void {
  counter = shared;
}

/**
 * A timer calls this, and so does every VU that begins an iteration or begins to wait. Many VUs that each compute for a
 * while can hold up the timer for longer than the watchdog waits, although none of them is in an endless loop.
 */
export function pulse(): void {
  counter[0]!++;
}
