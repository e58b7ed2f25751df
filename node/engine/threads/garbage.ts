// Triggers garbage collections that V8 would skip. V8 ignores shared memory when it decides to collect, so an idle
// thread would keep the files of every past run alive. V8 also lets a heap grow to several times its live size over
// about an hour, which looks like a memory leak to the user.

import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import vm from "node:vm";

/** The time between forced collections. Shorter runs never have one. A higher value would let more garbage pile up. */
const INTERVAL_MS = 30_000;
/** Shrinking a main thread's heap takes at most this fraction of its time, so a large heap is shrunk less often. */
const MAX_PAUSED_SHARE = 1 / 200;
/**
 * An old generation above this size is left to V8's incremental collector. On a busy machine, a forced collection could
 * take nearly a second, which would delay renewing the agent's lease and so stop the load threads.
 */
const MAX_SHRUNK_BYTES = 48 * 2 ** 20;
/** Shrinking takes up to 0.4 s of CPU time and discards compiled code, so a heap must have grown by this much for it. */
const MIN_GROWTH_BYTES = 12 * 2 ** 20;

let collect: ((options?: object) => void) | undefined;

function collector(): NonNullable<typeof collect> {
  // Retry in a loop, because V8 flags are process-wide and another thread may turn this flag off in between.
  while (collect === undefined) {
    setFlagsFromString("--expose-gc");
    collect = vm.runInNewContext("globalThis.gc") as typeof collect;
    // Restore the flag, because V8 rejects the compile cache while any flag differs.
    setFlagsFromString("--no-expose-gc");
  }
  return collect;
}

/** Pauses the calling thread for some tens of milliseconds. */
export function collectGarbage(): void {
  collector()();
}

/** Frees the buffers that were used only briefly, in about a millisecond. V8 would wait until they have tens of megabytes. */
export function collectYoungGarbage(): void {
  collector()({ type: "minor" });
}

/** V8 cannot be asked for a flag's value. 0 leaves the growth to V8. */
let heapGrowthPercent = 0;

/** Makes V8 collect the old generation of every thread when it has grown by this much. */
export function limitHeapGrowth(percent: number): void {
  heapGrowthPercent = percent;
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

/**
 * V8 takes requests in flight for long-lived objects, and would then allocate later ones in the old generation, which it calls
 * pretenuring. Turn that off only for the load, because V8 meanwhile rejects all cached code, also that of Node's own modules.
 */
export function allowPretenuring(isAllowed: boolean): void {
  setFlagsFromString(isAllowed ? "--allocation-site-pretenuring" : "--no-allocation-site-pretenuring");
}

/**
 * Runs a computation of seconds that builds a large structure and then drops it. Collections during it would find
 * little garbage, and V8's last tier of optimisation would cost more than it saves. Together they add half to its CPU time.
 */
export function withOneCollection<T>(compute: () => T): T {
  setFlagsFromString("--heap-growing-percent=700");
  setFlagsFromString("--no-turbofan");
  try {
    // V8 sets the limit for the next collection during the previous one.
    collectGarbage();
    return compute();
  } finally {
    setFlagsFromString("--turbofan");
    limitHeapGrowth(heapGrowthPercent);
  }
}

/** Collects all garbage, and returns the unused heap to the system. */
export function shrinkHeap(): void {
  collector()({ type: "major", flavor: "last-resort" });
}

/**
 * Releases a main thread's unused heap whenever it has grown, which pauses the thread for some tens of milliseconds. This also
 * shrinks the young generation, which V8 otherwise keeps doubling up to 64 MB. The V8 flags that limit its size are not
 * used, because they would apply to the load threads too and would slow down the start.
 */
export function shrinkHeapRegularly(): Disposable {
  let shrunkBytes = getHeapStatistics().total_physical_size;
  const shrink = (): void => {
    const startMs = performance.now();
    const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith("new_"));
    const oldBytes = spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
    const hasGrown = getHeapStatistics().total_physical_size > shrunkBytes + MIN_GROWTH_BYTES;
    const isShrunk = hasGrown && oldBytes < MAX_SHRUNK_BYTES;
    if (isShrunk) shrinkHeap();
    shrunkBytes = Math.min(isShrunk ? Infinity : shrunkBytes, getHeapStatistics().total_physical_size);
    timer = setTimeout(shrink, Math.max(INTERVAL_MS, (performance.now() - startMs) / MAX_PAUSED_SHARE)).unref();
  };
  let timer = setTimeout(shrink, INTERVAL_MS).unref();
  return { [Symbol.dispose]: () => clearTimeout(timer) };
}

/**
 * Ensures a full garbage collection in a load thread about once a minute. A forced pause would inflate latencies, so
 * this requests a heap measurement instead. V8 measures during its next collection, and starts an incremental
 * collection if none has happened within 10 to 20 seconds.
 */
export function collectRegularly(): void {
  setTimeout(() => void measureHeap().then(collectRegularly, () => {}), INTERVAL_MS).unref();
}

/** Calls the experimental `vm.measureMemory` without its warning. If Node removes it, this merely rejects. */
async function measureHeap(): Promise<unknown> {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return vm.measureMemory();
  } finally {
    process.emitWarning = emitWarning;
  }
}
