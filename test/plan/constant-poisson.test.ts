// Tests Poisson arrivals at a constant rate.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parsed } from "../tools/flow/runtime/support.ts";

const planOf = (scenario) =>
  parsed({ target: "http://127.0.0.1:1", scenarios: { a: { ...scenario, flow: [{ get: "/" }] } } });

test("a constant rate has the Poisson arrivals of a level stage", () => {
  for (const duration of ["10s", "forever"]) {
    const stage = { duration, arrivals: "poisson" };
    const constant = planOf({ executor: "constant-arrival-rate", rate: 50, ...stage });
    const staged = planOf({ executor: "ramping-arrival-rate", startRate: 50, stages: [{ ...stage, target: 50 }] });
    assert.deepEqual(constant.scenarios[0].executor, {
      ...staged.scenarios[0].executor,
      kind: "constant-arrival-rate",
    });
  }
});
