// The handle that `sql.open` returns. Its calls block, so one connection serves a VU where Go has a pool.

import { AsyncLocalStorage } from "node:async_hooks";
import { cancelWith, blockOn, measure } from "loadswarm/script";
import { durationMsOf } from "../duration.ts";
import { exceptionOf, inGo, timeoutError } from "../go-error.ts";
import type { Connection, Outcome, Row } from "./connection.ts";
import { nameOf } from "./statement-name.ts";

export interface Options {
  readonly conn_max_idle_time?: string;
  readonly conn_max_lifetime?: string;
  readonly max_idle_conns?: number;
  readonly max_open_conns?: number;
}

interface Result {
  rowsAffected(): number;
  lastInsertId(): number;
}

const DEADLINE = "context deadline exceeded";

/** Go takes zero and less for no limit. */
const limitMsOf = (given = "0"): number => (durationMsOf(given) > 0 ? durationMsOf(given) : Infinity);

export class Database {
  readonly #connect: () => Connection;
  readonly #quotesValues: boolean;
  readonly #maxIdleMs: number;
  readonly #maxAgeMs: number;
  #open: { readonly connection: Connection; readonly atMs: number; usedAtMs: number } | null = null;
  #isClosed = false;
  /** Runs a function as a part of the call that has opened the connection, so that closing it is not reported as unmeasured. */
  #asOpener = <T>(fn: () => T): T => fn();

  /** `quotesValues` is true for a database in which double quotes enclose a string. */
  constructor(connect: () => Connection, quotesValues: boolean, options: Options) {
    this.#connect = connect;
    this.#quotesValues = quotesValues;
    this.#maxIdleMs = (options.max_idle_conns ?? 1) > 0 ? limitMsOf(options.conn_max_idle_time) : 0;
    this.#maxAgeMs = limitMsOf(options.conn_max_lifetime);
  }

  query(statement: string, ...args: unknown[]): Row[] {
    return this.#call(Infinity, statement, args).rows;
  }

  queryWithTimeout(timeout: string, statement: string, ...args: unknown[]): Row[] {
    return this.#call(durationMsOf(timeout), statement, args).rows;
  }

  exec(statement: string, ...args: unknown[]): Result {
    return resultOf(this.#call(Infinity, statement, args));
  }

  execWithTimeout(timeout: string, statement: string, ...args: unknown[]): Result {
    return resultOf(this.#call(durationMsOf(timeout), statement, args));
  }

  close(): void {
    this.#isClosed = true;
    blockOn(this.#release());
  }

  #call(timeoutMs: number, given: unknown, args: readonly unknown[]): Outcome {
    if (this.#isClosed) throw exceptionOf(new Error("sql: database is closed"));
    const statement = String(given);
    const send = (): Promise<Outcome> => {
      // As in Go, a statement whose time is already over is not sent.
      if (timeoutMs <= 0) throw timeoutError(DEADLINE, DEADLINE);
      const connection = this.#connection();
      const { readTimeoutMs = Infinity } = connection;
      const cancel = cancelWith(() => connection.abort());
      const outcome = connection.run(statement, args);
      if (readTimeoutMs < timeoutMs)
        return within(readTimeoutMs, outcome, cancel, (error) => inGo(error, "invalid connection"));
      if (timeoutMs === Infinity) return outcome;
      return within(timeoutMs, outcome, cancel, (error) => connection.describeTimeout?.(error) ?? error);
    };
    try {
      return blockOn(measure(nameOf(statement, this.#quotesValues), send));
    } catch (error) {
      throw exceptionOf(error as Error);
    } finally {
      if (this.#maxIdleMs === 0) void this.#release();
      else if (this.#open !== null) this.#open.usedAtMs = Date.now();
    }
  }

  #connection(): Connection {
    const open = this.#open;
    const nowMs = Date.now();
    const isOld = open !== null && (nowMs - open.atMs >= this.#maxAgeMs || nowMs - open.usedAtMs >= this.#maxIdleMs);
    if (isOld || open?.connection.isBroken) void this.#release();
    if (this.#open === null) this.#asOpener = AsyncLocalStorage.snapshot();
    return (this.#open ??= { connection: this.#connect(), atMs: nowMs, usedAtMs: nowMs }).connection;
  }

  #release(): Promise<void> | undefined {
    const connection = this.#open?.connection;
    this.#open = null;
    return connection?.isBroken === false ? this.#asOpener(() => connection.end()).catch(() => {}) : undefined;
  }
}

function within(
  timeoutMs: number,
  outcome: Promise<Outcome>,
  cancel: () => void,
  describe: (error: Error) => Error,
): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      cancel();
      reject(describe(timeoutError(DEADLINE, DEADLINE)));
    }, timeoutMs);
    void outcome.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

function resultOf({ rowsAffected, lastInsertId }: Outcome): Result {
  return {
    rowsAffected: () => rowsAffected,
    lastInsertId() {
      if (lastInsertId !== null) return lastInsertId;
      throw exceptionOf(new Error("LastInsertId is not supported by this driver; use RETURNING"));
    },
  };
}
