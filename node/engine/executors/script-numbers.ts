// Numbers the iterations of a script's constant-vus or ramping-vus scenario, for k6's `iterationInTest`.

import { NONE_LEFT, type RangeTable } from "../../plan/schedule/range-table.ts";
import { isSpare, spareNumber } from "../../plan/schedule/spare-numbers.ts";
import { MAX_RANGE_WAIT_MS } from "../limits.ts";

/**
 * Scripts index their data with these numbers, so they count up from 0. They come from the agent's ranges, or are
 * borrowed from another agent's. If no agent has any left, the spare numbers are used.
 */
export class ScriptNumbers {
  readonly #table: Pick<RangeTable, "take" | "askForMore">;
  #next = -1;
  /** The swarm time since which the table has had no number, or Infinity. */
  #emptySinceMs = Number.POSITIVE_INFINITY;

  constructor(table: Pick<RangeTable, "take" | "askForMore">) {
    this.#table = table;
  }

  /** Returns true if a VU should wait, because numbers are probably on their way from another agent. */
  mustWait(nowMs: number): boolean {
    if (this.#next < 0) this.#next = this.#table.take();
    while (isSpare(this.#next)) this.#next = this.#table.take();
    if (this.#next < 0) this.#table.askForMore();
    // Numbers beyond the limit are certain to come, when the backup answers or is replaced.
    this.#emptySinceMs = this.#next === NONE_LEFT ? Math.min(this.#emptySinceMs, nowMs) : Number.POSITIVE_INFINITY;
    return this.#next < 0 && nowMs < this.#emptySinceMs + MAX_RANGE_WAIT_MS;
  }

  /** True if `take` would return a spare number. */
  get isEmpty(): boolean {
    return this.#next < 0;
  }

  /** This follows `mustWait`. No other iteration of the scenario that gets a spare number has the same `index`. */
  take(index: number): number {
    const number = this.#next;
    this.#next = -1;
    return number < 0 ? spareNumber(index) : number;
  }
}
