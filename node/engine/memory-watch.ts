// Measures the agent's memory while it has a run, and tells those who use it (budget/budget.ts).

import type { Budget } from "../budget/budget.ts";
import type { Machine } from "../budget/machine.ts";
import { MIB } from "../budget/sizes.ts";
import { residentBytes } from "../common/own-memory.ts";
import { monotonicMs } from "../timing/clock.ts";
import type { ProcessEngine } from "./threads/process-engine.ts";
import type { ThreadEngine } from "./threads/thread-engine.ts";

/** A process that sheds no load is ended this long before it would exhaust the memory, since a measurement can be late. */
const LEAD_MS = 100;

/** Memory must stay exhausted this long before a plan's threads are ended, if another process may be the cause. */
const OTHERS_FIRST_MS = 500;

export interface MemoryUsers {
  readonly flows: Pick<ThreadEngine, "freeMemory" | "replaceThreads" | "hasRuns">;
  processEngines(): readonly Pick<ProcessEngine, "usage" | "hasRuns" | "followMemory">[];
  /** Returns the run that holds most of the memory, if there are several. */
  holder(): string | null;
}

export class MemoryWatch {
  readonly #machine: Pick<Machine, "memoryBytes" | "freeBytes">;
  readonly #budget: Budget;
  readonly #users: MemoryUsers;
  #timer: NodeJS.Timeout | undefined;
  #measuredAtMs = 0;
  #sufficedAtMs = 0;

  constructor(machine: Pick<Machine, "memoryBytes" | "freeBytes">, budget: Budget, users: MemoryUsers) {
    this.#machine = machine;
    this.#budget = budget;
    this.#users = users;
  }

  /** Measures now, and from then on for as long as there is a run. */
  measure(): void {
    const budget = this.#budget;
    const { flows } = this.#users;
    const engines = this.#users.processEngines().filter(({ hasRuns }) => hasRuns);
    const ownBytes = engines.reduce((sum, engine) => sum + engine.usage().residentBytes, residentBytes());
    const leftBytes = this.#machine.freeBytes(ownBytes);
    const limitBytes = this.#machine.memoryBytes;
    budget.setLimit(limitBytes);
    const freeBytes = leftBytes - budget.reserveBytes;
    const nowMs = monotonicMs();
    // The first measurement has no earlier one to compare with.
    const fallBytes = Number.isFinite(budget.freeBytes) ? budget.freeBytes - freeBytes : 0;
    const fallBytesPerMs = fallBytes / Math.max(budget.intervalMs, nowMs - this.#measuredAtMs);
    this.#measuredAtMs = nowMs;
    if (budget.setFree(freeBytes)) flows.freeMemory();

    const isRunningOut = freeBytes < 0 || (budget.isCritical() && freeBytes < LEAD_MS * fallBytesPerMs);
    const holder = isRunningOut ? this.#users.holder() : null;
    const why = `${holder === null ? "the test" : `run ${holder}`} filled the agent's ${Math.round(limitBytes / MIB)} MiB of memory`;
    for (const engine of engines) engine.followMemory({ freeBytes, limitBytes }, isRunningOut ? why : null);
    if (freeBytes >= 0) this.#sufficedAtMs = nowMs;
    else if (flows.hasRuns && (engines.length === 0 || nowMs - this.#sufficedAtMs > OTHERS_FIRST_MS))
      flows.replaceThreads(why);

    clearTimeout(this.#timer);
    if (flows.hasRuns || engines.length > 0) this.#timer = setTimeout(() => this.measure(), budget.intervalMs).unref();
  }
}
