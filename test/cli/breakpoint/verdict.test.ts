import assert from "node:assert/strict";
import { it } from "node:test";
import { breakpointText } from "../../../node/cli/breakpoint/report.ts";
import { breakpointOf, stepOf, whyDisturbed } from "../../../node/cli/breakpoint/verdict.ts";
import "../../../node/tools/table.ts";
import { fullSummary } from "../../summary/summaries.ts";

function summaryAt(rate, { late = 0, failed = 0, unanswered = 0, busySeconds = late > 0 ? 4 : 0, ...rest } = {}) {
  const started = rate - late;
  return fullSummary({
    series: [0, 1, 2, 3].map((t) => ({ t, generator: t < busySeconds ? "bottleneck" : "ok" })),
    state: "finished",
    durationSeconds: 1,
    agents: { planned: 2, reported: 2, lost: 0, coverage: 1 },
    iterations: { scheduled: rate, started, completed: started, dropped: { late }, lost: 0 },
    requests: { total: started - unanswered, failed, unanswered, rate, bytesSent: 1, bytesReceived: 1 },
    generator: { verdict: late > 0 ? "bottleneck" : "ok" },
    thresholds: [],
    ...rest,
  });
}
const step = (rate, options) => stepOf(summaryAt(rate, options), rate, 1000);
const threshold = (ok, more) => ({
  thresholds: [{ metric: "http_req_duration", expression: "p(95)<9", ok, value: 20, ...more }],
});

it("fails a step from 1 % of failed requests on, unless thresholds judge it", () => {
  const limits = [
    { failed: 9 },
    { failed: 10 },
    { failed: 500, ...threshold(true) },
    threshold(false),
    threshold(false, { level: "warn" }),
    { unanswered: 10, ...threshold(true) },
  ];
  assert.deepEqual(
    limits.map((each) => step(1000, each).limitedBy),
    [undefined, "target", undefined, "target", undefined, "target"],
  );
});

it("blames a saturated generator even if a threshold fails, and says how many agents are needed", () => {
  const result = breakpointOf("p", [step(1000), step(2000, { late: 900, ...threshold(false) })], 10_000, false);
  assert.deepEqual(
    [result.sustainedRate, result.firstFailingRate, result.limitedBy, result.agentsNeeded],
    [1000, 2000, "generator", 25],
  );
  assert.match(breakpointText(result), /generator was the limit[^]*about 25 agents like the 2 that ran/);
});

it("names no limit if the search was interrupted before a step failed", () => {
  const { limitedBy, partial } = breakpointOf("p", [step(1000)], 10_000, true);
  assert.deepEqual([limitedBy, partial], [null, true]);
});

it("takes load that an idle generator missed for a disturbance, and not for its limit", () => {
  assert.match(whyDisturbed(summaryAt(80, { late: 20, busySeconds: 2 })), /20 of 80 iterations/);
  assert.equal(step(80, { late: 20, busySeconds: 2 }).limitedBy, undefined);
  assert.equal(whyDisturbed(summaryAt(80, { late: 20, busySeconds: 3 })), null);
  assert.equal(whyDisturbed(summaryAt(80)), null);
});
