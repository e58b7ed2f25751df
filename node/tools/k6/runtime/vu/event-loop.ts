// Runs one function of a VU's script and the timers and promises that it starts, like k6's event loop. The compiled
// code orders the callbacks. This file detects when all of them have finished, and can cancel them.

import { endTurn } from "../../../../engine/javascript/open-responses.ts";
import { type Owner, owners } from "../../../../engine/javascript/owners.ts";
import { rethrowAwaited } from "../../../../engine/javascript/stacks.ts";
import { beginLoading, endLoading } from "../../../../engine/session/pulse.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import { type Sleeper, wakeInTurn } from "../../../../timing/wake-ups.ts";
import { andThen } from "../contract.ts";
import type { Instance } from "../program/program.ts";
import { MAX_DELAY_MS, MAX_WAITING_HANDLERS } from "./limits.ts";

export interface LoopOwner extends Owner {
  /** Called when the function and all its callbacks have finished. `result` is the function's awaited return value. */
  onDrained(result: unknown): void;
  /**
   * Called on an uncaught error, after the script's pending timers and operations have been cancelled. `isOfPromise`
   * means that a promise was rejected, or can never settle. `result` is what the function had returned before.
   */
  onThrown(error: unknown, isOfPromise?: boolean, result?: unknown): void;
  /** Called on an unhandled rejection that cannot be attributed to the function that is currently running. */
  onStrayRejection(error: unknown): void;
  /** Called when a handler's call is dropped, because too many are waiting. */
  onHandlerDropped(): void;
}

/** A delay that never ends early. Node's timers can, because they start from a time that is rounded down. */
export class Delay implements Sleeper {
  readonly #dueMs: number;
  readonly #callback: () => void;
  #timer: NodeJS.Timeout;
  #isCancelled = false;

  constructor(delayMs: number, callback: () => void) {
    this.#dueMs = monotonicMs() + delayMs;
    this.#callback = callback;
    this.#timer = setTimeout(Delay.#fire, Math.min(MAX_DELAY_MS, Math.ceil(delayMs)), this);
  }

  cancel(): void {
    this.#isCancelled = true;
    clearTimeout(this.#timer);
  }

  wake(): void {
    if (!this.#isCancelled) this.#callback();
  }

  static #fire(delay: Delay): void {
    const leftMs = delay.#dueMs - monotonicMs();
    if (leftMs <= 0) wakeInTurn(delay);
    else delay.#timer = setTimeout(Delay.#fire, Math.min(MAX_DELAY_MS, Math.ceil(leftMs)), delay);
  }
}

/** The loop that ran most recently. An unhandled rejection is attributed to it, as Node reports those immediately. */
let latest: EventLoop | null = null;

/** These rejected promises got a handler after Node had reported them. */
const handledLate = new WeakSet<Promise<unknown>>();

const NEVER_SETTLES = "The code did not finish, because it awaits a promise that nothing can settle.";

export class EventLoop {
  readonly #instance: Instance;
  readonly #owner: LoopOwner;
  /** Incremented whenever a `run` or `runInit` ends, so that leftover callbacks can detect that they are stale. */
  #epoch = 0;
  #isRunning = false;
  /** Counts the calls into the script, the timers and the asynchronous operations that have not ended. */
  #holds = 0;
  #hasPromises = false;
  /** True while the init code runs. Init code is allowed to compute for longer than an iteration is. */
  #isLoading = false;
  #result: unknown;
  #sleep: Delay | null = null;
  #delays: Set<Delay> | null = null;
  #cancellations = 0;
  /** `blockOn(measure(…))` would otherwise track each call twice. */
  #lastTracked: Promise<unknown> | null = null;
  /** What packages have delivered since the last run. It runs at the start of the next one. */
  #waiting: (() => void)[] | null = null;
  #hasReturned = false;
  #afterReturn: Set<() => void> | null = null;
  /** Maps each promise that was rejected without a handler to its reason. The running code may still add a handler. */
  #rejections: Map<Promise<unknown>, unknown> | null = null;

  constructor(instance: Instance, owner: LoopOwner) {
    this.#instance = instance;
    this.#owner = owner;
    if (latest === null) {
      process.on("unhandledRejection", EventLoop.#onUnhandled);
      process.on("rejectionHandled", (promise) => handledLate.add(promise));
    }
    this.markActive();
  }

  get epoch(): number {
    return this.#epoch;
  }

  /** A package may call the script while the loop is idle. What that code starts must not count for the next run. */
  get #isInIdleListener(): boolean {
    return !this.#isRunning && this.#owner.connections !== null;
  }

  /**
   * Calls a function of the script. The owner is notified when it ends, possibly before this method returns. Node reports
   * an unhandled rejection only after that, so `awaitsRejections` delays the end until then.
   */
  run(fn: (argument: unknown) => unknown, argument: unknown, awaitsRejections: boolean): void {
    this.#begin(awaitsRejections);
    if (this.#waiting !== null) this.#deliverWaiting();
    this.call(() => andThen(fn(argument), this.#onReturned));
  }

  runInit(awaitsRejections: boolean): void {
    this.#begin(awaitsRejections);
    this.#isLoading = true;
    beginLoading();
    this.#enter(() => this.#instance.init(this.#onReturned));
  }

  /** Runs script code as soon as the VU is not inside a blocking call. */
  call(task: () => unknown): void {
    this.#enter(() => this.#instance.call(task));
  }

  /** Runs a script callback on behalf of a Node library and resolves to its result. Does nothing if the loop is idle. */
  callBack(task: () => unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (!this.#isRunning) return;
      this.call(() => {
        try {
          return andThen(task(), resolve, reject);
        } catch (error) {
          return reject(error);
        }
      });
    });
  }

  /** Runs a script callback on behalf of a package. If the loop is idle, the callback waits for the next run. */
  handle(task: () => unknown): void {
    if (this.#isRunning) this.call(task);
    else if (this.#owner.connections!.isClosed) return;
    else if ((this.#waiting ??= []).length < MAX_WAITING_HANDLERS) this.#waiting.push(() => this.handle(task));
    else this.#owner.onHandlerDropped();
  }

  /**
   * Returns a promise that settles like that of a package, but only while the loop runs. It never settles if the loop
   * is cancelled first, so that the rest of a failed iteration does not run in the next one.
   */
  follow<T>(promise: Promise<T>): Promise<T> {
    const cancellations = this.#cancellations;
    return new Promise((resolve, reject) => {
      const settle = (report: (outcome: never) => void, outcome: unknown): void => {
        if (cancellations !== this.#cancellations) return;
        if (this.#isRunning) report(outcome as never);
        else (this.#waiting ??= []).push(() => settle(report, outcome));
      };
      promise.then(
        (value) => settle(resolve, value),
        (error) => settle(reject, error),
      );
    });
  }

  /** Returns the promise with which a blocking call waits for a package. */
  blockOn(value: unknown): Promise<unknown> {
    const isTracked = value !== null && value === this.#lastTracked;
    this.#lastTracked = null;
    const tracked = isTracked ? (value as Promise<unknown>) : this.track(Promise.resolve(value));
    return this.#instance.yieldUntil(tracked).catch(rethrowAwaited);
  }

  /** Fails the current run with an error that nothing has caught. Returns false if the loop is idle. */
  failWith(error: unknown): boolean {
    if (!this.#isRunning) return false;
    this.#fail(this.#epoch, error);
    return true;
  }

  /** Drops whatever is pending. No code of the script runs until the next run, not even its `finally` blocks. */
  cancel(): void {
    this.#instance.halt(CANCELLED);
    this.#cancellations++;
    this.#stop();
    this.#sleep?.cancel();
    this.#sleep = null;
    for (const delay of this.#delays ?? []) delay.cancel();
    this.#delays = null;
    for (const promise of this.#rejections?.keys() ?? []) this.#reportRejection(promise, false);
  }

  /** Call this just before the VU's script continues, so that an unhandled rejection is attributed to this VU. */
  markActive(): void {
    // oxlint-disable-next-line typescript/no-this-alias
    latest = this;
  }

  /** Keeps the loop running until `release`. Use this for an operation that will settle a promise of the script. */
  hold(): void {
    this.#holds++;
    this.#hasPromises = true;
  }

  release(): void {
    this.markActive();
    if (--this.#holds > 0) return;
    if (this.#hasPromises) this.later(() => this.#endIfIdle());
    else this.#endIfIdle();
  }

  /** Keeps the loop running until the promise settles. The returned promise never settles if the loop stops first. */
  track<T>(promise: Promise<T>): Promise<T> {
    if (this.#isInIdleListener) return this.follow(promise);
    const epoch = this.#epoch;
    this.hold();
    const { promise: tracked, resolve, reject } = Promise.withResolvers<T>();
    const settle = (report: (outcome: never) => void) => (outcome: unknown) => {
      if (epoch !== this.#epoch) return;
      report(outcome as never);
      this.release();
    };
    promise.then(settle(resolve), settle(reject));
    this.#lastTracked = tracked;
    return tracked;
  }

  /** Calls `callback` once the function of this run has returned and its promise has settled. The result undoes that. */
  afterReturn(callback: () => void): () => void {
    if (this.#hasReturned) callback();
    else (this.#afterReturn ??= new Set()).add(callback);
    return () => void this.#afterReturn?.delete(callback);
  }

  /** Calls `callback` after the thread has processed pending I/O, unless the loop stops first. */
  later(callback: () => void): void {
    const epoch = this.#epoch;
    wakeInTurn({ wake: () => epoch === this.#epoch && callback() });
  }

  /** Resolves after the delay, unless the loop stops first. Sleeping blocks the VU, so only one sleep can be pending. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = this.#pausable(() => {
        this.#sleep = null;
        this.markActive();
        resolve();
      });
      if (delayMs > 0) this.#sleep = new Delay(delayMs, wake);
      else this.later(wake);
    });
  }

  /** Runs script code after a delay, and keeps the loop running until then. */
  schedule(delayMs: number, task: () => unknown): Delay {
    if (this.#isInIdleListener) return new Delay(delayMs, () => this.handle(task));
    const fire = this.#pausable(() => {
      const epoch = this.#epoch;
      if (!this.#delays!.delete(delay)) return;
      this.call(task);
      if (epoch === this.#epoch) this.release();
    });
    const delay = new Delay(delayMs, fire);
    this.hold();
    (this.#delays ??= new Set()).add(delay);
    return delay;
  }

  unschedule(delay: Delay): void {
    if (this.#delays?.delete(delay) !== true) return;
    delay.cancel();
    this.release();
  }

  /** A client queues what the script gives it, so a script with packages stands still while the run may not send. */
  #pausable(callback: () => void): () => void {
    const { connections } = this.#owner;
    if (connections === null) return callback;
    const epoch = this.#epoch;
    return () => {
      // A timer can run right after a response was read, but what it cancels is no reaction to that.
      endTurn();
      connections.unlessPaused(() => epoch === this.#epoch && callback());
    };
  }

  #deliverWaiting(): void {
    const [epoch, waiting] = [this.#epoch, this.#waiting!];
    this.#waiting = null;
    this.hold();
    queueMicrotask(() => {
      for (const deliver of waiting) deliver();
      if (epoch === this.#epoch) this.release();
    });
  }

  #begin(hasPromises: boolean): void {
    this.#instance.reset();
    this.#isRunning = true;
    this.#holds = 0;
    this.#hasPromises = hasPromises;
    this.#hasReturned = false;
  }

  #stop(): void {
    this.#epoch++;
    if (this.#isLoading) endLoading();
    this.#isLoading = false;
    this.#isRunning = false;
    this.#keep(undefined);
    this.#lastTracked = null;
  }

  #enter(start: () => unknown): void {
    const epoch = this.#epoch;
    let pending: unknown;
    this.#holds++;
    this.markActive();
    try {
      pending = this.#owner.connections === null ? start() : owners.run(this.#owner, start);
    } catch (error) {
      return this.#fail(epoch, error);
    }
    if (pending instanceof Promise) {
      pending.then(
        () => epoch === this.#epoch && this.release(),
        (error) => this.#fail(epoch, error),
      );
    } else if (epoch === this.#epoch) this.release();
  }

  /**
   * Keeps the function's result. As in k6, a returned promise does not by itself keep the loop running. With packages it
   * does, because the loop cannot see what they have in flight.
   */
  readonly #onReturned = (result: unknown): void => {
    if (!(result instanceof Promise)) return this.#keep(result);
    const epoch = this.#epoch;
    this.#hasPromises = true;
    (this.#owner.connections === null ? result : this.track(result)).then(
      (value) => void (epoch === this.#epoch && this.#keep(value)),
      // An exception at the top level of a module counts as thrown, also after an `await`.
      (error) => this.#fail(epoch, error, !this.#isLoading),
    );
  };

  #keep(result: unknown): void {
    this.#result = result;
    this.#hasReturned = true;
    if (this.#afterReturn === null) return;
    for (const callback of this.#afterReturn) callback();
    this.#afterReturn = null;
  }

  /** Stops the loop if nothing is pending. If promise callbacks are still due, it checks again after they have run. */
  #endIfIdle(): void {
    if (this.#holds > 0) return;
    const busy = this.#instance.idle();
    if (busy !== undefined) return void this.track(busy);
    if (!this.#hasReturned) return this.#fail(this.#epoch, new Error(NEVER_SETTLES), true);
    const result = this.#isLoading ? undefined : this.#result;
    this.#stop();
    this.#owner.onDrained(result);
  }

  #fail(epoch: number, error: unknown, isOfPromise = false): void {
    if (epoch !== this.#epoch) return;
    const result = this.#result;
    this.cancel();
    this.#owner.onThrown(error, isOfPromise, result);
  }

  static #onUnhandled(error: unknown, promise: Promise<unknown>): void {
    const owner = owners.getStore();
    if (owner === undefined) latest!.#onRejection(error, promise);
    else if (!(error instanceof Halt)) owner.onUncaught(error);
  }

  /** As in k6, code that is inside a blocking call may still handle the rejection before it returns or awaits. */
  #onRejection(error: unknown, promise: Promise<unknown>): void {
    if (error instanceof Halt) return;
    if (!this.#isRunning) return this.#owner.onStrayRejection(error);
    // Without promises of its own, this run has most likely begun just after the one that rejected.
    const isOwn = this.#hasPromises;
    (this.#rejections ??= new Map()).set(promise, error);
    this.#holds++;
    this.call(() =>
      this.later(() => {
        const epoch = this.#epoch;
        this.#reportRejection(promise, isOwn);
        if (epoch === this.#epoch) this.release();
      }),
    );
  }

  #reportRejection(promise: Promise<unknown>, failsRun: boolean): void {
    const error = this.#rejections!.get(promise);
    this.#rejections!.delete(promise);
    if (handledLate.has(promise)) return;
    if (failsRun) this.#fail(this.#epoch, error, true);
    else this.#owner.onStrayRejection(error);
  }
}

/** Thrown to unwind a script that must stop. The script cannot catch this error, and it is never reported. */
class Halt extends Error {}

export const CANCELLED = new Halt("The iteration was interrupted.");
