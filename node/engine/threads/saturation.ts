// Detects whether a load thread is saturated, meaning busy for seconds rather than briefly stalled.

import { BOTTLENECK_UTILIZATION } from "../../metrics/self-diagnosis.ts";
import type { WorkerLoad } from "../executors/scenario.ts";

const SAMPLE_MS = 1000;
/**
 * A thread is saturated after this many consecutive samples without idle time. A value of 1 would count a single stall
 * or JIT compilation at the start of a run. A higher value would delay moving load off a saturated agent.
 */
const MIN_BUSY_SAMPLES = 2;

/** Keeps `worker.isSaturated` up to date for the calling thread. */
export function watchSaturation(worker: WorkerLoad): void {
  let before = performance.eventLoopUtilization();
  let busySamples = 0;
  setInterval(() => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, before);
    before = now;
    busySamples = utilization > BOTTLENECK_UTILIZATION && worker.starts > 0 ? busySamples + 1 : 0;
    worker.isSaturated = busySamples >= MIN_BUSY_SAMPLES;
  }, SAMPLE_MS).unref();
}
