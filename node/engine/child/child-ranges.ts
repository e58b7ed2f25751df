// Serves a child process the numbers of its iterations and data rows, and follows the core's orders to move them.

import type { DropReason } from "../../metrics/results.ts";
import { NumberBatches, type Taken, type Want } from "../../plan/number-batches.ts";
import { executorDurationMs } from "../../plan/schedule/duration.ts";
import { type Lease, ownedShareAt } from "../../plan/schedule/lease.ts";
import type { VuLists } from "../../plan/schedule/moving-vus.ts";
import type { Range, RangeReport } from "../../plan/schedule/pools.ts";
import { type Assignment, mergeSegments, type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { EMPTY_STRIPE } from "../../plan/schedule/stripe.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { PolledWait } from "../../timing/polled-wait.ts";
import type { MessageProcess } from "./process.ts";

/** Rows are borrowed from other agents after this wait. The rows of a VU that has moved here come sooner. */
const BORROW_AFTER_MS = 3000;

/**
 * Only the process knows when its arrivals are due. It wants the numbers below `to`, and those below `from` have expired.
 * Arrivals wait in their pool, so they survive a crash of the process and move with their VU.
 */
interface Upcoming {
  readonly kind: "upcoming";
  readonly pool: number;
  readonly from: number;
  readonly to: number;
}

type Request = (Want & { readonly kind: "want"; readonly id: number }) | Upcoming;

/**
 * "unused" answers a "recall" if it has `running`. "drop" gives up the remaining iterations of a VU. "late" has the
 * delays of arrivals that did not start on time, and counts those that expired in the process.
 */
export type AboutNumbers =
  | Request
  | { readonly kind: "unused"; readonly numbers: readonly Taken[]; readonly running?: VuLists }
  | { readonly kind: "late"; readonly pool: number; readonly delaysMs: readonly number[]; readonly expired: number }
  | { readonly kind: "drop"; readonly pool: number; readonly vu: number; readonly reason: DropReason };

export const isAboutNumbers = (message: { readonly kind: string }): message is AboutNumbers =>
  ["want", "upcoming", "unused", "late", "drop"].includes(message.kind);

interface Worker {
  readonly process: Pick<MessageProcess, "send">;
  readonly isEnding: boolean;
}

interface Host {
  reportSoon(): void;
  dropped(scenario: number, reason: DropReason, count: number): void;
  madeUp(scenario: number, lateMs: number): void;
}

export class ChildRanges {
  readonly #batches: NumberBatches;
  readonly #host: Host;
  #assignment: Assignment;
  /** The history of this agent's share of the load in the run. It includes old shares that assignments no longer list. */
  #shares: readonly Segment[] = [];
  #worker: Worker | null = null;
  /** The requests that could not be answered yet, each with its wait for rows of its own. */
  readonly #waiting = new Map<Request, PolledWait>();
  readonly #borrowing = new Set<number>();
  #isDealt = false;
  #isRecalling = false;
  #toldVersion = -1;
  #idleVersion = -1;

  constructor(assignment: Assignment, host: Host) {
    this.#assignment = assignment;
    this.#batches = new NumberBatches(assignment.plan);
    this.#host = host;
  }

  attach(worker: Worker | null): void {
    this.#worker = worker;
    this.#waiting.clear();
    this.#isRecalling = false;
    this.#toldVersion = -1;
  }

  follow(assignment: Assignment, lease: Lease, nowMs: number): void {
    const { startAtMs, segments, ranges } = (this.#assignment = assignment);
    if (!this.#isDealt) {
      this.#shares = mergeSegments(this.#shares, segments);
      // If the lease (the right to send load) had expired at the start, other agents may have taken over our VUs. Wait
      // for the renewal, which shows whether they did.
      if (nowMs < startAtMs || lease.untilMs < startAtMs) return;
      const stripe = ownedShareAt(lease, startAtMs) ? stripeAt(this.#shares, startAtMs) : EMPTY_STRIPE;
      for (const table of this.#batches.ranges.tables) table.deal(0, stripe);
      this.#isDealt = true;
      this.#host.reportSoon();
    }
    if (this.#isRecalling) return;
    // A range moves only when the process has returned the numbers that it fetched from it.
    const orders = ranges === undefined || this.#worker === null ? [] : this.#batches.newOrders(ranges);
    this.#isRecalling = orders.some(({ release }) => release.length > 0);
    if (this.#isRecalling) this.#worker!.process.send({ kind: "recall" });
    else this.#apply([]);
  }

  take(message: AboutNumbers): void {
    if (message.kind === "drop") this.#drop(message.pool, message.vu, message.reason);
    else if (message.kind === "late") this.#late(message.pool, message.expired, message.delaysMs);
    else if (message.kind === "unused") {
      this.#batches.giveBack(message.numbers);
      if (message.running !== undefined) this.#apply(message.running);
    } else if (this.#isRecalling || !this.#answer(message, false))
      this.#waiting.set(message, new PolledWait(BORROW_AFTER_MS));
  }

  /** Notes that the process has nothing left to do after the "ranges" of this `version`, or with -1 that it is busy. */
  setIdle(version: number): void {
    if (version !== this.#idleVersion) this.#host.reportSoon();
    this.#idleVersion = version;
  }

  /** Returns true if the process has no iterations left, and no other agent can hand it more. */
  isDone(): boolean {
    return this.#isIdle() && this.#assignment.ranges?.isInSwarm !== true;
  }

  /** Counts the iterations that are left at the end as dropped, unless other agents take them. */
  dropAll({ plan, ranges }: Assignment, elapsedMs: number): void {
    for (const [pool, table] of this.#batches.ranges.tables.entries()) {
      if (ranges?.handsOver || table.pool.kind !== "iterations") continue;
      const isOver = elapsedMs >= executorDurationMs(plan.scenarios[table.pool.scenario]!.executor);
      for (const vu of table.vus()) this.#drop(pool, vu, isOver ? "max_duration" : "stopped");
    }
  }

  report(isLast: boolean): RangeReport | undefined {
    return this.#isDealt ? this.#batches.ranges.report(isLast ? "done" : this.#isIdle() ? "idle" : "busy") : undefined;
  }

  #version(): number {
    return this.#batches.ranges.tables.reduce((sum, { version }) => sum + version, 0);
  }

  #isIdle(): boolean {
    return this.#idleVersion === this.#version();
  }

  #apply(running: VuLists): void {
    const { ranges } = this.#assignment;
    const orders = ranges === undefined ? [] : this.#batches.newOrders(ranges);
    this.#isRecalling = false;
    if (orders.some(({ release }) => release.length > 0)) this.#borrowing.clear();
    if (ranges !== undefined && this.#batches.apply(ranges, running)) this.#host.reportSoon();
    this.#tell(orders.flatMap(({ add }) => add));
    for (const [request, wait] of this.#waiting)
      if (this.#answer(request, wait.isOver(monotonicMs()))) this.#waiting.delete(request);
  }

  /** Tells the process which VUs have iterations here, and which have just been given numbers. */
  #tell(added: readonly Range[]): void {
    if (this.#toldVersion === this.#version()) return;
    const version = (this.#toldVersion = this.#version());
    const vus = this.#batches.ranges.tables.map((table) => table.vus().filter((vu) => table.left(vu) > 0));
    this.#worker?.process.send({ kind: "ranges", version, vus, added });
  }

  /** Returns false if the request must wait. */
  #answer(request: Request, mayBorrow: boolean): boolean {
    const pools = request.kind === "want" ? request.pools : [request.pool];
    const tables = pools.map((pool) => this.#batches.ranges.tables[pool]!);
    // Iterations that are sent after "end" might arrive too late to be given back.
    if (this.#worker?.isEnding && tables[0]!.pool.kind === "iterations") return true;
    const wasLimited = tables.some(({ isLimited }) => isLimited);
    const answer = request.kind === "want" ? this.#numbers(request, mayBorrow) : this.#starts(request);
    if (!wasLimited && tables.some(({ isLimited }) => isLimited)) this.#host.reportSoon();
    if (answer !== null) this.#worker?.process.send(answer);
    return answer !== null;
  }

  #numbers(want: Want & { readonly id: number }, mayBorrow: boolean): object | null {
    const pool = want.pools[0]!;
    const table = this.#batches.ranges.tables[pool]!;
    const numbers = this.#batches.take(want);
    if (want.vu === null && !table.hasAny()) {
      if (mayBorrow) this.#borrowing.add(pool);
      if (this.#borrowing.has(pool)) table.askForMore();
    }
    const isOver = table.pool.kind === "iterations" && table.left(want.vu!) === 0;
    return numbers.length > 0 || isOver ? { kind: "numbers", id: want.id, numbers } : null;
  }

  #starts({ pool, from, to }: Upcoming): object {
    const numbers: Taken[] = [];
    let expired = 0;
    while (this.#batches.lowest(pool) < to) {
      const [taken] = this.#batches.take({ pools: [pool], vu: null, count: 1 });
      if (taken === undefined) break;
      if (taken[1] < from) expired++;
      else numbers.push(taken);
    }
    this.#late(pool, expired);
    return { kind: "starts", pool, numbers };
  }

  #late(pool: number, expired: number, delaysMs: readonly number[] = []): void {
    const { scenario } = this.#batches.ranges.tables[pool]!.pool;
    if (expired > 0) this.#host.dropped(scenario, "late", expired);
    for (const lateMs of delaysMs) this.#host.madeUp(scenario, lateMs);
  }

  #drop(pool: number, vu: number, reason: DropReason): void {
    const table = this.#batches.ranges.tables[pool]!;
    const count = table.drop(vu, true);
    if (count > 0) this.#host.dropped(table.pool.scenario, reason, count);
  }
}
