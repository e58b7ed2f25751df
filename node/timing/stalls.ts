// Notes the periods in which a thread could not attend to its sockets, because it was computing or was paused. They show
// how much the thread may have added to a duration that the kernel's timestamps cannot correct.

import { performance } from "node:perf_hooks";
import { PAUSE_SAMPLE_MS } from "../metrics/series/series.ts";
import { monotonicMs } from "./clock.ts";

/**
 * A thread reads its sockets after this much work, and a response that has waited no longer counts as read on time. A
 * lower value would cost a thread at full speed several percent, in system calls and in smaller batches.
 */
export const PROMPT_MS = 1;
/** A shorter stall is ignored. It is longer than `PROMPT_MS`, so that an ordinary turn is no stall. */
export const MIN_STALL_MS = 2;
/** Only so many of the latest stalls are kept, so an estimate for a very long upload is too low. */
const MAX_STALLS = 256;
/** A timer can be this late for no other reason than its resolution. */
const MAX_TIMER_SLACK_MS = 4;

const { nodeTiming } = performance;
const stalls: { fromMs: number; toMs: number }[] = [];
/** The time at which the latest stall ended. */
let stalledUntilMs = Number.NEGATIVE_INFINITY;
/** Nothing was waiting for the thread at this time, because it was asleep and nothing had tried to wake it. */
let asleepUntilMs = Number.NEGATIVE_INFINITY;
/** The thread's latest sleep lay between these two notes. */
let beforeSleepMs = Number.NEGATIVE_INFINITY;
let afterSleepMs = Number.NEGATIVE_INFINITY;
/** The time of the latest call of `noteWork`. */
let workNotedMs = Number.POSITIVE_INFINITY;
let notedIdleMs = 0;
/** The thread's total wait for a core, and the time at which that was read. */
let notedRunQueueMs = 0;
let runQueueReadMs = 0;
let scheduler: { runQueueMs(): number } | null = null;
/** The time at which the timer of `watchPauses` is due. If it is overdue and the thread has slept, it was paused. */
let sampleDueMs = Number.POSITIVE_INFINITY;

export function hasStalledSince(sinceMs: number): boolean {
  return stalledUntilMs > sinceMs;
}

export function lastSleepEndMs(): number {
  return asleepUntilMs;
}

export function lastNoteMs(): number {
  return workNotedMs;
}

/** Node counts a thread as asleep while it waits for a core. Only the kernel can tell the two apart. */
export function useScheduler(kernel: typeof scheduler): void {
  scheduler = kernel;
}

/** Call this before each read, and before and after other work that can take long. */
export function noteWork(nowMs: number): void {
  const idleMs = nodeTiming.idleTime;
  if (idleMs !== notedIdleMs && nowMs > workNotedMs) noteSleep(nowMs, idleMs - notedIdleMs);
  else if (nowMs - workNotedMs >= MIN_STALL_MS) addStall(workNotedMs, nowMs);
  // A wait for a core while the thread was awake must not be taken for a part of the next sleep.
  if (nowMs - runQueueReadMs >= MIN_STALL_MS) takeRunQueueMs(nowMs);
  workNotedMs = nowMs;
  notedIdleMs = idleMs;
}

/** Returns the current time for an event that has no timestamp, and notes any stall that has delayed it. */
export function notedNowMs(): number {
  const nowMs = monotonicMs();
  noteWork(nowMs);
  return nowMs;
}

/** It is not known when the sleep began, so it is taken to be as early as possible, and the rest counts as a stall. */
function noteSleep(nowMs: number, sleptMs: number): void {
  beforeSleepMs = workNotedMs;
  afterSleepMs = nowMs;
  // No stall fits into so short a time, so the kernel need not be asked.
  if (nowMs - workNotedMs < PROMPT_MS) return void (asleepUntilMs = workNotedMs);
  const waitedMs = takeRunQueueMs(nowMs);
  // The thread may have waited for its core while Node counted it as asleep, or while it was awake. Only the shortest
  // possible sleep is certain, but the longest decides on a pause, which a wait before the sleep would otherwise hide.
  const shortestMs = Math.max(0, sleptMs - waitedMs);
  const longestMs = Math.min(sleptMs, nowMs - workNotedMs - waitedMs);
  const wasPaused = workNotedMs + longestMs > Math.max(workNotedMs, sampleDueMs) + MAX_TIMER_SLACK_MS;
  asleepUntilMs = wasPaused ? workNotedMs : workNotedMs + shortestMs;
  if (nowMs - asleepUntilMs >= MIN_STALL_MS) addStall(asleepUntilMs, nowMs);
}

/** A packet that came during a sleep and did not end it shows that the thread was paused, for all of it as far as is known. */
export function noteArrival(arrivedMs: number): void {
  if (!(arrivedMs > beforeSleepMs && arrivedMs < asleepUntilMs - PROMPT_MS)) return;
  asleepUntilMs = beforeSleepMs;
  addStall(beforeSleepMs, Math.max(afterSleepMs, stalledUntilMs));
}

function takeRunQueueMs(nowMs: number): number {
  runQueueReadMs = nowMs;
  const beforeMs = notedRunQueueMs;
  notedRunQueueMs = scheduler?.runQueueMs() ?? 0;
  return Math.max(0, notedRunQueueMs - beforeMs);
}

function addStall(fromMs: number, toMs: number): void {
  const stall = { fromMs, toMs };
  // A response that is still unread has waited for both of two stalls in a row.
  while (stalls.length > 0 && stalls.at(-1)!.toMs >= fromMs) stall.fromMs = Math.min(fromMs, stalls.pop()!.fromMs);
  if (stalls.push(stall) > MAX_STALLS) stalls.shift();
  stalledUntilMs = toMs;
}

/** Returns how much of a period the thread was stalled. */
export function stalledBetween(fromMs: number, toMs: number): number {
  let totalMs = 0;
  for (let i = stalls.length - 1; i >= 0 && stalls[i]!.toMs > fromMs; i--)
    totalMs += Math.max(0, Math.min(toMs, stalls[i]!.toMs) - Math.max(fromMs, stalls[i]!.fromMs));
  return totalMs;
}

/** Returns how long something may have waited for the thread if it is seen at `atMs`, and cannot precede `sinceMs`. */
export function mayHaveWaitedMs(sinceMs: number, atMs: number): number {
  let fromMs = atMs;
  // The responses that have waited for one stall are read one by one, and a short stall may come between two of them.
  for (let i = stalls.length - 1; i >= 0 && fromMs > sinceMs && fromMs - stalls[i]!.toMs <= MIN_STALL_MS; i--) {
    fromMs = stalls[i]!.fromMs;
    if (fromMs <= asleepUntilMs) break;
  }
  return Math.max(0, atMs - Math.max(sinceMs, fromMs));
}

type OnSample = (elapsedMs: number, pausedMs: number) => void;

const watchers = new Set<OnSample>();
let timer: NodeJS.Timeout | undefined;

/**
 * Reports all time from now on as periods, each with how much of its end the thread was kept from running.
 * Returns a function that stops the calls.
 */
export function watchPauses(onSample: OnSample): () => void {
  if (watchers.add(onSample).size === 1) sampleAfter(usageNow(), (sampleDueMs = monotonicMs() + PAUSE_SAMPLE_MS));
  return () => {
    if (!watchers.delete(onSample) || watchers.size > 0) return;
    clearTimeout(timer);
    sampleDueMs = Number.POSITIVE_INFINITY;
  };
}

interface Usage {
  readonly atMs: number;
  readonly idleMs: number;
  readonly cpuMs: number;
}

function usageNow(): Usage {
  const { user, system } = process.threadCpuUsage();
  return { atMs: monotonicMs(), idleMs: nodeTiming.idleTime, cpuMs: (user + system) / 1000 };
}

function sampleAfter(before: Usage, dueMs: number): void {
  timer = setTimeout(sample, Math.ceil(dueMs - before.atMs), before).unref();
}

function sample(before: Usage): void {
  const now = usageNow();
  noteWork(now.atMs);
  const elapsedMs = now.atMs - before.atMs;
  const lateMs = Math.max(0, now.atMs - sampleDueMs);
  const awakeMs = elapsedMs - (now.idleMs - before.idleMs);
  // The timer can be late because the thread was computing, which is no pause. It was paused while it was awake without
  // using the CPU, and while it slept beyond the timer.
  const pausedMs = Math.max(0, Math.min(lateMs, Math.max(awakeMs, lateMs) - (now.cpuMs - before.cpuMs)));
  for (const onSample of watchers) {
    onSample(elapsedMs - lateMs + pausedMs, pausedMs);
    onSample(lateMs - pausedMs, 0);
  }
  sampleDueMs += PAUSE_SAMPLE_MS * (1 + Math.floor(lateMs / PAUSE_SAMPLE_MS));
  sampleAfter(now, sampleDueMs);
}
