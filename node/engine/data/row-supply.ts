// Gives a load thread data rows that no other thread gets, for scenarios whose iterations have no consecutive numbers.
//
// An agent that takes over from a dead agent cannot know how many rows were used. So each row has a fixed time, and
// belongs to the thread whose share of the load includes the row at that time. For most rows (the "first rows") that
// time is the scenario's start. Unused first rows move with their VU to another agent (plan/schedule/pools.ts). The
// other rows are a reserve. Their times are spread over the scenario, so that the VUs of a dead agent can still get
// rows.

import { MAX_RANGE_WAIT_MS } from "../../budget/limits.ts";
import { executorDurationMs } from "../../plan/schedule/duration.ts";
import type { Ownership } from "../../plan/schedule/ownership.ts";
import { firstRowCount } from "../../plan/schedule/pools.ts";
import { allocateRanges, RangeTable } from "../../plan/schedule/range-table.ts";
import { owns } from "../../plan/schedule/stripe.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import type { Scenario } from "../../plan/types.ts";
import { PolledWait } from "../../timing/polled-wait.ts";

export const NO_ROW = -1;

/** Rows held in reserve are released over this fraction of the scenario. With 1, the last rows would come too late. */
const RELEASE_FRACTION = 0.9;

export class RowSupply {
  readonly #ownership: Ownership;
  readonly #nowMs: () => number;
  readonly #count: number;
  /** Rows below this index are divided among the threads at the start. The remaining rows are the reserve. */
  readonly #firstCount: number;
  readonly #releaseStepMs: number;
  /** Tracks the rows that were divided at the start. If rows move with their VUs, all threads share this table. */
  readonly #table: RangeTable;
  readonly #isOwnTable: boolean;
  readonly #handover = new PolledWait(MAX_RANGE_WAIT_MS);
  #nextReserved: number;

  constructor(
    count: number,
    { executor, firstPlace }: Pick<Scenario, "executor" | "firstPlace">,
    ownership: Ownership,
    nowMs: () => number,
    table?: RangeTable,
  ) {
    this.#ownership = ownership;
    this.#nowMs = nowMs;
    this.#count = count;
    const total = (this.#firstCount = firstRowCount(count, executor));
    // The rows below `#firstCount` are assigned to the VUs round-robin, so that a thread without VUs gets none.
    const pool = {
      kind: "rows",
      scenario: 0,
      vus: Math.max(1, plannedVus(executor) || total),
      firstPlace,
      total,
      isMovable: false,
    } as const;
    this.#table = table ?? new RangeTable(pool, allocateRanges(pool, 1));
    this.#isOwnTable = table === undefined;
    this.#releaseStepMs = (RELEASE_FRACTION * executorDurationMs(executor)) / (count - total);
    this.#nextReserved = total;
  }

  /** True if the thread got no rows at the start but expects some, so the data table does not count as used up yet. */
  get isFillingUp(): boolean {
    if (this.#firstRows().vus().length > 0) {
      this.#handover.reset();
      return false;
    }
    const mayBeHandedOver = !this.#isOwnTable && !this.#handover.isOver(this.#nowMs());
    return mayBeHandedOver || this.#nextReserved < this.#count;
  }

  /**
   * Returns a row index, or NO_ROW if the thread has no row at the moment. In a swarm, reserve rows are used first,
   * because unlike the other rows they cannot be handed over to another agent.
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
