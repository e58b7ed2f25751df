// Determines how many cores this process may use, taking the cgroup CPU quota into account.

import { availableParallelism } from "node:os";
import { cpuQuota, type ReadText } from "../../metrics/catalogue/cgroup.ts";

/**
 * Returns the number of whole cores that this process may use, at least 1. `machine` is the number of cores it may be
 * scheduled on. Fractions are rounded down: threads beyond the quota would use it up early in each period, and the
 * kernel would then throttle all of them for the rest of that period.
 */
export function usableCores(read?: ReadText, machine = availableParallelism()): number {
  return Math.max(1, Math.floor(Math.min(machine, cpuQuota(read).cores)));
}
