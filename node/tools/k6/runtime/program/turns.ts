// Runs a VU's callbacks one at a time; each such run is a "turn". In k6 a blocking call stops the VU's event loop, so
// no timer or promise callback may run until the code that made the call has returned.

import { setImmediate } from "node:timers/promises";
import { claim, isSuspended, suspension, unbox, type VuHost } from "../contract.ts";

/** Thrown when a blocking call was not waited for. `line` locates the call. The stack shows only where it was noticed. */
export class UnawaitedCallError extends Error {
  readonly line: number;

  constructor(line: number) {
    super(
      "A blocking call, such as http.get() or sleep(), was reached from code that cannot wait for it, such as " +
        "toString(), eval(), a function made from text or a package's listener. Make the call in an ordinary " +
        "function or method, or wrap the listener in handler() of loadswarm/script.",
    );
    this.line = line;
  }
}

/** A snapshot of a VU's group, tags and metadata, which is restored while a promise callback runs. */
export interface Context {
  /** Applies the snapshot, and returns a function that restores the previous values. */
  enter(): () => void;
}

/** Maps a VU to the function that captures its `Context`. Add the entry before the VU's code is instantiated. */
export const CAPTURES = new WeakMap<VuHost, () => Context | undefined>();

export class Turns {
  /** The error that halted the VU. The compiled code rethrows it at the start of every `catch` and `finally`. */
  halted: Error | undefined;
  /** The number of `await`s and `then` callbacks whose promises have not settled. */
  outstanding = 0;
  readonly capture: (() => Context | undefined) | undefined;
  readonly #host: VuHost;
  #leave: (() => void) | undefined;
  #isTaken = false;
  #takenCount = 0;
  #drainedCount = -1;
  #queue: (() => void)[] | undefined;
  #onFree: (() => void)[] | undefined;

  constructor(host: VuHost) {
    this.#host = host;
    this.capture = CAPTURES.get(host);
  }

  get hasPackages(): boolean {
    return this.#host.follow !== undefined;
  }

  /** Calls `start` once no other code of the VU is running. Other code then has to wait until `release` is called. */
  take(start: () => void, context?: Context): void {
    if (this.halted !== undefined) return;
    if (context !== undefined) {
      return this.take(() => {
        this.#leave = context.enter();
        start();
      });
    }
    if (this.#isTaken) {
      (this.#queue ??= []).push(start);
      return;
    }
    this.#isTaken = true;
    this.#takenCount++;
    start();
  }

  release(): void {
    this.#leave?.();
    this.#leave = undefined;
    const next = this.halted === undefined ? this.#queue?.shift() : undefined;
    if (next !== undefined) return queueMicrotask(next);
    this.#isTaken = false;
    if (this.#onFree === undefined) return;
    for (const wake of this.#onFree) wake();
    this.#onFree = undefined;
  }

  /** Returns the promise that an `await` or a `then` of the script must wait for. */
  followed<T>(promise: Promise<T>): Promise<T> {
    return this.#host.follow?.(promise) ?? promise;
  }

  /** Gives up the turn until the promise has settled, which may need other code of the VU to run. */
  without<T>(promise: Promise<T>): Promise<T> {
    const context = this.#leave === undefined ? undefined : this.capture?.();
    this.release();
    return new Promise((resolve, reject) => {
      promise.then(
        (value) => this.take(() => resolve(value), context),
        (error) => this.take(() => reject(error), context),
      );
    });
  }

  /** Calls `fn` when no other code of the VU is running. The result is a promise if `fn` blocks or has to wait. */
  call(fn: (...args: unknown[]) => unknown, args: unknown[]): unknown {
    if (this.halted !== undefined) throw this.halted;
    if (this.#isTaken) {
      return new Promise((resolve, reject) => this.take(() => this.run(() => fn(...args), resolve, reject)));
    }
    this.#isTaken = true;
    this.#takenCount++;
    let result: unknown;
    try {
      result = fn(...args);
      if (isSuspended(result)) return claim().then(this.#succeed, this.#fail);
    } catch (error) {
      return this.#fail(error);
    }
    return this.#succeed(result);
  }

  /** Runs `fn` after `take` has granted the turn, reports the outcome, and then calls `release`. */
  run(fn: () => unknown, resolve: (value: unknown) => void, reject: (error: unknown) => void): void {
    const end = (report: (outcome: unknown) => void, outcome: unknown): void => {
      const error = this.findUnawaited();
      if (error === undefined) report(outcome);
      else reject(error);
      this.release();
    };
    try {
      const result = fn();
      if (!isSuspended(result)) return end(resolve, result);
      claim().then(
        (value) => end(resolve, unbox(value)),
        (error) => end(reject, error),
      );
    } catch (error) {
      end(reject, error);
    }
  }

  readonly #succeed = (result: unknown): unknown => {
    const error = this.findUnawaited() ?? this.halted;
    this.release();
    if (error !== undefined) throw error;
    return unbox(result);
  };

  readonly #fail = (thrown: unknown): never => {
    const error = this.findUnawaited() ?? this.halted ?? thrown;
    this.release();
    throw error;
  };

  /** Halts the VU and returns the error if a call has blocked and its caller went on without waiting. */
  findUnawaited(): Error | undefined {
    if (suspension.promise === undefined && suspension.lostLine < 0) return undefined;
    const error = new UnawaitedCallError(suspension.lostLine < 0 ? suspension.line : suspension.lostLine);
    suspension.lostLine = -1;
    if (suspension.promise !== undefined) claim().catch(() => {});
    if (this.halted === undefined) {
      this.halted = error;
      this.#host.unsupported(error);
    }
    return this.halted;
  }

  /** Waits until no code is running and no promise callback is due. Returns undefined if that is already the case. */
  idle(): Promise<void> | undefined {
    if (this.halted !== undefined) return undefined;
    // A promise may never settle, so the VU also counts as idle if no callback has run since the last `#drain`.
    const isQuiet = this.outstanding === 0 || this.#drainedCount === this.#takenCount;
    return isQuiet && !this.#isTaken ? undefined : this.#drain();
  }

  async #drain(): Promise<void> {
    for (let seen = -1; this.halted === undefined && (seen !== this.#takenCount || this.#isTaken);) {
      if (this.#isTaken) await new Promise<void>((resolve) => (this.#onFree ??= []).push(resolve));
      seen = this.#takenCount;
      await setImmediate();
    }
    this.#drainedCount = this.#takenCount;
  }

  reset(): void {
    this.halted = undefined;
    this.#queue = undefined;
    this.release();
  }
}
