// Detects load threads that hang, for example because a capture's regular expression backtracks endlessly.

/** A thread increments its pulse counter at this interval to show that its event loop is responsive. */
export const PULSE_MS = 250;

const CHECK_INTERVAL_MS = 1000;
/**
 * A busy thread counts as hung after this many consecutive checks at which its progress counter has not changed. A
 * lower value would end scripts that compute on purpose. Suspending the process is harmless: the checks stop too.
 */
const MAX_SILENT_CHECKS = 5;
/** The number of checks without progress that is allowed while a script loads, as its init code may parse large files. */
const MAX_SILENT_CHECKS_WHILE_LOADING = 60;
/** A silent thread counts as hung only if it used this much CPU time per check. Otherwise it may just lack CPU. */
const MIN_CPU_PER_CHECK_MS = 600;
/** A thread that uses no CPU gets this many extra checks. If it is still silent then, it is blocked and counts as hung. */
const MAX_EXTRA_CHECKS = 55;

/** A thread shares three Int32 values: a progress counter, a flag that is 1 while it loads a script, and its run's mark. */
export const PULSE_BYTES = 12;
export const IS_LOADING = 1;
export const RUN_MARK = 2;

/** A watched thread: its pulse counter, whether it has finished starting, and the callback for when it hangs. */
export interface Watched {
  readonly pulse: SharedArrayBuffer;
  isUp: boolean;
  /** Resolves to the CPU time that the thread has used. A thread inside a native call answers only afterwards. */
  cpuMs(): Promise<number>;
  hung(): void;
}

/** A period in which a thread's counter has kept one value. */
interface Silence {
  readonly count: number;
  checks: number;
  firstCpuMs: number | null;
  usedCpuMs: number;
}

export class Watchdog {
  readonly #silent = new Map<Watched, Silence>();
  #timer: NodeJS.Timeout | null = null;

  watch(thread: Watched): void {
    this.#silent.set(thread, silenceAt(-1));
    this.#timer ??= setInterval(() => this.#check(), CHECK_INTERVAL_MS).unref();
  }

  unwatch(thread: Watched): void {
    this.#silent.delete(thread);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  #check(): void {
    for (const [thread, silence] of this.#silent) {
      const count = new Int32Array(thread.pulse)[0]!;
      if (!thread.isUp || count !== silence.count) {
        this.#silent.set(thread, silenceAt(count));
        continue;
      }
      silence.checks++;
      this.#judge(thread, silence);
      // Ignore errors. Reading the CPU time fails if the thread has exited in the meantime.
      this.#measure(thread, silence).catch(() => {});
    }
  }

  async #measure(thread: Watched, silence: Silence): Promise<void> {
    const cpuMs = await thread.cpuMs();
    silence.firstCpuMs ??= cpuMs;
    silence.usedCpuMs = cpuMs - silence.firstCpuMs;
    this.#judge(thread, silence);
  }

  #judge(thread: Watched, silence: Silence): void {
    const words = new Int32Array(thread.pulse);
    if (this.#silent.get(thread) !== silence || words[0] !== silence.count) return;
    const maxChecks = words[IS_LOADING] === 1 ? MAX_SILENT_CHECKS_WHILE_LOADING : MAX_SILENT_CHECKS;
    const hasComputed = silence.usedCpuMs >= maxChecks * MIN_CPU_PER_CHECK_MS;
    if (silence.checks < maxChecks + (hasComputed ? 0 : MAX_EXTRA_CHECKS)) return;
    this.unwatch(thread);
    thread.hung();
  }
}

function silenceAt(count: number): Silence {
  return { count, checks: 0, firstCpuMs: null, usedCpuMs: 0 };
}
