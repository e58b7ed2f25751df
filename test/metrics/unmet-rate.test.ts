// Tests that the unmet rate counts only arrivals dropped at an agent's own limits, and only while reports are recent.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DROP_REASONS, type DropReason } from "../../node/metrics/results.ts";
import { Unmet, unmetOf } from "../../node/metrics/unmet-rate.ts";
import { NOW, scenarioTotals, snapshot, totals } from "../core/support.ts";

const dropped = (by: Partial<Record<DropReason, number>>) =>
  scenarioTotals({ scheduled: 1000, dropped: DROP_REASONS.map((reason) => by[reason] ?? 0) });
const report = (seconds: number, late: number, more: { readonly run?: string; readonly done?: boolean } = {}) =>
  snapshot("a", seconds, { atMs: NOW + 1000 * seconds, totals: totals({ scenarios: [dropped({ late })] }), ...more });
const at = (seconds: number): number => NOW + 1000 * seconds;

describe("an arrival", () => {
  const reasons: readonly [DropReason, boolean][] = [
    ["late", true],
    ["no_connection", true],
    ["max_vus", false],
    ["stopped", false],
  ];
  for (const [reason, counts] of reasons) {
    it(`${counts ? "is" : "is not"} unmet if it was dropped as ${reason}`, () => {
      assert.equal(unmetOf([dropped({ [reason]: 3 }), dropped({ [reason]: 4 })]), counts ? 7 : 0);
    });
  }

  it("is never unmet in empty totals", () => assert.equal(unmetOf([{ dropped: [] }]), 0));
});

describe("the unmet rate", () => {
  it("is the increase in the latest report divided by the time since the previous one", () => {
    const unmet = new Unmet();
    const rates = [
      [1, 30],
      [2, 30],
      [4, 50],
      [5, 55],
    ].map(([seconds, late]) => {
      unmet.take(report(seconds!, late!));
      return unmet.perSecond(at(seconds!));
    });
    assert.deepEqual(rates, [30, 0, 10, 5]);
  });

  it("is summed over all runs", () => {
    const unmet = new Unmet();
    unmet.take(report(1, 30, { run: "one" }));
    unmet.take(report(1, 5, { run: "other" }));
    assert.equal(unmet.perSecond(at(1)), 35);
  });

  it("falls to zero when reports stop", () => {
    const unmet = new Unmet();
    assert.equal(unmet.perSecond(at(0)), 0);
    unmet.take(report(1, 30, { done: true }));
    assert.equal(unmet.perSecond(at(3.9)), 30);
    assert.equal(unmet.perSecond(at(4)), 0);
  });

  it("counts nothing twice when reports are late, repeated, or follow a gap", () => {
    const unmet = new Unmet();
    unmet.take(report(2, 30));
    for (const seconds of [2, 1]) unmet.take(report(seconds, 90));
    assert.equal(unmet.perSecond(at(2)), 30);
    assert.equal(unmet.perSecond(at(60)), 0);
    unmet.take(report(60, 30));
    assert.equal(unmet.perSecond(at(60)), 0, "those 30 were counted a minute ago");
  });
});
