// Converts each load thread's verdict and utilisation for the last second into readings of the metric catalogue.

import { GENERATOR_VERDICTS, type GeneratorVerdict, worstVerdict } from "../self-diagnosis.ts";
import { RUN_METERS as M } from "./meters.ts";
import type { Reading } from "./reading.ts";

/**
 * Above this number of threads only the worst values are exported, because each thread adds two series per active run.
 */
export const MAX_THREADS = 32;

export interface Thread {
  readonly verdict: GeneratorVerdict;
  readonly utilization: number;
}

/** Returns two readings per load thread. Threads are numbered from 1, as in the log. */
export function threadReadings(run: string, threads: readonly Thread[], startMs: number): Reading[] {
  const exported: readonly (readonly [label: string, thread: Thread])[] =
    threads.length > MAX_THREADS ? [["worst", worstOf(threads)]] : threads.map((thread, i) => [String(i + 1), thread]);
  return exported.flatMap(([label, { verdict, utilization }]) => [
    { meter: M.generatorVerdict, labels: [run, label], value: GENERATOR_VERDICTS.indexOf(verdict), startMs },
    { meter: M.threadUtilization, labels: [run, label], value: utilization, startMs },
  ]);
}

function worstOf(threads: readonly Thread[]): Thread {
  const utilization = Math.max(...threads.map((thread) => thread.utilization));
  return { verdict: worstVerdict(threads.map(({ verdict }) => verdict)), utilization };
}
