// Tests the optional parts of a report on the wire.

import assert from "node:assert/strict";
import { it } from "node:test";
import { DROP_REASONS } from "../../node/metrics/results.ts";
import { reportFromWire, reportToWire } from "../../node/wire/reports.ts";
import { readFrame, writeFrame } from "../../node/wire/schema.ts";
import { point, scenarioTotals, snapshot, totals } from "../core/support.ts";

const dropped = DROP_REASONS.map((reason) => ({ refused_target: 2, vus_elsewhere: 1 })[reason] ?? 0);
const REPORT = {
  since: 0,
  snapshot: snapshot("a", 1, {
    totals: totals({
      scenarios: [scenarioTotals({ scheduled: 10, started: 7, dropped })],
      refusals: [{ member: "a", target: 0 }],
    }),
    points: [{ ...point(0, 7), vuMs: 1500, missedVuMs: 500, queried: { growth: -0.5, restarts: 0 } }],
  }),
};
const [WIRE] = readFrame(writeFrame({ reports: [reportToWire(REPORT)] })).reports;

it("VU time and refusals arrive as they were sent", () => {
  assert.deepEqual(reportFromWire(WIRE), REPORT);
});

it("an agent that does not know a drop reason finds those iterations missing, and so counts them as lost", () => {
  assert.equal(WIRE.scenarios[0].scheduled, 7);
});
