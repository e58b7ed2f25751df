// Supervises sandboxes and the processes of other tools: it kills one that hangs, says why one has ended, and decides
// when to restart it.

import type { ChildProcess } from "node:child_process";
import { monotonicMs } from "../../timing/clock.ts";

/** The delay before the first restart. It doubles with each consecutive restart. */
const FIRST_DELAY_MS = 500;
/** The run is aborted when this many processes in a row end within `STABLE_MS`, since the test is the likely cause. */
const MAX_ENDINGS = 5;
/** A process that lasts this long resets the count of crashes, so rare crashes never add up in a long run. */
const STABLE_MS = 30_000;

export abstract class SupervisedProcess {
  /** Resolves to a phrase such as "it ended with exit code 1" when the process has ended and its output is read. */
  readonly ended: Promise<string>;
  /** Why the process has ended, such as "exit code 1", without what it printed. */
  cause = "it could not be started";
  protected readonly child: ChildProcess;
  /** The process's messages set this to 0. It counts timer ticks, so a stall of the whole machine is no hang. */
  protected silentSeconds = 0;
  #why: string | null = null;

  constructor(child: ChildProcess) {
    this.child = child;
    this.ended = new Promise((done) => {
      child.on("error", (error) => child.pid === undefined && done(`it could not be started: ${error.message}`));
      child.on("exit", (code, signal) => {
        const why = this.#why;
        this.cause = why ?? signal ?? `exit code ${code}`;
        child.on("close", () => done(why ?? this.explainEnd()));
      });
    });
  }

  kill(why: string): Promise<string> {
    this.#why ??= why;
    if (this.child.exitCode === null && this.child.signalCode === null) this.sendKill();
    return this.ended;
  }

  killIfSilent(maxSeconds: () => number): void {
    const check = (): void => {
      if (++this.silentSeconds > maxSeconds())
        void this.kill(`it did not respond for ${maxSeconds()} s, perhaps because a call blocked it`);
    };
    const checks = setInterval(check, 1000).unref();
    void this.ended.then(() => clearInterval(checks));
  }

  protected abstract sendKill(): void;
  /** Returns the phrase for a process that has ended without `kill`. */
  protected abstract explainEnd(): string;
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
