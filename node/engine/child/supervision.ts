// Detects that a child process hangs, and decides when to restart a child process that has ended.

import { monotonicMs } from "../base/clock.ts";

/** The delay before the first restart. It doubles with each consecutive restart. */
const FIRST_DELAY_MS = 500;
/** The run is aborted when this many processes in a row end within `STABLE_MS`, since the test is the likely cause. */
const MAX_ENDINGS = 5;
/** A process that lasts this long resets the count of crashes, so rare crashes never add up in a long run. */
const STABLE_MS = 30_000;

/**
 * Calls `onCheck` every second until `ended` resolves. The argument is the number of seconds since the returned
 * function was last called. The seconds are counted in timer ticks, so that a stall of the whole machine is not
 * mistaken for a hang.
 */
export function watchSilence(ended: Promise<unknown>, onCheck: (silentSeconds: number) => void): () => void {
  let seconds = 0;
  const checks = setInterval(() => onCheck(++seconds), 1000).unref();
  void ended.then(() => clearInterval(checks));
  return () => void (seconds = 0);
}

/** The exponential backoff for restarting one child process. */
export class Restarts {
  #timer: NodeJS.Timeout | undefined;
  #startedAtMs = monotonicMs();
  #endings = 0;

  get isWaiting(): boolean {
    return this.#timer !== undefined;
  }

  /** Calls `start` after the backoff. Returns false instead if the process keeps ending. */
  schedule(start: () => void): boolean {
    this.cancel();
    this.#endings = monotonicMs() - this.#startedAtMs < STABLE_MS ? this.#endings + 1 : 1;
    if (this.#endings >= MAX_ENDINGS) return false;
    const restart = (): void => {
      this.#timer = undefined;
      this.#startedAtMs = monotonicMs();
      start();
    };
    this.#timer = setTimeout(restart, FIRST_DELAY_MS * 2 ** (this.#endings - 1));
    return true;
  }

  cancel(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
