// Follows a run until it has ended, whoever executes it.

import { EXIT } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { exitCode, isOver, rateFault } from "../../summary/exit-code.ts";
import type { Io } from "../io.ts";
import { checkOutputs, type OutputOptions, textStream, writeOutputs } from "../output/outputs.ts";
import { type Progress, startProgress } from "../output/progress.ts";

/** As often as agents report. */
const POLL_MS = 1000;
/** When this agent's part is over, the rest is a matter of moments. */
const ENDING_POLL_MS = 200;

/** Where the run is looked at and stopped: an agent in this process, or one behind its HTTP API. */
export interface RunSource {
  /** Its id. */
  readonly run: string;
  summary(): Promise<Summary>;
  stop(): Promise<void>;
  /** Resolves when the part of the agent in this process is over; absent where it cannot be told. */
  readonly ending?: Promise<void>;
}

export interface FollowOptions extends OutputOptions {
  /** What the first Ctrl-C does; the second one always leaves at once. */
  readonly onInterrupt: "stop" | "detach";
  /** Between two looks; tests have less time. */
  readonly pollMs?: number;
}

export interface Follower {
  /** Prints a message beside the progress. */
  note(text: string): void;
  /** Resolves to the exit code, after progress, summary and outputs have been written. */
  finish(source: RunSource): Promise<number>;
}

/**
 * Prepares to follow. @throws LoadswarmError USAGE if the outputs contradict each other, OUTPUT_FAILED if one cannot be
 * written
 */
export async function follower(options: FollowOptions, io: Io): Promise<Follower> {
  const text = textStream(options, io);
  checkOutputs(options);
  const progress = await startProgress(text, io);
  const finish = async (source: RunSource): Promise<number> => {
    const end = await untilEnded(source, options, io, progress).finally(() => progress.stop());
    if (end === null) return EXIT.interrupted;
    await writeOutputs(end, options, io);
    const fault = rateFault(end);
    if (fault !== null) text.write(`rate not met: ${fault}\n`);
    return exitCode(end);
  };
  return { note: (text) => progress.note(text), finish };
}

/** The final summary; null if the user left before. */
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
    interrupts.lookAgain();
  });
  try {
    let stopping = false;
    let isStopped = false;
    for (;;) {
      const summary = await interrupts.unlessLeaving(source.summary());
      if (summary === null) break;
      progress.update(summary);
      if (isOver(summary)) return summary;
      const usualMs = options.pollMs ?? POLL_MS;
      // A look takes some milliseconds of a core that the load may need, and where the end is told none is needed for it.
      const nextMs = source.ending === undefined ? usualMs : Math.max(usualMs, Math.ceil(progress.untilNextMs()));
      await interrupts.wait(isEnding ? ENDING_POLL_MS : nextMs, stopping ? 2 : 1);
      if (interrupts.count === 1 && options.onInterrupt === "stop" && !stopping) {
        stopping = true;
        progress.note("stopping; press Ctrl-C again to leave at once");
        isStopped = (await interrupts.unlessLeaving(source.stop().then(() => true))) ?? false;
      }
      if (interrupts.areEnough) break;
    }
    // An agent in this process takes its run with it.
    if (isStopped || source.ending !== undefined) progress.note(`left; run ${source.run} is stopped`);
    else if (stopping) progress.note(`left; run ${source.run} may go on: no agent has answered that it stops`);
    else progress.note(`detached; run ${source.run} goes on`);
    return null;
  } finally {
    interrupts.stop();
  }
}

/** Counts Ctrl-C, and lets a wait end at one. */
class Interrupts {
  count = 0;
  readonly stop: () => void;
  /** With so many the user leaves. */
  readonly #enough: number;
  #until = 1;
  #wake: () => void = () => undefined;
  #leave: () => void = () => undefined;

  constructor(io: Io, enough: number) {
    this.#enough = enough;
    this.stop = io.onInterrupt(() => {
      this.count++;
      if (this.count >= this.#until) this.#wake();
      if (this.areEnough) this.#leave();
    });
  }

  get areEnough(): boolean {
    return this.count >= this.#enough;
  }

  /** What is answered; null if the user leaves before: an agent that is gone may be waited for half a minute. */
  unlessLeaving<T>(answer: Promise<T>): Promise<T | null> {
    const { promise, resolve } = Promise.withResolvers<null>();
    this.#leave = () => resolve(null);
    return Promise.race([answer, promise]);
  }

  /** Ends a wait without an interrupt. */
  lookAgain(): void {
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
