// Gives a load thread rows that no other thread gets, for scenarios whose iterations have no consecutive numbers.
//
// An agent that takes over from a dead one cannot know how many rows that one had used. So every row belongs to the thread
// that owns its position at one instant. For most rows that is the start of the scenario, and those that are left follow
// their VU to another agent (plan/schedule/pools.ts). The others are a reserve whose instants are spread over the scenario,
// so that there are rows for the VUs of a dead agent too.

import { executorDurationMs } from "../../plan/schedule/duration.ts";
import type { Ownership } from "../../plan/schedule/ownership.ts";
import { firstRowCount } from "../../plan/schedule/pools.ts";
import { allocateRanges, RangeTable } from "../../plan/schedule/range-table.ts";
import { owns } from "../../plan/schedule/stripe.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import type { Executor } from "../../plan/types.ts";
import { MAX_RANGE_WAIT_MS } from "../limits.ts";

export const NO_ROW = -1;

/** The reserve is released in this part of the scenario's time. With all of it, the last rows would come too late. */
const RELEASE_FRACTION = 0.9;

export class RowSupply {
  readonly #ownership: Ownership;
  readonly #nowMs: () => number;
  readonly #count: number;
  /** The rows below this number are divided at the start, and the others are the reserve. */
  readonly #firstCount: number;
  readonly #releaseStepMs: number;
  /** The first rows. The table is the agent's if they follow their VUs, and otherwise this thread's own. */
  readonly #table: RangeTable;
  readonly #isOwnTable: boolean;
  /** The swarm time at which a VU first found the agent without any first rows. */
  #awaitedSinceMs = Number.POSITIVE_INFINITY;
  #nextReserved: number;

  constructor(count: number, executor: Executor, ownership: Ownership, nowMs: () => number, table?: RangeTable) {
    this.#ownership = ownership;
    this.#nowMs = nowMs;
    this.#count = count;
    const total = (this.#firstCount = firstRowCount(count, executor));
    // The first rows are dealt to the VUs in turn, so that a thread without VUs gets none.
    const pool = {
      kind: "rows",
      scenario: 0,
      vus: Math.max(1, plannedVus(executor) || total),
      total,
      isMovable: false,
    } as const;
    this.#table = table ?? new RangeTable(pool, allocateRanges(pool, 1));
    this.#isOwnTable = table === undefined;
    this.#releaseStepMs = (RELEASE_FRACTION * executorDurationMs(executor)) / (count - total);
    this.#nextReserved = total;
  }

  /** True if the thread has had no first rows and more are to come, so that a lack of rows says nothing yet. */
  get isFillingUp(): boolean {
    if (this.#firstRows().vus().length > 0) return false;
    this.#awaitedSinceMs = Math.min(this.#awaitedSinceMs, this.#nowMs());
    const mayBeHandedOver = !this.#isOwnTable && this.#nowMs() < this.#awaitedSinceMs + MAX_RANGE_WAIT_MS;
    return mayBeHandedOver || this.#nextReserved < this.#count;
  }

  /**
   * Returns a row between 0 and the count, or NO_ROW if the thread has none at the moment. An agent that shares the rows
   * with others uses its reserve first, because it could not hand that over.
   */
  take(): number {
    const table = this.#firstRows();
    const reserved = table.isInSwarm ? this.#takeReserved() : NO_ROW;
    if (reserved !== NO_ROW) return reserved;
    const row = table.take();
    return row >= 0 ? row : this.#takeReserved();
  }

  #firstRows(): RangeTable {
    if (this.#isOwnTable && !this.#table.hasDealt(0)) this.#table.deal(0, this.#ownership.firstStripe());
    return this.#table;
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
