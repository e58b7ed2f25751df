// Notes the periods in which a thread could not attend to its sockets, because it was computing or was paused. They show
// how much the thread may have added to a duration that the kernel's timestamps cannot correct.

import { performance } from "node:perf_hooks";
import { PAUSE_SAMPLE_MS } from "../../metrics/series/series.ts";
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

const { nodeTiming } = performance;
const stalls: { fromMs: number; toMs: number }[] = [];
/** The time at which the latest stall ended. */
export let stalledUntilMs = Number.NEGATIVE_INFINITY;
let notedMs = Number.POSITIVE_INFINITY;
let notedIdleMs = 0;
/** The time at which the timer of `watchPauses` is due. If it is overdue and the thread has slept, it was paused. */
let sampleDueMs = Number.POSITIVE_INFINITY;

/** Call this before each read, and before and after other work that can take long. */
export function noteWork(nowMs: number): void {
  const idleMs = nodeTiming.idleTime;
  if (nowMs - notedMs >= MIN_STALL_MS) {
    const fromMs = idleMs === notedIdleMs ? notedMs : Math.max(notedMs, sampleDueMs);
    // A response that is still unread has waited for both of two stalls in a row.
    if (fromMs === stalledUntilMs) stalledUntilMs = stalls.at(-1)!.toMs = nowMs;
    else if (nowMs - fromMs >= MIN_STALL_MS && stalls.push({ fromMs, toMs: (stalledUntilMs = nowMs) }) > MAX_STALLS)
      stalls.shift();
  }
  notedMs = nowMs;
  notedIdleMs = idleMs;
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
  const stall = stalls.at(-1);
  if (stall === undefined || atMs - stall.toMs > MIN_STALL_MS) return 0;
  return Math.max(0, atMs - Math.max(sinceMs, stall.fromMs));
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
