// Holds the counter that a load thread increments to show its watchdog that it is not stuck. Plans share
// their threads, so a thread also shows which run it has last worked for.

let counter: Int32Array = new Int32Array(1);
let isLoading: Int32Array = new Int32Array(1);
let latestRun: Int32Array = new Int32Array(1);
let loads = 0;

/** Makes `pulse` increment `shared[0]`, and makes this thread set `flag[0]` while it is loading code. */
export function pulseInto(shared: Int32Array, flag = isLoading, runMark = latestRun): void {
  latestRun = runMark;
  counter = shared;
  isLoading = flag;
}

/** Returns the number that stands for a run in shared memory, which is the FNV-1a hash of its id. */
export function markOf(run: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < run.length; i++) hash = Math.imul(hash ^ run.charCodeAt(i), 0x01000193);
  return hash | 0;
}

/** Call this wherever the event loop enters the code of a run. */
export function workFor(mark: number): void {
  latestRun[0] = mark;
}

/** Extends the watchdog's timeout until `endLoading`, because loading libraries and init code can take many seconds. */
export function beginLoading(): void {
  loads++;
  isLoading[0] = 1;
}

export function endLoading(): void {
  pulse();
  if (--loads === 0) isLoading[0] = 0;
}

/**
 * Signals progress to the watchdog. A timer calls this, and so does each VU when it starts an iteration or a wait. The
 * timer alone is not enough, because many busy VUs can delay the timer so long that a healthy thread looks stuck.
 */
export function pulse(): void {
  counter[0]!++;
}
