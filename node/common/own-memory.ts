// Reads the memory that this process uses. On Linux that takes a file descriptor, and Node throws if none is left.

import { orElse } from "./or-else.ts";

let lastBytes = 0;

/** Returns the last known value if the present one cannot be read. */
export function residentBytes(): number {
  return (lastBytes = orElse(() => process.memoryUsage.rss(), lastBytes));
}
