// Measures how long responses may have waited while the thread ran a script's code. Node cannot tell when a response
// arrived, only when the thread read it, so that wait becomes part of the request's duration.

import { performance } from "node:perf_hooks";
import { READ_DELAY } from "../../metrics/series/series.ts";
import { monotonicMs } from "../base/clock.ts";
import type { Exchange } from "../base/driver.ts";
import type { Recorder } from "../recording/recorder.ts";

/** A busy thread notes at this interval that its event loop is not blocked. A shorter interval would gain little. */
const TICK_MS = 5;
/** The event loop's idle time is read at most once in this time, which keeps the cost low on a busy thread. */
const LOOK_UP_MS = 1;
/** Shorter blocks of the event loop are ignored. This is CPU time, so a stall of the machine is not blamed on a script. */
const MIN_BLOCKED_MS = 15;

let timer: NodeJS.Timeout | null = null;
let [tickAtMs, tickCpuMs] = [monotonicMs(), cpuMs()];
let [lookedAtMs, idleMs] = [tickAtMs, performance.nodeTiming.idleTime];
/** While the responses that piled up are being read, this is the time at which the thread stopped reading. */
let blockedFromMs: number | null = null;

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

function tick(): void {
  const [nowMs, nowCpuMs] = [monotonicMs(), cpuMs()];
  if (nowCpuMs - tickCpuMs >= MIN_BLOCKED_MS) {
    const fromMs = (blockedFromMs = tickAtMs);
    // Reset after two turns of the event loop, by which time every socket has been read.
    setImmediate(setImmediate, () => {
      if (blockedFromMs === fromMs) blockedFromMs = null;
    });
  }
  tickAtMs = nowMs;
  tickCpuMs = nowCpuMs;
}

function onTimer(): void {
  timer = null;
  tick();
}

/**
 * Call this before a script continues. It starts the timer that detects a blocked event loop, but only if the thread is
 * busy. A thread that has just slept cannot have been blocked. At a low rate, a timer that always ran would wake the
 * thread more often than the requests do.
 */
export function noteWork(nowMs: number): void {
  const elapsedMs = nowMs - lookedAtMs;
  if (elapsedMs < LOOK_UP_MS) return;
  const { idleTime } = performance.nodeTiming;
  const sleptMs = idleTime - idleMs;
  lookedAtMs = nowMs;
  idleMs = idleTime;
  // If the last check was long ago, require more idle time: a brief sleep may have preceded a long computation.
  const hasJustSlept = sleptMs > (elapsedMs < TICK_MS ? 0 : LOOK_UP_MS);
  if (!hasJustSlept) timer ??= setTimeout(onTimer, Math.max(1, Math.ceil(tickAtMs + TICK_MS - nowMs))).unref();
  else if (nowMs - tickAtMs >= TICK_MS) {
    tickAtMs = nowMs;
    tickCpuMs = cpuMs();
  }
}

export class ReadDelays {
  readonly #series: Recorder;
  #slot: number | null = null;

  constructor(series: Recorder) {
    this.#series = series;
  }

  /** Returns an upper bound on how much the thread's own blocking has added to the duration of a request. */
  delayMs(startMs: number, endMs: number): number {
    noteWork(endMs);
    if (endMs - tickAtMs > MIN_BLOCKED_MS) tick();
    return blockedFromMs === null ? 0 : Math.max(0, endMs - Math.max(startMs, blockedFromMs));
  }

  onRead({ startMs, endMs }: Exchange): void {
    const delayMs = this.delayMs(startMs, endMs);
    if (delayMs < MIN_BLOCKED_MS) return;
    this.#series.observe((this.#slot ??= this.#series.intern({ metric: READ_DELAY, tags: [] }, "trend")), delayMs);
  }
}
