// Collects a thread's garbage when V8 would not. V8 does not count shared memory when it decides whether to collect, so
// an idle thread would keep the files of every past run alive. It also lets a heap grow to several times its live size,
// which takes an hour at our rate of garbage, and looks like a leak to somebody who is searching the target for one.

import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import vm from "node:vm";

/** Runs that are shorter than this never pay for a collection. A longer time lets more garbage pile up. */
const INTERVAL_MS = 30_000;
/** Shrinking a main thread's heap takes at most this share of its time, so a large heap is shrunk less often. */
const MAX_PAUSED_SHARE = 1 / 200;
/**
 * A larger old generation is left to V8, whose collections are incremental. On a busy machine, our pause could
 * otherwise come near the second after which load threads stop because their lease was not renewed.
 */
const MAX_SHRUNK_BYTES = 48 * 2 ** 20;

let collect: ((options?: object) => void) | undefined;

function collector(): NonNullable<typeof collect> {
  // Flags belong to the process, so another thread may have turned this one off again before it was used.
  while (collect === undefined) {
    setFlagsFromString("--expose-gc");
    collect = vm.runInNewContext("globalThis.gc") as typeof collect;
    // V8 rejects the compile cache for as long as a flag differs.
    setFlagsFromString("--no-expose-gc");
  }
  return collect;
}

/** Pauses the calling thread for some tens of milliseconds. */
export function collectGarbage(): void {
  collector()();
}

/**
 * Regularly gives the unused memory of a main thread back, which pauses it for some tens of milliseconds. That includes
 * the young generation, which V8 otherwise doubles at ever longer intervals until it takes 64 MB. The flags that limit
 * it would apply to the load threads too, and would slow down the start.
 */
export function shrinkHeapRegularly(): Disposable {
  const shrink = (): void => {
    const startMs = performance.now();
    const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith("new_"));
    const oldBytes = spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
    if (oldBytes < MAX_SHRUNK_BYTES) collector()({ type: "major", flavor: "last-resort" });
    timer = setTimeout(shrink, Math.max(INTERVAL_MS, (performance.now() - startMs) / MAX_PAUSED_SHARE)).unref();
  };
  let timer = setTimeout(shrink, INTERVAL_MS).unref();
  return { [Symbol.dispose]: () => clearTimeout(timer) };
}

/**
 * Makes sure that a load thread has a full collection about once a minute. A pause would inflate latencies, so this asks
 * for a measurement of the heap instead. V8 takes that during its next collection, and starts an ordinary incremental
 * one if none has come after 10 to 20 seconds.
 */
export function collectRegularly(): void {
  setTimeout(() => void measureHeap().then(collectRegularly, () => {}), INTERVAL_MS).unref();
}

/** Node calls this function experimental, so its warning is kept from the user, and the caller survives its removal. */
async function measureHeap(): Promise<unknown> {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return vm.measureMemory();
  } finally {
    process.emitWarning = emitWarning;
  }
}
