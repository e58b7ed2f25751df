// Calls a script's listeners for one socket of k6/x/tcp or one client of k6/x/mqtt, in the order of the events. As in
// k6, the iteration lasts for as long as the connection does.

import exec from "k6/execution";
import { blockOn, handler } from "loadswarm/script";
import { MAX_TIMER_MS } from "../duration.ts";

type Listener = (...args: unknown[]) => unknown;

/** A connection is not read while this many events wait. More would let a fast server fill an agent's memory. */
const MAX_WAITING_EVENTS = 1000;

/** This VU's connections that keep an iteration going, or did so until it threw or was interrupted. */
const holders = new Set<Events>();

export interface Source {
  pause(): void;
  resume(): void;
  /** Closes the connection of an iteration that has ended. */
  abandon(): void;
}

export class Events {
  readonly #names: readonly string[];
  readonly #source: Source;
  readonly #listeners = new Map<string, Listener>();
  readonly #waiting: (() => unknown)[] = [];
  readonly #deliverSoon = handler(() => this.#deliver());
  #blockingCalls = 0;
  #hold: ReturnType<typeof setTimeout> | null = null;
  #iteration = 0;

  constructor(names: readonly string[], source: Source) {
    this.#names = names;
    this.#source = source;
  }

  on(name: string, listener: unknown): void {
    if (typeof listener !== "function") throw new TypeError("on() needs a function.");
    if (!this.#names.includes(name)) return console.warn(`There is no event ${name}, only ${this.#names.join(", ")}.`);
    if (this.#listeners.has(name)) console.warn(`The listener for ${name} replaces an earlier one.`);
    this.#listeners.set(name, listener as Listener);
  }

  hold(): void {
    const iteration = exec.vu.iterationInInstance;
    for (const each of holders) if (each.#iteration !== iteration) each.#abandon();
    this.#iteration = iteration;
    this.#hold ??= setTimeout(() => {}, MAX_TIMER_MS);
    holders.add(this);
  }

  release(): void {
    if (!holders.delete(this)) return;
    // The id of a timer is used only once, so this does nothing if its iteration has ended.
    clearTimeout(this.#hold!);
    this.#hold = null;
  }

  /** For an event of the connection. Returns false if the script has no listener. */
  emit(name: string, ...args: unknown[]): boolean {
    const isFirst = this.#waiting.length === 0;
    if (!this.#add(name, args)) return false;
    if (isFirst) this.#deliverSoon();
    return true;
  }

  /** For an event that a call of the script causes. Its listener runs after the code that has made the call. */
  emitLater(name: string, ...args: unknown[]): boolean {
    if (!this.#add(name, args)) return false;
    setTimeout(() => this.#deliver(), 0);
    return true;
  }

  /** In k6, no listener runs during a synchronous call. One that did could close the connection under it. */
  block<T>(promise: Promise<T>): T {
    this.#blockingCalls++;
    this.#source.resume();
    try {
      return blockOn(promise);
    } finally {
      this.#blockingCalls--;
      if (this.#waiting.length > 0) setTimeout(() => this.#deliver(), 0);
    }
  }

  #add(name: string, args: unknown[]): boolean {
    const listener = this.#listeners.get(name);
    if (listener === undefined) return false;
    // A blocking call must be able to read its answer.
    if (this.#waiting.push(() => listener(...args)) >= MAX_WAITING_EVENTS && this.#blockingCalls === 0)
      this.#source.pause();
    return true;
  }

  #deliver(): void {
    if (holders.has(this) && this.#iteration !== exec.vu.iterationInInstance) return this.#abandon();
    while (this.#blockingCalls === 0 && this.#waiting.length > 0) this.#waiting.shift()!();
    this.#source.resume();
  }

  #abandon(): void {
    this.#waiting.length = 0;
    this.release();
    this.#source.abandon();
  }
}
