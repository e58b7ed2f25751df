// Wakes paused VUs a few at a time. Node runs all timers that are due before it reads any socket, so thousands of VUs
// that pause in step would all send before the first response is read, and that wait would count as the target's.

import { MAX_STARTS_PER_TURN } from "../limits.ts";

export interface Sleeper {
  /** The pause may have been cancelled while it waited for its turn, which this method has to check. */
  wake(): void;
}

const waiting: Sleeper[] = [];
/** This many more sleepers may wake before the thread has looked at its sockets again. */
let left = MAX_STARTS_PER_TURN;

/** Wakes the sleeper at once, or in a later turn of the event loop if many have just woken. The order is kept. */
export function wakeInTurn(sleeper: Sleeper): void {
  if (left === 0) return void waiting.push(sleeper);
  if (left-- === MAX_STARTS_PER_TURN) setImmediate(nextTurn);
  sleeper.wake();
}

function nextTurn(): void {
  left = waiting.length === 0 ? MAX_STARTS_PER_TURN : 0;
  if (left > 0) return;
  // Each sleeper gets a callback of its own, so that the promises of one script continue before the next one wakes.
  for (const sleeper of waiting.splice(0, MAX_STARTS_PER_TURN)) setImmediate(wake, sleeper);
  setImmediate(nextTurn);
}

function wake(sleeper: Sleeper): void {
  sleeper.wake();
}
