// Records for how long a load thread or child process has gone on after the end of the load. What it does in that time is
// counted, so the time of a rate must cover it too.

import { COUNTED_UNTIL, SCENARIO_END } from "../../metrics/series/series.ts";
import type { Recorder } from "./recorder.ts";

const slots = new WeakMap<Recorder, number>();

/** Makes the time of the rates last until `atMs` at least. Both times are swarm times. */
export function coverTime(series: Recorder, startAtMs: number, atMs: number): void {
  const slot = slots.getOrInsertComputed(series, () => series.intern({ metric: COUNTED_UNTIL, tags: [] }, "gauge"));
  series.set(slot, atMs - startAtMs, atMs);
}

/** Fixed iterations have no planned end, so a scenario's own rate needs the real one. */
export function noteScenarioEnd(series: Recorder, scenario: string, startAtMs: number, atMs: number): void {
  const tags = [{ name: "scenario", value: scenario, isReserved: true }];
  series.set(series.intern({ metric: SCENARIO_END, tags }, "gauge"), atMs - startAtMs, atMs);
}
