// Tests that all agents spread a run at the same instant.

import assert from "node:assert/strict";
import { it } from "node:test";
import { decisionToSpread, withSpreading } from "../../../node/core/handover/spreading.ts";
import { NOW } from "../support.ts";
import { turnsRun } from "./support.ts";

it("decides alike within a window, only once, and not at the run's end", () => {
  const run = turnsRun();
  const decision = decisionToSpread(run, NOW);
  assert.deepEqual([decisionToSpread(run, NOW + 499), decisionToSpread(run, NOW + 59_000)], [decision, null]);
  run.control.decisions = [decision];
  assert.equal(decisionToSpread(run, NOW + 1000), null);
});

it("needs acknowledgements unless the plan says `hold`", () => {
  assert.deepEqual(
    ["stop", "hold"].map((onMinority) => decisionToSpread(turnsRun({ onMinority }), NOW).misses),
    [undefined, []],
  );
});

it("spreads every stripe from the decided instant on, and none before it", () => {
  const segments = [10, 20].map((fromMs) => ({ fromMs, stripe: { low: 0, width: fromMs } }));
  const spreadFrom = (fromMs) =>
    withSpreading({ control: { decisions: [{ fromMs, spreads: true }] } }, segments)
      .filter(({ stripe }) => stripe.isSpread)
      .map((one) => `${one.fromMs}: ${one.stripe.width}`);
  assert.deepEqual([5, 15, 20].map(spreadFrom), [["10: 10", "20: 20"], ["15: 10", "20: 20"], ["20: 20"]]);
});
