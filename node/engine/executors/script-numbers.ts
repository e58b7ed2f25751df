// Numbers the iterations of a script's constant-vus or ramping-vus scenario, for k6's `iterationInTest`.

import { NONE_LEFT, type RangeTable } from "../../plan/schedule/range-table.ts";
import { isSpare, spareNumber } from "../../plan/schedule/spare-numbers.ts";
import { MAX_RANGE_WAIT_MS } from "../limits.ts";

/**
 * Scripts index their data with these numbers, so the numbers count up from 0. They come from the ranges that this
 * agent owns or borrows from another agent. If no agent has any left, `spareNumber` provides a unique fallback.
 */
export class ScriptNumbers {
  readonly #table: Pick<RangeTable, "take" | "askForMore">;
  #next = -1;
  /** How long the table has had no number, as of the swarm time `#askedAtMs`, which is Infinity if it had one. */
  #emptyMs = 0;
  #askedAtMs = Number.POSITIVE_INFINITY;

  constructor(table: Pick<RangeTable, "take" | "askForMore">) {
    this.#table = table;
  }

  /** Returns true if a VU should wait, because numbers are probably on their way from another agent. */
  mustWait(nowMs: number): boolean {
    if (this.#next < 0) this.#next = this.#table.take();
    while (isSpare(this.#next)) this.#next = this.#table.take();
    if (this.#next < 0) this.#table.askForMore();
    // With LIMITED, the numbers exist and only wait for a confirmation. Most of a long pause is not counted.
    const sinceMs = Math.min(MAX_RANGE_WAIT_MS / 4, Math.max(0, nowMs - this.#askedAtMs));
    this.#emptyMs = this.#next === NONE_LEFT ? this.#emptyMs + sinceMs : 0;
    this.#askedAtMs = this.#next === NONE_LEFT ? nowMs : Number.POSITIVE_INFINITY;
    return this.#next < 0 && this.#emptyMs < MAX_RANGE_WAIT_MS;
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
