// Runs one function of a VU's script together with the timers and promises that it leaves behind, as k6's event loop
// does. The compiled code keeps their order. This file knows when all of them have ended, and can cancel them.

import { monotonicMs } from "../../../../engine/base/clock.ts";
import { beginLoading, endLoading } from "../../../../engine/base/pulse.ts";
import { type Sleeper, wakeInTurn } from "../../../../engine/base/wake-ups.ts";
import { noteWork } from "../../../../engine/session/read-delays.ts";
import { andThen } from "../contract.ts";
import type { Instance } from "../program/program.ts";
import { MAX_DELAY_MS } from "./limits.ts";

export interface LoopOwner {
  /** Nothing of the script is left to run. `result` is what its function returned, or what its promise resolved to. */
  onDrained(result: unknown): void;
  /** The script threw and nothing caught it. Everything else that it had started has been cancelled. */
  onThrown(error: unknown): void;
  /** A promise was rejected without a handler, and the loop that made it is not known or has ended. */
  onStrayRejection(error: unknown): void;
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

/** The loop whose script ran last. Node does not say whose promise was left rejected, but reports it straight away. */
let latest: EventLoop | null = null;

export class EventLoop {
  readonly #instance: Instance;
  readonly #owner: LoopOwner;
  /** This changes when a run ends, so that what is left of that run finds out that it is stale. */
  #epoch = 0;
  #isRunning = false;
  /** This counts the calls into the script, the timers and the asynchronous operations that have not ended. */
  #holds = 0;
  #hasPromises = false;
  /** True while the init code is under way, which may compute for longer than an iteration. */
  #isLoading = false;
  #result: unknown;
  #sleep: Delay | null = null;
  #delays: Set<Delay> | null = null;

  constructor(instance: Instance, owner: LoopOwner) {
    this.#instance = instance;
    this.#owner = owner;
    if (latest === null) process.on("unhandledRejection", (error) => latest!.#onRejection(error));
    this.markActive();
  }

  get epoch(): number {
    return this.#epoch;
  }

  /** True if this run has made promises of its own, whose rejection could be traced to it only while it runs alone. */
  get hasPromises(): boolean {
    return this.#hasPromises;
  }

  /** Calls a function of the script. The owner hears of the end, possibly before this method returns. */
  run(fn: (argument: unknown) => unknown, argument: unknown): void {
    this.#begin();
    this.call(() => andThen(fn(argument), this.#onReturned));
  }

  runInit(): void {
    this.#begin();
    this.#isLoading = true;
    beginLoading();
    this.#enter(() => this.#instance.init());
  }

  /** Calls into the script as soon as no blocking call holds it up. */
  call(task: () => unknown): void {
    this.#enter(() => this.#instance.call(task));
  }

  /** Calls into the script for a library of Node, and resolves to the result. Nothing is called between runs. */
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

  /** Drops whatever is pending. No code of the script runs until the next run, not even its `finally` blocks. */
  cancel(): void {
    this.#instance.halt(CANCELLED);
    this.#stop();
    this.#sleep?.cancel();
    this.#sleep = null;
    for (const delay of this.#delays ?? []) delay.cancel();
    this.#delays = null;
  }

  /** Notes that the script of this loop is about to continue. */
  markActive(): void {
    // oxlint-disable-next-line typescript/no-this-alias
    latest = this;
    noteWork(monotonicMs());
  }

  /** Keeps the run open until `release`, for an operation that settles a promise of the script. */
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

  /** Keeps the run open until the promise has settled. The returned promise never settles if the run ends first. */
  track<T>(promise: Promise<T>): Promise<T> {
    const epoch = this.#epoch;
    this.hold();
    return new Promise((resolve, reject) => {
      const settle = (report: (outcome: never) => void) => (outcome: unknown) => {
        if (epoch !== this.#epoch) return;
        report(outcome as never);
        this.release();
      };
      promise.then(settle(resolve), settle(reject));
    });
  }

  /** Calls back after the thread has looked at its sockets and timers, unless the run ends first. */
  later(callback: () => void): void {
    const epoch = this.#epoch;
    setImmediate(() => {
      if (epoch === this.#epoch) callback();
    });
  }

  /** Resolves after the delay, unless the run ends first. A VU sleeps only once at a time, because that blocks it. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#sleep = null;
        this.markActive();
        resolve();
      };
      if (delayMs > 0) this.#sleep = new Delay(delayMs, wake);
      else this.later(wake);
    });
  }

  /** Calls into the script after a delay, and keeps the run open until then. */
  schedule(delayMs: number, task: () => unknown): Delay {
    const delay = new Delay(delayMs, () => {
      const epoch = this.#epoch;
      this.#delays!.delete(delay);
      this.call(task);
      if (epoch === this.#epoch) this.release();
    });
    this.hold();
    (this.#delays ??= new Set()).add(delay);
    return delay;
  }

  unschedule(delay: Delay): void {
    if (this.#delays?.delete(delay) !== true) return;
    delay.cancel();
    this.release();
  }

  #begin(): void {
    this.#instance.reset();
    this.#isRunning = true;
    this.#holds = 0;
    this.#hasPromises = false;
  }

  #stop(): void {
    this.#epoch++;
    if (this.#isLoading) endLoading();
    this.#isLoading = false;
    this.#isRunning = false;
    this.#result = undefined;
  }

  #enter(start: () => unknown): void {
    const epoch = this.#epoch;
    let pending: unknown;
    this.#holds++;
    this.markActive();
    try {
      pending = start();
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

  /** As in k6, the run does not wait for the promise of an async function once nothing is left that could settle it. */
  readonly #onReturned = (result: unknown): void => {
    if (!(result instanceof Promise)) return void (this.#result = result);
    const epoch = this.#epoch;
    this.#hasPromises = true;
    result.then(
      (value) => void (epoch === this.#epoch && (this.#result = value)),
      (error) => this.#fail(epoch, error),
    );
  };

  /** Calls back into `release` if continuations of promises are still due. */
  #endIfIdle(): void {
    if (this.#holds > 0) return;
    const busy = this.#instance.idle();
    if (busy !== undefined) return void this.track(busy);
    const result = this.#result;
    this.#stop();
    this.#owner.onDrained(result);
  }

  #fail(epoch: number, error: unknown): void {
    if (epoch !== this.#epoch) return;
    this.cancel();
    this.#owner.onThrown(error);
  }

  #onRejection(error: unknown): void {
    if (error instanceof Halt) return;
    if (this.#isRunning && this.#hasPromises) this.#fail(this.#epoch, error);
    else this.#owner.onStrayRejection(error);
  }
}

/** This error unwinds a script that must not go on. The script cannot catch it, and it is never reported. */
export class Halt extends Error {}

export const CANCELLED = new Halt("The iteration was interrupted.");
