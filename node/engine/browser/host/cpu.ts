// Measures for how long Chromium's processes have run and have waited for a CPU, by Linux's scheduler statistics. A wait
// includes the time in which the container was throttled. Only main threads count, because a page waits for those, and
// the other threads also wait on an idle machine, whenever more of them start at once than it has cores.

import { readText } from "../../../metrics/catalogue/cgroup.ts";

export interface CpuTimes {
  readonly ranMs: number;
  readonly waitedMs: number;
}

export class CpuMeter {
  #last = new Map<number, CpuTimes>();

  /** Returns what these processes have added since the last call. */
  read(pids: readonly number[], read = readText): CpuTimes {
    const now = new Map<number, CpuTimes>();
    const added = { ranMs: 0, waitedMs: 0 };
    for (const pid of pids) {
      const [ranMs, waitedMs] = read(`/proc/${pid}/schedstat`)
        .split(" ")
        .map((ns) => Number(ns) / 1e6);
      if (ranMs === undefined || waitedMs === undefined) continue;
      now.set(pid, { ranMs, waitedMs });
      added.ranMs += Math.max(0, ranMs - (this.#last.get(pid)?.ranMs ?? 0));
      added.waitedMs += Math.max(0, waitedMs - (this.#last.get(pid)?.waitedMs ?? 0));
    }
    this.#last = now;
    return added;
  }
}
