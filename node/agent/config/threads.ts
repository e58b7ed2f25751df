// Decides how many load threads an agent starts, given its memory and its file descriptors.

import { Machine } from "../../budget/machine.ts";
import { type Limits, MIB, minLimitsFor, threadsWithin } from "../../budget/sizes.ts";
import { invalidConfig } from "../../common/errors.ts";

export interface Threads {
  readonly workers: number;
  /** Says why there are fewer threads than were wanted. */
  readonly workersWarning: string | null;
}

/** @throws LoadswarmError CONFIG_INVALID if not even one thread fits */
export function threadsFor(wanted: number, limits: Limits = new Machine()): Threads {
  const workers = threadsWithin(limits, wanted);
  if (workers === wanted) return { workers, workersWarning: null };
  const lacksMemory = minLimitsFor(workers + 1).memoryBytes > limits.memoryBytes;
  const textOf = ({ memoryBytes, files }: Limits): string =>
    lacksMemory ? `${Math.floor(memoryBytes / MIB)} MiB of memory` : `${files} open files (ulimit -n)`;
  if (workers === 0) {
    const remedy = `allow at least ${textOf(minLimitsFor(1))}`;
    throw invalidConfig(`the limit of ${textOf(limits)} is too low for one load thread`, remedy);
  }
  const reason = `it is limited to ${textOf(limits)}, and all would need ${textOf(minLimitsFor(wanted))}`;
  return { workers, workersWarning: `this agent starts ${workers} of ${wanted} load threads, because ${reason}` };
}
