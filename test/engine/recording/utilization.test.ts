// Tests that a thread's utilization is one that other agents accept in a report.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allocateArena, Arena } from "../../../node/engine/recording/arena.ts";
import { RunDiagnosis } from "../../../node/engine/recording/diagnosis.ts";
import { shapeOf } from "../../../node/engine/recording/shape.ts";
import { planOf, rate, scenario, step } from "../support.ts";

test("a thread's utilization is from 0 to 1, whatever Node measures", () => {
  const shape = shapeOf(planOf("http://127.0.0.1", scenario(rate(1, 1, 1000, null), [step("/")])));
  const arena = new Arena(shape, allocateArena(shape));
  const reported = [-0.2, 0.5, 1.1, Number.NaN].map((utilization) => {
    const threads = [{ arena, thread: { performance: { eventLoopUtilization: () => ({ utilization }) } } }];
    const diagnosis = new RunDiagnosis();
    diagnosis.sample(threads);
    return diagnosis.sample(threads)[0].utilization;
  });
  assert.deepEqual(reported, [0, 0.5, 1, 0]);
});
