// Reads the CPU time that the hypervisor took from a core, during which no generator can be on time.

import { readFileSync } from "node:fs";
import type { Pin } from "../peers/pin.ts";

/**
 * This is the index of steal time in a CPU line of /proc/stat, after user, nice, system, idle, iowait, irq and softirq
 * (proc(5)).
 */
const STEAL = 7;
const TICKS_PER_SECOND = 100;

/**
 * Returns the stolen seconds since boot, for one core or for all of them. Returns null if the kernel does not report
 * it.
 */
export function stolenSeconds(pin: Pin): number | null {
  try {
    const name = pin === null ? "cpu" : `cpu${pin}`;
    const line = readFileSync("/proc/stat", "utf8")
      .split("\n")
      .find((each) => each.startsWith(`${name} `));
    const ticks = Number(line?.trim().split(/\s+/).slice(1)[STEAL]);
    return Number.isFinite(ticks) ? ticks / TICKS_PER_SECOND : null;
  } catch {
    return null;
  }
}
