// Tests which of a script's scenarios become a part of its plan.

import assert from "node:assert/strict";
import { it } from "node:test";
import { scenariosOf } from "../../../../node/tools/k6/loader/options/scenarios.ts";

it("a scenario without VUs is left out with a warning, and the others run, as in k6", () => {
  const off = { executor: "constant-arrival-rate", rate: 5, duration: "1s", preAllocatedVUs: 0 };
  const warnings = [];
  const kept = scenariosOf({ scenarios: { off, on: { ...off, maxVUs: 1 } } }, ["default"], (text) =>
    warnings.push(text),
  );
  assert.deepEqual([Object.keys(kept), warnings], [["on"], ["scenario off has no VUs, so it does not run"]]);
});
