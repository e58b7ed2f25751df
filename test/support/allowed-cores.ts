// Lists the cores to which a process or a thread can be pinned.

import { execFileSync } from "node:child_process";

/** The list is empty on a machine without taskset. */
export function allowedCores(): number[] {
  try {
    const allowed = /: ([\d,-]+)/.exec(String(execFileSync("taskset", ["-cp", String(process.pid)])))![1]!;
    return allowed.split(",").flatMap((part) => {
      const [from, to = from] = part.split("-").map(Number);
      return Array.from({ length: to! - from! + 1 }, (_, i) => from! + i);
    });
  } catch {
    return [];
  }
}
