// Closes idle connections, a few at a time, with one timer for all connections of a client.

import { type IdleCloser, threadBudget } from "../../budget/thread-budget.ts";
import type { Bagged } from "../../common/bag.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { IdleTracker } from "./idle-timeout.ts";
import { MAX_CLOSES_PER_TICK, CLOSING_TICK_MS, IDLE_SCAN_MS } from "./limits.ts";

/** On average, `closeOne` looks at no more connections than this. More would slow a thread whose connections all wait. */
const MAX_SEARCHED_PER_CALL = 1000;

/** The part of a connection that the idle reaper needs. */
export interface ReapableConnection extends Bagged {
  /** The number of requests that the connection carries. */
  readonly load: number;
  /** True while it sends the rest of a request that has already been answered. */
  readonly isFinishing?: boolean;
  /** Set to true when the reaper's scan finds the connection idle, and to false when a request is assigned to it. */
  wasIdle: boolean;
  readonly idle: Pick<IdleTracker, "isWanted">;
  /** Closes the connection. This does nothing if the connection is already closed. */
  close(): void;
}

/** A connection pool. It reuses the most recently used connection first, so that surplus connections stay idle. */
export interface Pool {
  /** Returns all open connections, whether idle or busy. */
  connections(): readonly ReapableConnection[];
  /** Drops the pool's references to closed connections. */
  prune(): void;
}

/**
 * Closes the surplus connections that a burst of concurrent requests leaves behind. Each scan sets `wasIdle` on idle
 * connections, and closes those that still have it from the last scan. A request only has to clear that flag.
 */
export class IdleReaper implements IdleCloser {
  readonly #pools: () => Iterable<Pool>;
  #toClose: ReapableConnection[] = [];
  /** The connections that were idle at the last search of `closeOne`. */
  #spare: ReapableConnection[] = [];
  #callsUntilSearch = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(pools: () => Iterable<Pool>) {
    this.#pools = pools;
  }

  /** Starts the periodic scan if it is not running. Clients call this whenever they open a connection. */
  watch(): void {
    this.#timer ??= this.#schedule(IDLE_SCAN_MS);
    threadBudget.idleClosers.add(this);
  }

  closeOne(): boolean {
    const nowMs = monotonicMs();
    const isSpare = ({ bagIndex, load, isFinishing, idle }: ReapableConnection): boolean =>
      bagIndex >= 0 && load === 0 && isFinishing !== true && !idle.isWanted(nowMs);
    this.#spare.length = this.#spare.findLastIndex(isSpare) + 1;
    this.#callsUntilSearch--;
    if (this.#spare.length === 0 && this.#callsUntilSearch <= 0) {
      const open = Array.from(this.#pools(), (pool) => pool.connections());
      this.#spare = open.flatMap((connections) => connections.filter(isSpare));
      this.#callsUntilSearch = open.reduce((sum, { length }) => sum + length, 0) / MAX_SEARCHED_PER_CALL;
    }
    const connection = this.#spare.pop();
    connection?.close();
    return connection !== undefined;
  }

  /** Stops scanning when the client is closed. */
  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#toClose = [];
    this.#spare = [];
    threadBudget.idleClosers.delete(this);
  }

  /** Schedules the next tick. The timer is unreferenced, because the connections keep the process alive. */
  #schedule(ms: number): NodeJS.Timeout {
    return setTimeout(() => this.#tick(), ms).unref();
  }

  #tick(): void {
    this.#timer = null;
    if (this.#toClose.length === 0) this.#scan();
    for (const connection of this.#toClose.splice(-MAX_CLOSES_PER_TICK)) if (connection.wasIdle) connection.close();
    if (this.#toClose.length > 0) {
      this.#timer = this.#schedule(CLOSING_TICK_MS);
      return;
    }
    let areOpen = false;
    for (const pool of this.#pools()) {
      pool.prune();
      areOpen ||= pool.connections().length > 0;
    }
    if (areOpen) this.watch();
    else this.stop();
  }

  #scan(): void {
    const nowMs = monotonicMs();
    for (const pool of this.#pools()) {
      for (const connection of pool.connections()) {
        if (connection.load > 0) continue;
        if (!connection.wasIdle) connection.wasIdle = true;
        else if (!connection.idle.isWanted(nowMs)) this.#toClose.push(connection);
      }
    }
  }
}
