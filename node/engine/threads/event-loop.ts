// What the engine needs from the event loop of a thread. The simulator gives it one in virtual time.

import { afterWork } from "../../timing/receive-times.ts";
import { noteWork } from "../../timing/stalls.ts";

export interface Timers {
  setTimeout(call: () => void, delayMs: number): object;
  clearTimeout(timer: object): void;
  setImmediate(call: () => void): object;
  clearImmediate(immediate: object): void;
  queueMicrotask(call: () => void): void;
}

export interface EventLoop extends Timers {
  /** Returns the time for which the thread has not been idle. */
  busyMs(): number;
  /** These two surround work during which no socket is read. The second returns how long that took. */
  beforeWork(monotonicMs: number): void;
  afterWork(beganMs: number): number;
}

export const NODE_LOOP: EventLoop = {
  setTimeout: (call, delayMs) => setTimeout(call, delayMs),
  clearTimeout: (timer) => clearTimeout(timer as NodeJS.Timeout),
  setImmediate: (call) => setImmediate(call),
  clearImmediate: (immediate) => clearImmediate(immediate as NodeJS.Immediate),
  queueMicrotask: (call) => queueMicrotask(call),
  busyMs: () => performance.eventLoopUtilization().active,
  beforeWork: noteWork,
  afterWork,
};
