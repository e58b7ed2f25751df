// Decides when a waiting VU resumes. A response is timed when the thread reads it, so any work that the thread does
// before reading would be counted as response time.

import { MAX_WAKE_UPS_PER_TURN } from "../limits.ts";

export interface Sleeper {
  /** Resumes the VU. The implementation must check whether the VU was interrupted while it was queued. */
  wake(): void;
}

const waiting: Sleeper[] = [];
/** How many more VUs may resume before the event loop must poll the sockets again. */
let left = MAX_WAKE_UPS_PER_TURN;

/**
 * Wakes the sleeper at once, or in a later turn of the event loop if many have just woken. The order is kept. Node runs
 * all due timers before it reads any socket. Without this limit, thousands of VUs whose pauses end together would all
 * send before the first response is read.
 */
export function wakeInTurn(sleeper: Sleeper): void {
  if (left === 0) return void waiting.push(sleeper);
  if (left-- === MAX_WAKE_UPS_PER_TURN) setImmediate(nextTurn);
  sleeper.wake();
}

function nextTurn(): void {
  left = waiting.length === 0 ? MAX_WAKE_UPS_PER_TURN : 0;
  if (left > 0) return;
  // Use one callback per sleeper, so that each sleeper's promise callbacks run before the next sleeper wakes.
  for (const sleeper of waiting.splice(0, MAX_WAKE_UPS_PER_TURN)) setImmediate(wake, sleeper);
  setImmediate(nextTurn);
}

function wake(sleeper: Sleeper): void {
  sleeper.wake();
}

let afterReads: Sleeper[] = [];

/**
 * Wakes the sleeper once the thread has read all responses that have arrived. Alternating between reading a response
 * and writing a request would delay the other reads, and would make poor use of the CPU caches.
 */
export function wakeAfterReads(sleeper: Sleeper): void {
  if (afterReads.push(sleeper) === 1) setImmediate(wakeAll);
}

function wakeAll(): void {
  const all = afterReads;
  afterReads = [];
  for (const sleeper of all) sleeper.wake();
}
