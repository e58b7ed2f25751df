// Holds the counter by which a load thread shows its watchdog that it makes progress.

let counter: Int32Array = new Int32Array(1);
let isLoading: Int32Array = new Int32Array(1);
let loads = 0;

/** From now on, the pulses of this thread go to the first element of `shared`, and `flag` says whether it loads code. */
export function pulseInto(shared: Int32Array, flag = isLoading): void {
  counter = shared;
  isLoading = flag;
}

/** Tells the watchdog to be patient until `endLoading`, because libraries and init code can take many seconds. */
export function beginLoading(): void {
  loads++;
  isLoading[0] = 1;
}

export function endLoading(): void {
  pulse();
  if (--loads === 0) isLoading[0] = 0;
}

/**
 * A timer calls this, and so does every VU that begins an iteration or begins to wait. Many VUs that each compute for a
 * while can hold up the timer for longer than the watchdog waits, although none of them is in an endless loop.
 */
export function pulse(): void {
  counter[0]!++;
}
