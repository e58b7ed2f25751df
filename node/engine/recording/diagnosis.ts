// Diagnoses once a second whether each load thread is keeping up with a run.

import type { EventLoopUtilization } from "node:perf_hooks";
import { type GeneratorVerdict, type ThreadLoad, verdictOf } from "../../metrics/self-diagnosis.ts";
import { differenceOf, EMPTY_SKETCH, quantile, sketchCount, type SketchData } from "../../metrics/sketch.ts";
import type { Arena, Ledger } from "./arena.ts";

/** The part of a Worker that reports its event loop utilization. */
export interface MonitoredThread {
  readonly performance: {
    eventLoopUtilization(now?: EventLoopUtilization, before?: EventLoopUtilization): EventLoopUtilization;
  };
}

/** The measurements of one load thread over the last second, and the verdict on them. */
export interface ThreadDiagnosis extends ThreadLoad {
  readonly verdict: GeneratorVerdict;
}

/** A thread's cumulative counters at the time of one sample. */
interface Sample {
  readonly thread: MonitoredThread | null;
  readonly utilization: EventLoopUtilization | null;
  readonly ledger: Ledger;
  readonly pacing: SketchData;
}

const EMPTY_LEDGER: Ledger = { scheduled: 0, started: 0, missed: 0 };

/** A thread that is being replaced starts nothing, so it counts as fully utilized. */
const ABSENT_UTILIZATION = 1;

export class RunDiagnosis {
  readonly #samples: (Sample | undefined)[] = [];

  /** Diagnoses each thread for the period since the last call, or since the start on the first call. */
  sample(threads: readonly { readonly arena: Arena; readonly thread: MonitoredThread | null }[]): ThreadDiagnosis[] {
    return threads.map(({ arena, thread }, index) => {
      const previous = this.#samples[index];
      const utilization = thread?.performance.eventLoopUtilization() ?? null;
      const now: Sample = { thread, utilization, ledger: arena.ledger(), pacing: arena.pacing() };
      this.#samples[index] = now;
      const signs = signsOf(now, previous);
      return { ...signs, verdict: verdictOf(signs) };
    });
  }

  /** Returns true if a thread has missed iterations since the last sample. */
  hasMissedMore(arenas: readonly Arena[]): boolean {
    return arenas.some((arena, index) => arena.ledger().missed > (this.#samples[index]?.ledger.missed ?? 0));
  }
}

function signsOf(now: Sample, before: Sample | undefined): ThreadLoad {
  const { scheduled, started, missed } = before?.ledger ?? EMPTY_LEDGER;
  const pacing = differenceOf(now.pacing, before?.pacing ?? EMPTY_SKETCH);
  return {
    utilization: utilizationOf(now, before),
    started: now.ledger.started - started,
    pacingP99Ms: sketchCount(pacing) === 0 ? 0 : quantile(pacing, 0.99),
    scheduled: now.ledger.scheduled - scheduled,
    missed: now.ledger.missed - missed,
    paced: sketchCount(pacing),
  };
}

/**
 * Returns the utilization since the last sample. A new thread reports 0, because starting up keeps it fully busy and
 * says nothing about the load.
 */
function utilizationOf({ thread, utilization }: Sample, before: Sample | undefined): number {
  if (thread === null || utilization === null) return ABSENT_UTILIZATION;
  if (before?.thread !== thread || before.utilization === null) return 0;
  const measured = thread.performance.eventLoopUtilization(utilization, before.utilization).utilization;
  // Node reads the clock and another thread's idle time one after the other, so a pause can put this out of range.
  return Math.min(1, Math.max(0, measured || 0));
}
