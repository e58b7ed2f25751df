// Measures how long the machine keeps agents and their sandboxes waiting. It needs Linux.

import { getPriority } from "node:os";
import { family, ofThreads } from "../../support/process-family.ts";

const SAMPLE_MS = 500;
/** A thread that has waited for this long between two samples is starved, and its wait goes on into the next. */
const STARVED_MS = 0.7 * SAMPLE_MS;

/** Agents lower the priority of their helper threads, which may wait without harm. */
function isHelper(thread: string): boolean {
  try {
    return getPriority(Number(thread)) > getPriority();
  } catch {
    return true;
  }
}

/**
 * Finds the longest time for which the machine held up a thread of the agents: its wait for a core, or the delay of a sample
 * itself. A thread that is stopped, or busy with its own work, does not count.
 */
export class MachineStalls {
  worstMs = 0;
  /** Each thread's total wait at the latest sample, and at the latest sample before which it was not starved. */
  readonly #waits = new Map<string, { readonly totalMs: number; readonly beforeMs: number }>();
  readonly #timer: NodeJS.Timeout;

  constructor(pids: () => number[]) {
    let sampledMs = performance.now();
    this.#timer = setInterval(() => {
      this.worstMs = Math.max(this.worstMs, performance.now() - sampledMs - SAMPLE_MS);
      sampledMs = performance.now();
      for (const pid of pids().flatMap(family))
        for (const [id, text] of ofThreads(pid, "schedstat")) if (!isHelper(id)) this.#note(id, text);
    }, SAMPLE_MS);
  }

  #note(thread: string, schedstat: string): void {
    const totalMs = Number(schedstat.split(" ")[1]) / 1e6;
    const last = this.#waits.get(thread) ?? { totalMs, beforeMs: totalMs };
    this.worstMs = Math.max(this.worstMs, totalMs - last.beforeMs);
    this.#waits.set(thread, { totalMs, beforeMs: totalMs - last.totalMs >= STARVED_MS ? last.beforeMs : totalMs });
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
