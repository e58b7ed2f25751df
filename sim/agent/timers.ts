// Gives the production engine its timers in virtual time.

import type { Timers } from "../../node/engine/threads/event-loop.ts";

/** Runs a function in one thread after a delay, or as soon after that as the thread can run. */
export type Later = (call: () => void, delayMs: number) => void;

interface Timer {
  isCleared: boolean;
}

export function timersOf(later: Later): Timers {
  const set = (call: () => void, delayMs = 0): Timer => {
    const timer = { isCleared: false };
    later(() => timer.isCleared || call(), delayMs);
    return timer;
  };
  const clear = (timer: object): void => void ((timer as Timer).isCleared = true);
  return {
    setTimeout: (call, delayMs) => set(call, Math.max(1, delayMs)),
    clearTimeout: clear,
    setImmediate: set,
    clearImmediate: clear,
    queueMicrotask: set,
  };
}
