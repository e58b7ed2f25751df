// Detects whether a load thread is saturated, meaning busy for seconds rather than briefly stalled.

import { BOTTLENECK_UTILIZATION } from "../../metrics/self-diagnosis.ts";
import type { WorkerLoad } from "../executors/scenario.ts";
import type { RunDeps } from "./run.ts";

export const SAMPLE_MS = 1000;
/**
 * A thread is saturated after this many consecutive samples without idle time. A value of 1 would count a single stall
 * or JIT compilation at the start of a run. A higher value would delay moving load off a saturated agent.
 */
const MIN_BUSY_SAMPLES = 2;

/** Returns a function that keeps `worker.isSaturated` up to date, if the thread calls it every `SAMPLE_MS`. */
export function saturationSampler(worker: WorkerLoad, { clock, loop }: Pick<RunDeps, "clock" | "loop">): () => void {
  const read = () => ({ atMs: clock.monotonicMs(), busyMs: loop.busyMs() });
  let before = read();
  let busySamples = 0;
  return () => {
    const now = read();
    const utilization = (now.busyMs - before.busyMs) / (now.atMs - before.atMs);
    before = now;
    busySamples = utilization > BOTTLENECK_UTILIZATION && worker.starts > 0 ? busySamples + 1 : 0;
    worker.isSaturated = busySamples >= MIN_BUSY_SAMPLES;
  };
}
