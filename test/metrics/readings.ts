// Builds readings and batches for tests: a counter, gauges and a histogram of one run.

import type { Meter } from "../../node/metrics/catalogue/meter.ts";
import { HEALTH_METERS, RUN_METERS, SWARM_METERS } from "../../node/metrics/catalogue/meters.ts";
import type { Reading } from "../../node/metrics/catalogue/reading.ts";
import { Sketch, type SketchData } from "../../node/metrics/sketch.ts";
import { type Batch, type HistogramMode, SeriesTable } from "../../node/outputs/remote-write/series-table.ts";

export const START = 1_795_000_000_000;
export const COMMON = ["loadswarm", "pod-1", "node-1", "zone-a"];

export const reading = (meter: Meter, value: Reading["value"], ...labels: string[]): Reading => ({
  meter,
  value,
  labels,
  startMs: START,
});
export const requests = (value: number, request = "search") =>
  reading(RUN_METERS.requests, value, "r-1", "browse", request, "2xx", "ok", "");
export const gauge = (value: number) => reading(HEALTH_METERS.residentMemory, value);
export const share = (value: number) => reading(SWARM_METERS.share, value);
export const durations = (sketch: SketchData, request = "search") =>
  reading(RUN_METERS.requestDuration, sketch, "r-1", "browse", request, "ok");

export function sketchOf(values: Iterable<number>): SketchData {
  const sketch = Sketch.create();
  for (const value of values) sketch.record(value);
  return sketch.extract();
}

export const SKETCH = sketchOf([0.0005, 1, 1, 1.5, 20, 300]);

/** Returns the first batch for these readings, taken half a minute into the run. */
export function batchOf(readings: readonly Reading[], mode: HistogramMode = "native", common = COMMON): Batch {
  return new SeriesTable(common, mode).step(readings, START + 30_000);
}
