// Numbers the iterations of a script's constant-vus or ramping-vus scenario, for k6's `iterationInTest`.

import { MAX_RANGE_WAIT_MS } from "../../budget/limits.ts";
import { NONE_LEFT, type RangeTable } from "../../plan/schedule/range-table.ts";
import { isSpare, spareNumber } from "../../plan/schedule/spare-numbers.ts";
import { PolledWait } from "../../timing/polled-wait.ts";

/**
 * Scripts index their data with these numbers, so the numbers count up from 0. They come from the ranges that this
 * agent owns or borrows from another agent. If no agent has any left, `spareNumber` provides a unique fallback.
 */
export class ScriptNumbers {
  readonly #table: Pick<RangeTable, "take" | "askForMore">;
  #next = -1;
  readonly #wait = new PolledWait(MAX_RANGE_WAIT_MS);

  constructor(table: Pick<RangeTable, "take" | "askForMore">) {
    this.#table = table;
  }

  /** Returns true if a VU should wait, because numbers are probably on their way from another agent. */
  mustWait(nowMs: number): boolean {
    if (this.#next < 0) this.#next = this.#table.take();
    while (isSpare(this.#next)) this.#next = this.#table.take();
    if (this.#next < 0) this.#table.askForMore();
    // With LIMITED, the numbers exist and only wait for a confirmation.
    if (this.#next !== NONE_LEFT) this.#wait.reset();
    return this.#next === NONE_LEFT ? !this.#wait.isOver(nowMs) : this.#next < 0;
  }

  /** True if `take` would have to return a fallback number from `spareNumber`. */
  get isEmpty(): boolean {
    return this.#next < 0;
  }

  /** Returns the next number. Call `mustWait` first. `index` selects the fallback, and must be unique in the scenario. */
  take(index: number): number {
    const number = this.#next;
    this.#next = -1;
    return number < 0 ? spareNumber(index) : number;
  }
}
