// Gives a load thread rows that no other thread gets, for scenarios whose iterations have no consecutive numbers.
//
// An agent that takes over from a dead one cannot know how many rows that one had used. So every row belongs for good
// to the thread that owns its position at one instant. For most rows that is the start of the scenario. The others are
// a reserve whose instants are spread over the scenario, so that agents that join later get rows too.

import { executorDurationMs } from "../../plan/schedule/duration.ts";
import { hasFixedIterations, type IterationPool } from "../../plan/schedule/iteration-shares.ts";
import type { Ownership } from "../../plan/schedule/ownership.ts";
import { owns } from "../../plan/schedule/stripe.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import type { Executor } from "../../plan/types.ts";

export const NO_ROW = -1;

/** Up to this many rows have no reserve. A lower value would make small tables trickle out over the whole scenario. */
const MAX_ROWS_WITHOUT_RESERVE = 100;
/** The reserve is released in this part of the scenario's time. With all of it, the last rows would come too late. */
const RELEASE_FRACTION = 0.9;

export class RowSupply {
  readonly #ownership: Ownership;
  readonly #nowMs: () => number;
  readonly #count: number;
  /** The rows below this number are divided at the start, and the others are the reserve. */
  readonly #firstCount: number;
  /** The first rows are dealt to this many VUs in turn, so that a thread without VUs gets none. */
  readonly #vus: number;
  readonly #releaseStepMs: number;
  /** The pool is undefined until the first row is taken, and null if the thread had no VUs at the start. */
  #pool: IterationPool | null | undefined;
  #hasFirstRows = true;
  #nextReserved: number;

  constructor(count: number, executor: Executor, ownership: Ownership, nowMs: () => number) {
    const vus = plannedVus(executor);
    // The VUs of a fixed number of iterations never move.
    const hasReserve = count > MAX_ROWS_WITHOUT_RESERVE && !hasFixedIterations(executor);
    this.#ownership = ownership;
    this.#nowMs = nowMs;
    this.#count = count;
    this.#firstCount = hasReserve ? Math.min(count, Math.max(vus, Math.ceil(count / 2))) : count;
    this.#vus = Math.max(1, vus === 0 ? this.#firstCount : vus);
    this.#releaseStepMs = (RELEASE_FRACTION * executorDurationMs(executor)) / (count - this.#firstCount);
    this.#nextReserved = this.#firstCount;
  }

  /** True if the thread has had no rows from the start and more are to come, so that a lack of rows says nothing yet. */
  get isFillingUp(): boolean {
    return !this.#hasFirstShare() && this.#nextReserved < this.#count;
  }

  /** Returns a row between 0 and the count, or NO_ROW if the thread has none at the moment. */
  take(): number {
    const row = this.#hasFirstRows && this.#hasFirstShare() ? this.#pool!.take() : this.#firstCount;
    this.#hasFirstRows = row < this.#firstCount;
    return this.#hasFirstRows ? row : this.#takeReserved();
  }

  #hasFirstShare(): boolean {
    if (this.#pool === undefined) this.#pool = this.#ownership.firstNumbers(this.#vus);
    return this.#pool !== null;
  }

  #takeReserved(): number {
    const ownership = this.#ownership;
    const latestMs = Math.min(this.#nowMs(), ownership.followLease());
    let period: ReturnType<Ownership["periodAt"]> | null = null;
    while (this.#nextReserved < this.#count) {
      const atMs = ownership.startMs + (this.#nextReserved - this.#firstCount) * this.#releaseStepMs;
      if (atMs > latestMs) break;
      if (period === null || atMs >= period.untilMs) period = ownership.periodAt(atMs);
      const row = this.#nextReserved++;
      if (owns(period.stripe, row)) return row;
    }
    return NO_ROW;
  }
}
