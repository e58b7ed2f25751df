// Detects load threads that hang, for example because a capture's regular expression backtracks endlessly.

/** A thread increments its pulse counter at this interval to show that its event loop is responsive. */
export const PULSE_MS = 250;

const CHECK_INTERVAL_MS = 1000;
/**
 * A thread counts as hung after this many consecutive checks without a pulse. A lower value would kill threads on a
 * machine that is merely overloaded. Suspending the whole process is harmless, because the checks stop too.
 */
const MAX_SILENT_CHECKS = 5;
/** A thread that loads a script gets this many, because its init code may have large files to parse. */
const MAX_SILENT_CHECKS_WHILE_LOADING = 60;

/** A thread's pulse memory has two Int32: the counter, and a flag that is 1 while the thread loads a script. */
export const PULSE_BYTES = 8;
export const IS_LOADING = 1;

/** A watched thread: its pulse counter, whether it has finished starting, and the callback for when it hangs. */
export interface Watched {
  readonly pulse: SharedArrayBuffer;
  isUp: boolean;
  hung(): void;
}

export class Watchdog {
  readonly #silent = new Map<Watched, { last: number; silentChecks: number }>();
  #timer: NodeJS.Timeout | null = null;

  watch(thread: Watched): void {
    this.#silent.set(thread, { last: -1, silentChecks: 0 });
    this.#timer ??= setInterval(() => this.#check(), CHECK_INTERVAL_MS).unref();
  }

  unwatch(thread: Watched): void {
    this.#silent.delete(thread);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  #check(): void {
    for (const [thread, seen] of this.#silent) {
      const words = new Int32Array(thread.pulse);
      const count = words[0]!;
      seen.silentChecks = thread.isUp && count === seen.last ? seen.silentChecks + 1 : 0;
      seen.last = count;
      if (seen.silentChecks < (words[IS_LOADING] === 1 ? MAX_SILENT_CHECKS_WHILE_LOADING : MAX_SILENT_CHECKS)) continue;
      this.unwatch(thread);
      thread.hung();
    }
  }
}
