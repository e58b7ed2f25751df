// Finds out whether two names mean the same file, such as an output and the target of a redirection.

import { type BigIntStats, fstatSync, statSync } from "node:fs";
import type { Io } from "./io.ts";
import { orElse } from "./or-else.ts";

/** Returns stdout or stderr if `file` refers to that stream, as `-`, /dev/stdout or a redirection target does. */
export function standardStream(file: string, io: Io): Io["stdout"] | null {
  if (file === "-") return io.stdout;
  const stats = statsOf(file);
  // Treat a device such as /dev/null or a terminal as a separate file, because reopening it does no harm.
  if (stats === undefined || stats.isCharacterDevice()) return null;
  return [io.stdout, io.stderr].find(({ fd }) => fd !== undefined && isSameFile(stats, statsOf(fd))) ?? null;
}

/** Returns the stats of a file or descriptor, or undefined for a name that is not a file, such as a URL. */
export function statsOf(file: string | number): BigIntStats | undefined {
  return orElse(
    () => (typeof file === "number" ? fstatSync(file, { bigint: true }) : statSync(file, { bigint: true })),
    undefined,
  );
}

export function isSameFile(a: BigIntStats | undefined, b: BigIntStats | undefined): boolean {
  return a !== undefined && b !== undefined && a.dev === b.dev && a.ino === b.ino;
}
