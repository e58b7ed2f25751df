// Measures how long the agents' threads were runnable but had no core, from the kernel's scheduler statistics. A timer
// thread on another core cannot see this delay.

import { readdirSync, readFileSync } from "node:fs";
import { slower } from "../support/dilation.ts";

const SAMPLE_MS = 500;

interface Sample {
  readonly fromMs: number;
  readonly toMs: number;
  /** The mean wait over all agents, where an agent's wait is that of its most delayed thread. */
  readonly waitedMs: number;
}

export class Starvation {
  readonly #pids: () => readonly number[];
  readonly #samples: Sample[] = [];
  readonly #timer: NodeJS.Timeout;
  /** The cumulative wait of each thread at the last sample, in nanoseconds. */
  #waitedNs = new Map<string, number>();
  #lastMs = Date.now();

  constructor(pids: () => readonly number[]) {
    this.#pids = pids;
    this.#timer = setInterval(() => this.#sample(), SAMPLE_MS);
  }

  /** Returns the milliseconds that an agent waited for a core between `fromMs` and `toMs`, averaged over the agents. */
  waitedMs(fromMs: number, toMs: number): number {
    const within = this.#samples.filter((sample) => sample.toMs > fromMs && sample.fromMs < toMs);
    return within.reduce((sum, { waitedMs }) => sum + waitedMs, 0);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #sample(): void {
    const [fromMs, toMs] = [this.#lastMs, Date.now()];
    const [before, now] = [this.#waitedNs, new Map<string, number>()];
    const pids = this.#pids();
    let sumNs = 0;
    for (const pid of pids) {
      let maxNs = 0;
      for (const [thread, ns] of waitedByThread(pid)) {
        now.set(thread, ns);
        maxNs = Math.max(maxNs, ns - (before.get(thread) ?? ns));
      }
      sumNs += maxNs;
    }
    this.#samples.push({ fromMs, toMs, waitedMs: sumNs / 1e6 / slower() / Math.max(1, pids.length) });
    this.#waitedNs = now;
    this.#lastMs = toMs;
  }
}

/**
 * Returns the wait of each thread in nanoseconds, or an empty list if the process has exited. The wait is the second
 * field of https://docs.kernel.org/scheduler/sched-stats.html#proc-pid-schedstat.
 */
function waitedByThread(pid: number): [string, number][] {
  try {
    return readdirSync(`/proc/${pid}/task`).map((thread) => {
      const [, waitedNs] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ");
      return [`${pid}/${thread}`, Number(waitedNs)];
    });
  } catch {
    return [];
  }
}
