// Handles signals while a command follows a run. A signal either stops the run or makes the command exit.

import type { Io } from "../../common/io.ts";

export interface SignalPolicy {
  /** The first Ctrl-C either stops the run or detaches from it. A second Ctrl-C always exits immediately. */
  readonly onInterrupt: "stop" | "detach";
  /** True if the agent runs in this process. Closing the terminal then stops the run instead of detaching from it. */
  readonly isLocal: boolean;
}

export class Interrupts {
  shouldStop = false;
  shouldExit = false;
  /** Removes the signal handlers. */
  readonly close: () => void;
  #presses = 0;
  #wake: () => void = () => undefined;
  #exit: () => void = () => undefined;

  constructor(io: Io, { onInterrupt, isLocal }: SignalPolicy) {
    this.close = io.onInterrupt((signal) => {
      // A closed terminal may send SIGHUP several times, which must not cut short a stop that is under way.
      if (signal === "SIGHUP" && this.shouldStop) return;
      const exits = signal === "SIGHUP" ? !isLocal : ++this.#presses > 1 || onInterrupt === "detach";
      if (exits) {
        this.shouldExit = true;
        this.#exit();
      } else this.shouldStop = true;
      this.#wake();
    });
  }

  /** Resolves like `pending`, or to null if the user exits first. A request to a dead agent can hang for 30 s. */
  unlessExiting<T>(pending: Promise<T>): Promise<T | null> {
    const { promise, resolve } = Promise.withResolvers<null>();
    this.#exit = () => resolve(null);
    if (this.shouldExit) resolve(null);
    return Promise.race([pending, promise]);
  }

  /** Ends the current wait early. */
  wake(): void {
    this.#wake();
  }

  /** Resolves after `ms`, or at the next request to stop or exit. */
  wait(ms: number): Promise<void> {
    if (this.shouldExit) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
