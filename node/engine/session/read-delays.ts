// Measures how long responses may have waited while the thread computed. A response is timed when the thread reads it,
// and Node cannot tell when it arrived, so that wait is part of its duration.

import { READ_DELAY } from "../../metrics/series/series.ts";
import { monotonicMs } from "../base/clock.ts";
import type { Exchange } from "../base/driver.ts";
import type { Recorder } from "../recording/recorder.ts";

/** The thread notes at this interval that it is responsive. A shorter one would cost CPU time and see little more. */
const TICK_MS = 5;
/** Computing for less than this is not noticed. CPU time is used, so that a stall of the machine is not blamed on a script. */
const MIN_BLOCKED_MS = 15;
/** The ticks end when no request has been sent or read for this long, which is longer than the default timeout. */
const IDLE_MS = 61_000;

let timer: NodeJS.Timeout | null = null;
let [usedAtMs, tickAtMs, tickCpuMs] = [0, 0, 0];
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
    // After two turns of the event loop, every socket has been read since.
    setImmediate(setImmediate, () => {
      if (blockedFromMs === fromMs) blockedFromMs = null;
    });
  }
  tickAtMs = nowMs;
  tickCpuMs = nowCpuMs;
  if (timer === null || nowMs - usedAtMs < IDLE_MS) return;
  clearInterval(timer);
  timer = null;
}

export class ReadDelays {
  readonly #series: Recorder;
  #slot: number | null = null;

  constructor(series: Recorder) {
    this.#series = series;
  }

  onSend(nowMs: number): void {
    usedAtMs = nowMs;
    if (timer !== null) return;
    tickAtMs = nowMs;
    tickCpuMs = cpuMs();
    timer = setInterval(tick, TICK_MS).unref();
  }

  /** Returns the most that the thread can have added to the duration of a request. */
  delayMs(startMs: number, endMs: number): number {
    if (timer !== null && endMs - tickAtMs > MIN_BLOCKED_MS) tick();
    return blockedFromMs === null ? 0 : Math.max(0, endMs - Math.max(startMs, blockedFromMs));
  }

  onRead({ startMs, endMs }: Exchange): void {
    usedAtMs = endMs;
    const delayMs = this.delayMs(startMs, endMs);
    if (delayMs < MIN_BLOCKED_MS) return;
    this.#series.observe((this.#slot ??= this.#series.intern({ metric: READ_DELAY, tags: [] }, "trend")), delayMs);
  }
}
