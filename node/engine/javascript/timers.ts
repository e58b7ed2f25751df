// Provides the timers of packages. A timer waits while the run may not send, fires once afterwards, and ends when its VU
// leaves.

import { scheduler, setTimeout as pauseOfNode } from "node:timers/promises";
import { promisify } from "node:util";
import { currentOwner } from "./sockets.ts";

interface PauseOptions {
  readonly signal?: AbortSignal;
  readonly ref?: boolean;
}

/** The timers that were cleared, because one that waits for the gate has already fired as far as Node knows. */
const cleared = new WeakSet<object>();

function starter(native: (callback: () => void, delayMs?: number) => NodeJS.Timeout) {
  return (callback: (...args: unknown[]) => void, delayMs?: number, ...args: unknown[]): NodeJS.Timeout => {
    const connections = currentOwner().connections!;
    let isWaiting = false;
    const fire = (): void => {
      isWaiting = false;
      if (!cleared.has(timer)) callback.apply(timer, args);
    };
    const timer: NodeJS.Timeout = native(() => {
      if (connections.isClosed) return clearTimeout(timer);
      if (native === setTimeout) connections.deleteTimer(timer);
      if (isWaiting) return;
      isWaiting = true;
      connections.unlessPaused(fire);
    }, delayMs);
    connections.addTimer(timer);
    return timer;
  };
}

function clear(timer?: NodeJS.Timeout | number | null): void {
  if (typeof timer === "object" && timer !== null) cleared.add(timer);
  clearTimeout(timer ?? undefined);
}

const once = starter(setTimeout);

function pause(delayMs?: number, value?: unknown, { signal, ref = true }: PauseOptions = {}): Promise<unknown> {
  return new Promise((resolve) => {
    // Node's own function makes the error for a signal that has fired.
    const onAbort = (): void => resolve(pauseOfNode(0, value, { signal }));
    if (signal?.aborted === true) return onAbort();
    const timer = once(() => {
      signal?.removeEventListener("abort", onAbort);
      resolve(value);
    }, delayMs);
    if (!ref) timer.unref();
    signal?.addEventListener("abort", onAbort, { once: true });
  });
}

/** A package may poll with a chain of immediates. */
function immediate(callback: (...args: unknown[]) => void, ...args: unknown[]): NodeJS.Immediate {
  const connections = currentOwner().connections!;
  return setImmediate(() => connections.isClosed || callback(...args));
}

export const TIMERS = {
  setTimeout: Object.assign(once, { [promisify.custom]: pause }),
  setInterval: starter(setInterval),
  setImmediate: Object.assign(immediate, { [promisify.custom]: promisify(setImmediate) }),
  clearTimeout: clear,
  clearInterval: clear,
};

/** These replace the functions of `node:timers/promises`. */
export const PROMISED_TIMERS = {
  setTimeout: pause,
  async *setInterval(delayMs?: number, value?: unknown, options?: PauseOptions): AsyncGenerator<unknown> {
    for (;;) yield await pause(delayMs, value, options);
  },
  scheduler: {
    wait: (delayMs?: number, options?: PauseOptions) => pause(delayMs, undefined, options),
    yield: () => scheduler.yield(),
  },
};
