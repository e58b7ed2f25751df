// Alarms with a resolution of 0.2 ms: a pacer thread sleeps in the kernel and wakes the load threads.
//
// A load thread's own timers have a resolution of 1 ms. It must not sleep in Atomics.wait, because responses would stay
// unread and durations would appear up to 18 times as long. The pacer thread therefore waits on its behalf and wakes it
// with Atomics.notify.

import { monotonicMs } from "../../timing/clock.ts";

/**
 * The pacer thread sleeps at least this long. A shorter sleep gains little and costs more CPU (0.15 cores at 0.2 ms).
 */
const MIN_SLEEP_MS = 0.2;
/** The pacer thread sleeps at most this long, so that it shows activity even when no alarm is set. */
const MAX_SLEEP_MS = 100;

/** The Int32 fields are the signal that wakes the pacer thread, followed by a wake-up count for each load thread. */
const PACER_SIGNAL = 0;
const WOKEN = 1;

/** Allocates the shared memory for the alarms of `threads` load threads. */
export function allocateAlarms(threads: number): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(8 * (1 + threads) + 4 * (WOKEN + threads));
  new Float64Array(memory, 0, 1 + threads).fill(Number.POSITIVE_INFINITY);
  return memory;
}

interface Fields {
  /**
   * The first entry is when the pacer thread wakes next, and the rest are the load threads' alarm times. All are
   * monotonic milliseconds.
   */
  readonly atMs: Float64Array;
  readonly signals: Int32Array;
}

function fieldsOf(memory: SharedArrayBuffer): Fields {
  const threads = (memory.byteLength - 8 - 4 * WOKEN) / 12;
  return {
    atMs: new Float64Array(memory, 0, 1 + threads),
    signals: new Int32Array(memory, 8 * (1 + threads), WOKEN + threads),
  };
}

/** A full memory fence: other threads see earlier writes before any later read happens. Returns the pacer signal. */
function fence(signals: Int32Array): number {
  return Atomics.add(signals, PACER_SIGNAL, 0);
}

/** The alarm with which the pacer thread wakes one load thread. */
export class Alarm {
  readonly #fields: Fields;
  readonly #index: number;
  readonly #onAlarm: () => void;
  #isWaiting = false;

  /** `onAlarm` is called from the event loop once the alarm time has been reached. */
  constructor(memory: SharedArrayBuffer, index: number, onAlarm: () => void) {
    this.#fields = fieldsOf(memory);
    this.#index = index;
    this.#onAlarm = onAlarm;
  }

  /** Sets the alarm, replacing any earlier time. The alarm fires only while a pacer thread is running. */
  set(atMs: number): void {
    const { atMs: times, signals } = this.#fields;
    times[1 + this.#index] = atMs;
    this.#wait();
    fence(signals);
    if (atMs >= times[0]!) return;
    Atomics.add(signals, PACER_SIGNAL, 1);
    Atomics.notify(signals, PACER_SIGNAL);
  }

  #wait(): void {
    if (this.#isWaiting) return;
    const { signals } = this.#fields;
    const at = WOKEN + this.#index;
    const wait = Atomics.waitAsync(signals, at, Atomics.load(signals, at));
    // The wait is always asynchronous in practice: a thread is woken only for an alarm that it has set, and this thread
    // has set none since it was last woken.
    if (!wait.async) return;
    this.#isWaiting = true;
    void wait.value.then(() => {
      this.#isWaiting = false;
      this.#onAlarm();
    });
  }
}

/** The loop body of the pacer thread. Each turn wakes the load threads that are due and sleeps until the next alarm. */
export class AlarmScheduler {
  readonly #fields: Fields;

  constructor(memory: SharedArrayBuffer) {
    this.#fields = fieldsOf(memory);
  }

  turn(): void {
    const { atMs: times, signals } = this.#fields;
    // From here on, any thread that sets an alarm also changes the signal, which cancels the sleep below.
    times[0] = Number.POSITIVE_INFINITY;
    const signal = fence(signals);
    const nowMs = monotonicMs();
    let nextMs = nowMs + MAX_SLEEP_MS;
    for (let i = 1; i < times.length; i++) {
      const dueMs = times[i]!;
      if (dueMs > nowMs) {
        nextMs = Math.min(nextMs, dueMs);
        continue;
      }
      times[i] = Number.POSITIVE_INFINITY;
      Atomics.add(signals, WOKEN + i - 1, 1);
      Atomics.notify(signals, WOKEN + i - 1);
    }
    times[0] = Math.max(nextMs, nowMs + MIN_SLEEP_MS);
    Atomics.wait(signals, PACER_SIGNAL, signal, times[0] - nowMs);
  }
}
