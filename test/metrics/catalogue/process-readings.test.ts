// Tests that the event loop delay is sampled often during a run and rarely while the agent is idle.
// Process: its own, because its hooks would apply to the tests of other files.

import assert from "node:assert/strict";
import { afterEach, beforeEach, it, mock } from "node:test";
import { ProcessReadings } from "../../../node/metrics/catalogue/process-readings.ts";
import { sketchCount, type SketchData } from "../../../node/metrics/sketch.ts";

beforeEach(() => void mock.timers.enable({ apis: ["setTimeout"] }));
afterEach(() => mock.timers.reset());

const sampleCount = (readings: ProcessReadings): number => {
  return sketchCount(
    readings.read().find(({ meter }) => meter.name.endsWith("event_loop_delay_seconds"))!.value as SketchData,
  );
};

for (const [what, isBusy, expected] of [
  ["a run is active", true, 20],
  ["no run is active", false, 10],
] as const) {
  it(`the event loop delay is sampled ${expected} times in ten seconds while ${what}`, () => {
    const readings = new ProcessReadings(() => isBusy);
    for (let i = 0; i < 100; i++) mock.timers.tick(100);
    readings.stop();
    assert.equal(sampleCount(readings), expected);
    mock.timers.tick(10_000);
    assert.equal(sampleCount(readings), expected, "stopped");
  });
}
