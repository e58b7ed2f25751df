// Decides when a waiting VU resumes. The thread first reads all responses that have arrived, then resumes VUs for
// a moment, and then reads again. So a response waits for the work of one VU at most, however many VUs are ready.
// Reading and resuming in batches also makes better use of the CPU's caches.

import { MAX_WAKE_UPS_PER_TURN } from "../budget/limits.ts";
import { monotonicMs } from "./clock.ts";
import { afterWork } from "./receive-times.ts";
import { noteWork } from "./stalls.ts";

/**
 * A turn should take this long. With the reads that follow, it must be so short that no response needs the kernel's timestamp
 * (receive-times.ts). A lower value would cost more turns.
 */
const TURN_MS = 0.6;

export interface Sleeper {
  /** Resumes the VU. The implementation must check whether the VU was interrupted while it was queued. */
  wake(): void;
}

/** The sleepers before `next` have woken. */
const waiting: Sleeper[] = [];
let next = 0;
/** `steps` counts the calls of `step` that are still to come, and `isInTurn` is true once the first has begun. */
let steps = 0;
let isInTurn = false;
let turnStartMs = 0;
let woken = 0;
/** A turn schedules at most this many sleepers. It follows how many have fitted, because their requests are written at its end. */
let maxSleepers = MAX_WAKE_UPS_PER_TURN;
let atEnd: (() => void) | null = null;

/**
 * Says whether the running code handles the outcome of a request that began in a warm-up (recording/warm-up.ts). A sleeper
 * that such a response wakes takes this along.
 */
export const running = { isOfWarmUp: false };
const ofWarmUp = new Set<Sleeper>();

/** Wakes the sleeper once the thread has read its sockets and the sleepers before it have woken. */
export function wakeInTurn(sleeper: Sleeper): void {
  waiting.push(sleeper);
  if (running.isOfWarmUp && !isInTurn) ofWarmUp.add(sleeper);
  if (!isInTurn) scheduleSteps();
}

export function isNobodyWaiting(): boolean {
  return steps === 0;
}

/** Calls `callback` when the VUs of this turn have run. A sleeper calls this, and a later call replaces the callback. */
export function atEndOfTurn(callback: () => void): void {
  atEnd = callback;
}

/**
 * Each sleeper gets a callback of its own, because a script continues in promise callbacks, and Node runs those between
 * two such callbacks. One more callback ends the turn.
 */
function scheduleSteps(): void {
  const wanted = Math.min(waiting.length - next, maxSleepers) + 1;
  for (; steps < wanted; steps++) setImmediate(step);
}

function step(): void {
  if (--steps === 0) return endTurn();
  const nowMs = monotonicMs();
  if (!isInTurn) noteWork((turnStartMs = nowMs));
  isInTurn = true;
  if (nowMs - turnStartMs > TURN_MS) return;
  woken++;
  running.isOfWarmUp = ofWarmUp.size > 0 && ofWarmUp.delete(waiting[next]!);
  waiting[next++]!.wake();
}

function endTurn(): void {
  const callback = atEnd;
  atEnd = null;
  isInTurn = false;
  running.isOfWarmUp = false;
  if (2 * next >= waiting.length) {
    waiting.splice(0, next);
    next = 0;
  }
  if (next < waiting.length) scheduleSteps();
  callback?.();
  const fitting = Math.ceil((woken * TURN_MS) / afterWork(turnStartMs));
  // The mean keeps one slow turn, as with a garbage collection, from making the next one tiny.
  if (woken > 0) maxSleepers = Math.min(Math.ceil((maxSleepers + fitting) / 2), MAX_WAKE_UPS_PER_TURN);
  woken = 0;
}
