// Follows a local or remote run until it ends, showing its progress and then writing its summary.

import { EXIT } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { exitCode, hasEnded, whyRateNotMet } from "../../summary/exit-code.ts";
import type { Io } from "../io.ts";
import { checkOutputs, type OutputOptions, writeOutputs } from "../output/outputs.ts";
import { type Progress, startProgress } from "../output/progress.ts";

/** The summary is polled once a second, which is how often agents report. */
const POLL_MS = 1000;
/** Polling speeds up once the local agent has finished its part, because the run is then about to end. */
const ENDING_POLL_MS = 200;

/** A run source polls and stops a run, either through an agent in this process or through an agent's HTTP API. */
export interface RunSource {
  /** This is the id of the run. */
  readonly run: string;
  summary(): Promise<Summary>;
  stop(): Promise<void>;
  /** Resolves when the agent in this process has finished its part of the run. A remote source has no such promise. */
  readonly ending?: Promise<void>;
}

export interface FollowOptions extends OutputOptions {
  /** The first Ctrl-C either stops the run or detaches from it. A second Ctrl-C always exits immediately. */
  readonly onInterrupt: "stop" | "detach";
  /** The command reads these files, so no output may overwrite them. */
  readonly inputs?: readonly string[];
  /** Tests shorten the polling interval with this option. */
  readonly pollMs?: number;
}

export interface Follower {
  /** Prints a message without disturbing the progress display. */
  note(text: string): void;
  /** Follows the run, writes the summary and the output files, and resolves to the exit code. */
  finish(source: RunSource): Promise<number>;
}

/**
 * Checks the output options and starts the progress display.
 * @throws LoadswarmError USAGE if the outputs conflict, OUTPUT_FAILED if a file cannot be written
 */
export async function follower(options: FollowOptions, io: Io): Promise<Follower> {
  const text = checkOutputs(options, options.inputs ?? [], io);
  const progress = await startProgress(text, io);
  const finish = async (source: RunSource): Promise<number> => {
    const end = await untilEnded(source, options, io, progress).finally(() => progress.stop());
    if (end === null) return EXIT.interrupted;
    await writeOutputs(end, options, io);
    const shortfall = whyRateNotMet(end);
    if (shortfall !== null) text.write(`rate not met: ${shortfall}\n`);
    return exitCode(end);
  };
  return { note: (text) => progress.note(text), finish };
}

/** Polls the run until it ends. Returns the final summary, or null if the user exits first. */
async function untilEnded(
  source: RunSource,
  options: FollowOptions,
  io: Io,
  progress: Progress,
): Promise<Summary | null> {
  const interrupts = new Interrupts(io, options.onInterrupt === "detach" ? 1 : 2);
  let isEnding = false;
  void source.ending?.then(() => {
    isEnding = true;
    interrupts.wake();
  });
  try {
    let stopping = false;
    let isStopped = false;
    for (;;) {
      const summary = await interrupts.unlessExiting(source.summary());
      if (summary === null) break;
      progress.update(summary);
      if (hasEnded(summary)) return summary;
      const usualMs = options.pollMs ?? POLL_MS;
      // Each poll takes a few milliseconds of CPU from the load. A local run signals its end, so it is polled only when
      // the progress display needs an update.
      const nextMs = source.ending === undefined ? usualMs : Math.max(usualMs, Math.ceil(progress.untilNextMs()));
      await interrupts.wait(isEnding ? ENDING_POLL_MS : nextMs, stopping ? 2 : 1);
      if (interrupts.count === 1 && options.onInterrupt === "stop" && !stopping) {
        stopping = true;
        progress.note("stopping; press Ctrl-C again to exit immediately");
        isStopped = (await interrupts.unlessExiting(source.stop().then(() => true))) ?? false;
      }
      if (interrupts.shouldExit) break;
    }
    // A run on an agent in this process ends when the process exits.
    if (isStopped || source.ending !== undefined) progress.note(`exiting; run ${source.run} is stopped`);
    else if (stopping)
      progress.note(`exiting; run ${source.run} may still be running, because no agent confirmed the stop`);
    else progress.note(`detached; run ${source.run} continues`);
    return null;
  } finally {
    interrupts.stop();
  }
}

/** Counts Ctrl-C presses and lets them interrupt a wait. */
class Interrupts {
  count = 0;
  readonly stop: () => void;
  /** The command exits after this many interrupts. */
  readonly #exitCount: number;
  #until = 1;
  #wake: () => void = () => undefined;
  #exit: () => void = () => undefined;

  constructor(io: Io, exitCount: number) {
    this.#exitCount = exitCount;
    this.stop = io.onInterrupt(() => {
      this.count++;
      if (this.count >= this.#until) this.#wake();
      if (this.shouldExit) this.#exit();
    });
  }

  get shouldExit(): boolean {
    return this.count >= this.#exitCount;
  }

  /** Resolves to the promise's value, or to null if the user exits first. Waiting for a dead agent can take 30 s. */
  unlessExiting<T>(pending: Promise<T>): Promise<T | null> {
    const { promise, resolve } = Promise.withResolvers<null>();
    this.#exit = () => resolve(null);
    return Promise.race([pending, promise]);
  }

  /** Ends the current wait early without counting an interrupt. */
  wake(): void {
    this.#wake();
  }

  /** Resolves after `ms`, or as soon as `until` interrupts have been counted. */
  wait(ms: number, until: number): Promise<void> {
    if (this.count >= until) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms);
      this.#until = until;
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
