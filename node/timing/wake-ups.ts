// Decides when a waiting VU resumes. The thread first reads all responses that have arrived, then resumes VUs for
// at most 3 ms, and then reads again. So a response waits for the work of one VU at most, however many VUs are ready.
// Reading and resuming in batches also makes better use of the CPU's caches.

import { MAX_WAKE_UPS_PER_TURN } from "../budget/limits.ts";
import { monotonicMs } from "./clock.ts";
import { afterWork, hasKernelTimestamps } from "./receive-times.ts";
import { noteWork, PROMPT_MS } from "./stalls.ts";

/**
 * If the kernel times the responses, a turn may go on for this long while each VU takes less than `MAX_QUICK_MS`. Shorter
 * turns cost a script that opens connections a tenth more. Longer ones would delay what needs the thread, such as handshakes.
 */
const MAX_QUICK_TURN_MS = 3;
const MAX_QUICK_MS = 0.2;

/**
 * If a VU and the write of its request take less than `MAX_LIGHT_MS`, asking for timestamps would be a large part of the cost.
 * A turn then wakes only as many as fit into `LIGHT_TURN_MS`, so that few responses wait long enough to need one (receive-times.ts).
 */
const MAX_LIGHT_MS = 0.05;
const LIGHT_TURN_MS = 0.6;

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
let lastWakeMs = 0;
/** The number of sleepers that this turn has woken. */
let woken = 0;
/** A turn schedules at most this many sleepers. It follows how many have fitted, because an unused step takes time too. */
let maxSleepers = MAX_WAKE_UPS_PER_TURN;
/** The number of sleepers that fit into a turn, judged by what each took in the last one. */
let fitting = MAX_WAKE_UPS_PER_TURN;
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
  const limitMs = nowMs - lastWakeMs < MAX_QUICK_MS && hasKernelTimestamps() ? MAX_QUICK_TURN_MS : PROMPT_MS;
  if (nowMs - turnStartMs > limitMs) return void maxSleepers--;
  lastWakeMs = nowMs;
  woken++;
  running.isOfWarmUp = ofWarmUp.size > 0 && ofWarmUp.delete(waiting[next]!);
  waiting[next++]!.wake();
}

function endTurn(): void {
  const callback = atEnd;
  atEnd = null;
  isInTurn = false;
  running.isOfWarmUp = false;
  maxSleepers = Math.min(2 * Math.max(1, maxSleepers), fitting, MAX_WAKE_UPS_PER_TURN);
  if (2 * next >= waiting.length) {
    waiting.splice(0, next);
    next = 0;
  }
  if (next < waiting.length) scheduleSteps();
  callback?.();
  const eachMs = afterWork(turnStartMs) / woken;
  fitting = eachMs < MAX_LIGHT_MS ? Math.ceil(LIGHT_TURN_MS / eachMs) : MAX_WAKE_UPS_PER_TURN;
  woken = 0;
}
