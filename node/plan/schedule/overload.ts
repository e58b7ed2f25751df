// Tells from a load thread's busy time when its run should spread, which is step 3 of vu-ownership.ts.

/** A thread is overloaded if it was this busy in two periods in a row. One period could be a stall, or the compiler. */
const MAX_UTILIZATION = 0.8;
/** With a longer period, more arrivals would be late by the time that the run spreads. */
const PERIOD_MS = 400;

export class OverloadWatch {
  #period: { readonly fromMs: number; readonly busyMs: number } | null = null;
  #busyPeriods = 0;

  get isOverloaded(): boolean {
    return this.#busyPeriods >= 2;
  }

  /** Returns true at the end of each period in which the thread is overloaded. `busyMs` returns its busy time so far. */
  check(nowMs: number, busyMs: () => number): boolean {
    const before = this.#period;
    if (before !== null && nowMs < before.fromMs + PERIOD_MS) return false;
    this.#period = { fromMs: nowMs, busyMs: busyMs() };
    if (before === null) return false;
    const utilization = (this.#period.busyMs - before.busyMs) / (nowMs - before.fromMs);
    this.#busyPeriods = utilization > MAX_UTILIZATION ? this.#busyPeriods + 1 : 0;
    return this.isOverloaded;
  }
}
