// Limits the memory of an agent or a command. A flood of frames or a large file creates garbage, and by default V8 grows
// the heap instead of collecting it.

import { setFlagsFromString } from "node:v8";
import { limitHeapGrowth } from "../engine/threads/garbage.ts";

/**
 * Tunes V8 to keep the main thread's heap small. Call this before importing anything large, because it does not shrink
 * a heap that has already grown. Under 60,000 network frames from test/hostile, the main thread grows by 31 MiB instead
 * of 55. The cost: decoding a list of 3,000 members takes up to twice as long. Routine frames are not slowed down.
 */
export function boundHeap(): void {
  // Each semi-space of the young generation stays at 1 MiB instead of growing to 16. The old generation is collected
  // when it has grown by 30 % instead of 100 %.
  setFlagsFromString("--semi-space-growth-factor=1");
  limitHeapGrowth(30);
  // Few objects survive a young-generation collection, so waking four helper threads costs more than it saves.
  setFlagsFromString("--no-parallel-scavenge");
  // Load threads should collect garbage rarely, so start them with the 16 MiB semi-spaces that they would reach anyway.
  setFlagsFromString("--min-semi-space-size=16");
}

/**
 * These variables configure malloc in a process that generates load. They must be in its environment, because malloc
 * reads them before any code runs.
 *
 * With this setting, freed blocks of 32 KiB or more return to the kernel and do not fragment the heap. Such blocks are
 * mainly socket read buffers and the work space of V8's compilers. By default, each compiler thread keeps its peak
 * memory, so usage climbs in steps. With 150,000 network frames from test/hostile, an agent starts 15 MiB lower and
 * grows by 32 MiB instead of 54. Requests per CPU-second are unchanged.
 */
export const MALLOC = { MALLOC_MMAP_THRESHOLD_: "32768" } as const;

/**
 * Returns the environment variable that gives agents a separate compile cache. `boundHeap` changes V8's flags, and V8
 * rejects code cached under other flags, so agents and other commands would keep overwriting a shared cache.
 */
export function agentCompileCache(shared: string | undefined): { readonly NODE_COMPILE_CACHE?: string } {
  return shared ? { NODE_COMPILE_CACHE: `${shared}/agent` } : {};
}
