// Tests that report deltas add up to the full report, and that a delta after a gap is rejected.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Reports } from "../../../node/core/results/reports.ts";
import { forSeeds } from "../../support/random.ts";
import { point, snapshot } from "../support.ts";

describe("reports", () => {
  it("replicated deltas add up to the full report", () => {
    forSeeds(100, (random) => {
      const [own, held] = [new Reports(), new Reports()];
      let sent = 0;
      for (let sequence = 1; sequence <= 20; sequence++) {
        const points = Array.from({ length: random.integer(0, 3) }, () => point(random.integer(0, 5), sequence));
        own.add({ since: sequence - 1, snapshot: snapshot("a", sequence, { points }) });
        if (random.next() < 0.5 && sequence < 20) continue;
        assert.equal(held.add(own.after("r", "a", sent)!), true);
        sent = sequence;
      }
      assert.deepEqual(held.of("r"), own.of("r"));
      const late = new Reports();
      late.add(own.after("r", "a", 0)!);
      assert.deepEqual(late.of("r"), own.of("r"));
    });
  });

  const cases: readonly [string, number, number, boolean][] = [
    ["the next report", 3, 4, true],
    ["a report that overlaps the stored one", 1, 4, true],
    ["a full report", 0, 4, true],
    ["a report after a gap", 4, 5, false],
    ["a report that is already stored", 2, 3, false],
    ["an older report", 0, 2, false],
  ];
  for (const [name, since, sequence, taken] of cases) {
    it(`${taken ? "accepts" : "rejects"} ${name}`, () => {
      const reports = new Reports();
      reports.add({ since: 0, snapshot: snapshot("a", 3, { points: [point(0, 3)] }) });
      const update = snapshot("a", sequence, { points: [point(0, 99)], done: true });
      assert.equal(reports.add({ since, snapshot: update }), taken);
      assert.equal(reports.sequence("r", "a"), taken ? sequence : 3);
      assert.equal(reports.isDone("r", "a"), taken);
      assert.equal(reports.of("r")[0]!.points[0]!.started, taken ? 99 : 3, "a rejected report changes nothing");
    });
  }

  it("there is no delta for an unknown run or member, or for a peer that is up to date", () => {
    const reports = new Reports();
    assert.equal(reports.after("r", "a", 0), null);
    reports.add({ since: 0, snapshot: snapshot("a", 1) });
    assert.equal(reports.after("r", "a", 1), null);
    reports.forget("r");
    assert.equal(reports.after("r", "a", 0), null);
    assert.deepEqual(reports.of("r"), []);
  });
});
