// Signals an agent together with its sandboxes, and measures how long the machine keeps them waiting. It needs Linux.

import { readdirSync, readFileSync } from "node:fs";

const SAMPLE_MS = 500;

/** Returns one file of each of a process's threads, by thread id. A process or thread may end at any moment. */
function ofThreads(pid: number, file: string): [string, string][] {
  try {
    return readdirSync(`/proc/${pid}/task`).map((id) => [id, readFileSync(`/proc/${pid}/task/${id}/${file}`, "utf8")]);
  } catch {
    return [];
  }
}

function family(pid: number): number[] {
  const children = ofThreads(pid, "children").flatMap(([, text]) => text.split(" ").filter(Boolean).map(Number));
  return [pid, ...children.flatMap(family)];
}

export function signalFamily(pid: number, signal: NodeJS.Signals): void {
  for (const each of family(pid)) {
    try {
      process.kill(each, signal);
    } catch {
      // It has ended meanwhile.
    }
  }
}

/**
 * Finds the longest time for which the machine held up a thread of the agents: the wait for a core between two samples, or
 * the delay of a sample itself. A thread that is stopped, or busy with its own work, does not count.
 */
export class MachineStalls {
  worstMs = 0;
  readonly #waitedMs = new Map<string, number>();
  readonly #timer: NodeJS.Timeout;

  constructor(pids: () => number[]) {
    let sampledMs = performance.now();
    this.#timer = setInterval(() => {
      this.worstMs = Math.max(this.worstMs, performance.now() - sampledMs - SAMPLE_MS);
      sampledMs = performance.now();
      for (const [id, text] of pids()
        .flatMap(family)
        .flatMap((pid) => ofThreads(pid, "schedstat"))) {
        const waitedMs = Number(text.split(" ")[1]) / 1e6;
        this.worstMs = Math.max(this.worstMs, waitedMs - (this.#waitedMs.get(id) ?? waitedMs));
        this.#waitedMs.set(id, waitedMs);
      }
    }, SAMPLE_MS);
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
