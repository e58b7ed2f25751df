// Decides when a waiting VU goes on. A response is timed when the thread reads it, so any work that the thread does
// before reading would count as the target's time.

import { MAX_WAKE_UPS_PER_TURN } from "../limits.ts";

export interface Sleeper {
  /** The VU may have been interrupted while it waited for its turn, which this method has to check. */
  wake(): void;
}

const waiting: Sleeper[] = [];
/** This many more sleepers may wake before the thread has looked at its sockets again. */
let left = MAX_WAKE_UPS_PER_TURN;

/**
 * Wakes the sleeper at once, or in a later turn of the event loop if many have just woken. The order is kept. Node runs
 * all timers that are due before it reads any socket, so thousands of VUs that pause in step would otherwise all send
 * before the first response is read.
 */
export function wakeInTurn(sleeper: Sleeper): void {
  if (left === 0) return void waiting.push(sleeper);
  if (left-- === MAX_WAKE_UPS_PER_TURN) setImmediate(nextTurn);
  sleeper.wake();
}

function nextTurn(): void {
  left = waiting.length === 0 ? MAX_WAKE_UPS_PER_TURN : 0;
  if (left > 0) return;
  // Each sleeper gets a callback of its own, so that the promises of one script continue before the next one wakes.
  for (const sleeper of waiting.splice(0, MAX_WAKE_UPS_PER_TURN)) setImmediate(wake, sleeper);
  setImmediate(nextTurn);
}

function wake(sleeper: Sleeper): void {
  sleeper.wake();
}

let afterReads: Sleeper[] = [];

/**
 * Wakes the sleeper once the thread has read all responses that have arrived. Writing a request after each response
 * would delay the reading of the others, and would keep none of the code in the processor's caches.
 */
export function wakeAfterReads(sleeper: Sleeper): void {
  if (afterReads.push(sleeper) === 1) setImmediate(wakeAll);
}

function wakeAll(): void {
  const all = afterReads;
  afterReads = [];
  for (const sleeper of all) sleeper.wake();
}
