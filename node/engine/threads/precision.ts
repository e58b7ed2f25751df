// Runs the pacer thread for as long as any run uses `precision: high`.

import { Worker } from "node:worker_threads";
import { LoadswarmError } from "../../common/errors.ts";
import { allocateAlarms } from "./alarm.ts";

export class Precision {
  readonly alarms: SharedArrayBuffer;
  readonly #onError: (error: Error) => void;
  readonly #runs = new Set<string>();
  #thread: Worker | null = null;

  /** If the pacer thread fails, load threads fall back to their own timers, which shows as a larger pacing error. */
  constructor(threads: number, onError: (error: Error) => void) {
    this.alarms = allocateAlarms(threads);
    this.#onError = onError;
  }

  want(run: string): void {
    this.#runs.add(run);
    this.#thread ??= this.#start();
  }

  release(run: string): void {
    if (this.#runs.delete(run) && this.#runs.size === 0) void this.close();
  }

  async close(): Promise<void> {
    const thread = this.#thread;
    this.#thread = null;
    await thread?.terminate();
  }

  #start(): Worker {
    const thread = new Worker(new URL("./thread.mjs", import.meta.url), {
      workerData: { isPacer: true, alarms: this.alarms },
      name: "pacer",
    });
    thread.on("error", (error) => {
      if (this.#thread === thread) this.#thread = null;
      const message = `the pacer thread crashed, so iterations now start with a precision of about 1 ms: ${String(error)}`;
      this.#onError(
        new LoadswarmError(
          "INTERNAL",
          message,
          "Check the pacing error in the summary to see how precise the starts were.",
          error,
        ),
      );
    });
    return thread;
  }
}
