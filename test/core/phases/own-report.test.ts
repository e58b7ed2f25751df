// Tests what an agent adds to the reports of its engine.

import assert from "node:assert/strict";
import { it } from "node:test";
import { OwnReport } from "../../../node/core/phases/own-report.ts";
import { NOW, plan, runOf, scenarioTotals, snapshot, totals } from "../support.ts";

const RUN = runOf(plan(10, 10), NOW);

it("names an unready agent until it sends, and lets a summary wait only for one that may have load", () => {
  const own = new OwnReport("a");
  own.setUnready("no files");
  assert.deepEqual([own.next(RUN, false).done, own.next(RUN, true).done], [true, false]);
  for (const [started, expected] of [
    [0, [{ member: "a", reason: "no files" }]],
    [1, undefined],
  ]) {
    own.take(
      RUN,
      snapshot("a", 1, {
        atMs: NOW + 5,
        totals: totals({ scenarios: [scenarioTotals(), scenarioTotals({ started })] }),
      }),
    );
    const report = own.next(RUN, false);
    assert.deepEqual(
      [report.totals.unready, report.done, report.atMs, report.sequence],
      [expected, false, NOW + 5, 3 + started],
    );
  }
});
