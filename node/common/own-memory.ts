// Reads the memory that this process uses, and returns to the system what it has freed.

import { orElse } from "./or-else.ts";
import { callSystem } from "./system-call.mjs";

let lastBytes = 0;

/** Returns the last known value if the present one cannot be read. On Linux that takes a free file descriptor. */
export function residentBytes(): number {
  return (lastBytes = orElse(() => process.memoryUsage.rss(), lastBytes));
}

/** Makes glibc return the pages that have been freed. It would keep those that lie below any block in use. */
export function returnFreedMemory(): void {
  if (process.platform === "linux") callSystem("libc.so.6", "malloc_trim", 0);
}
