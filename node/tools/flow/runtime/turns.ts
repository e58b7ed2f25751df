// Shares the thread among loops that do not wait for anything, so that timers and sockets still get their turn.

import { monotonicMs } from "../../../engine/base/clock.ts";
import type { Waiter } from "../../../engine/base/gate.ts";

/** A loop that has run this long without waiting gives up the thread. A longer time would delay arrivals. */
export const SLICE_MS = 0.1;
/** All such loops of a thread together get this much of each turn of the event loop, however many there are. */
const TURN_MS = 1;

const waiting = new Set<Waiter>();
let isScheduled = false;

/** Resumes the waiter in a later turn of the event loop, after all that came before it. */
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
