// Decides whether the load generator itself limits a test. The verdict uses only the generator's own measurements,
// never the target's responses.

/** The verdicts are ordered from best to worst. */
export const GENERATOR_VERDICTS = ["ok", "strained", "bottleneck"] as const;
export type GeneratorVerdict = (typeof GENERATOR_VERDICTS)[number];

/** Holds a load thread's measurements of itself for one second of a run. */
export interface ThreadLoad {
  /** The fraction of the time in which the thread's event loop was busy, from 0 to 1. */
  readonly utilization: number;
  /** `started` counts the iterations that started, and `pacingP99Ms` is the 99th percentile of their start delay. */
  readonly started: number;
  readonly pacingP99Ms: number;
  /** `scheduled` counts the iterations that were due. `missed` counts those that did not start due to the thread's limits. */
  readonly scheduled: number;
  readonly missed: number;
  /** `paced` counts the started iterations that had a scheduled time. The others belong to VUs, which have none. */
  readonly paced: number;
}

/** Above this utilisation VUs wait for each other. Locust warns at 0.9, and k6 recommends 20 % idle time. */
export const STRAINED_UTILIZATION = 0.8;
/** Above this utilisation the thread decides how much its VUs send. */
export const BOTTLENECK_UTILIZATION = 0.95;
/** The load is late if its p99 start delay exceeds this. A start that is later counts in `madeUp`. */
export const MAX_PACING_ERROR_MS = 50;
/** With fewer starts than this the p99 start delay is ignored, because a single stall would determine it. */
export const MIN_STARTS = 20;
/** A thread that misses more than this fraction of its iterations is the bottleneck. This tolerates a brief GC pause. */
const BOTTLENECK_MISSED = 0.001;

export function verdictOf(load: ThreadLoad): GeneratorVerdict {
  const { utilization, started, paced, pacingP99Ms, scheduled, missed } = load;
  const isLate = pacingP99Ms > MAX_PACING_ERROR_MS;
  if (missed > BOTTLENECK_MISSED * scheduled) return "bottleneck";
  // However busy a thread is, it has sent the right load if all its iterations were scheduled and started on time.
  if (paced > 0 && paced >= started && !isLate) return "ok";
  if (utilization > BOTTLENECK_UTILIZATION) return "bottleneck";
  return (isLate && paced >= MIN_STARTS) || utilization > STRAINED_UTILIZATION ? "strained" : "ok";
}

/** Up to this many missed iterations in a run are tolerated, because one brief stall of the machine can cause them. */
const MAX_STALL_MISSES = 4;
/** `MAX_STALL_MISSES` applies only if the misses are at most this fraction of the run's scheduled iterations. */
const MAX_STALL_FRACTION = 0.2;

/** The generator may miss this fraction of the iterations, VU time or requests before the rate counts as not met. */
export const MAX_MISSED_FRACTION = 0.01;

/**
 * Returns true if a run missed more than the `tolerated` fraction of its scheduled iterations. A few misses are always
 * tolerated if they are a small part of the run.
 */
export function isTooMuch(missed: number, scheduled: number, tolerated: number): boolean {
  if (missed <= MAX_STALL_MISSES && missed <= MAX_STALL_FRACTION * scheduled) return false;
  return missed > 0 && missed > tolerated * scheduled;
}

/** Returns the worst of the verdicts, or "ok" if there are none. */
export function worstVerdict(verdicts: Iterable<GeneratorVerdict>): GeneratorVerdict {
  let worst = 0;
  for (const verdict of verdicts) worst = Math.max(worst, GENERATOR_VERDICTS.indexOf(verdict));
  return GENERATOR_VERDICTS[worst]!;
}
