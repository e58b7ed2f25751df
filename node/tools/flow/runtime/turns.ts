// Schedules a plan's `loop` steps that never wait for anything, so that they do not block timers and sockets.

import type { Waiter } from "../../../engine/session/gate.ts";
import { monotonicMs } from "../../../timing/clock.ts";

/** A loop yields the thread after running this long without waiting. A longer time would delay arrivals. */
export const SLICE_MS = 0.1;
/** The total time that all yielded loops of a thread may use in one turn of the event loop. */
const TURN_MS = 1;

const waiting = new Set<Waiter>();
let isScheduled = false;

/** Queues the waiter, to be resumed in a later turn of the event loop. The queue is first in, first out. */
export function awaitTurn(waiter: Waiter): void {
  waiting.add(waiter);
  if (!isScheduled) setImmediate(takeTurn);
  isScheduled = true;
}

export function leaveTurn(waiter: Waiter): void {
  waiting.delete(waiter);
}

function takeTurn(): void {
  const endMs = monotonicMs() + TURN_MS;
  for (const waiter of waiting) {
    waiting.delete(waiter);
    waiter.resume();
    if (monotonicMs() > endMs) break;
  }
  isScheduled = waiting.size > 0;
  if (isScheduled) setImmediate(takeTurn);
}
