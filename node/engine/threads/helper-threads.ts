// Lowers the priority of V8's four compiler and garbage collector threads, so that they yield to the load threads.

import { readdirSync, readFileSync } from "node:fs";
import { getPriority, setPriority } from "node:os";

/**
 * The nice value of V8's helper threads is raised by this much, which needs no privilege. A value of 0 would let the
 * four helpers take four fifths of a shared core from a load thread while code is compiled, so iterations would be
 * dropped in the first second. A value of 10 or more would stall a load thread that waits for a helper during garbage
 * collection while the cores are busy. With two saturated threads on two cores, the longest measured stalls were 12 to
 * 20 ms at a value of 5, 31 to 144 ms at 10, and 470 ms at 19.
 */
export const NICE_INCREMENT = 5;

const MAX_NICE = 19;
/** Helper threads are named `V8Worker` or `node-V8Worker`, depending on the Node version. */
const HELPER = "V8Worker";

/**
 * Lowers the priority of V8's helper threads. Failures are ignored, because the load is then only a little less even.
 */
export function lowerHelperThreads(pid: number | "self" = "self"): void {
  if (process.platform !== "linux") return;
  try {
    const tasks = `/proc/${pid}/task`;
    const nice = Math.min(MAX_NICE, getPriority() + NICE_INCREMENT);
    // On Linux each thread has its own nice value, and setPriority accepts a thread id as a process id.
    for (const task of readdirSync(tasks))
      if (nameOf(`${tasks}/${task}`).includes(HELPER)) setPriority(Number(task), nice);
  } catch {}
}

function nameOf(task: string): string {
  try {
    return readFileSync(`${task}/comm`, "latin1");
  } catch {
    return "";
  }
}
