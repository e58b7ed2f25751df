// Tests how the thresholds of the whole swarm are exported.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { SwarmMetrics } from "../../../node/agent/metrics/swarm-metrics.ts";
import { RUN_METERS } from "../../../node/metrics/catalogue/meters.ts";

it("a crossed threshold that only warns is not exported as a failed one", async () => {
  const crossed = { metric: "http_req_failed", expression: "rate<0.1", ok: false };
  const thresholds = [crossed, { ...crossed, level: "warn" }];
  const metrics = new SwarmMetrics("self", async () => ({ thresholds, steps: {} }));
  const read = () =>
    metrics.read([{ assignment: { run: "r", plan: { thresholds }, startAtMs: 0 } }], ["self"], () => "full", 1);
  read();
  await nextTurn();
  assert.deepEqual(
    read().map(({ meter, value }) => [meter, value]),
    [
      [RUN_METERS.thresholdOk, 0],
      [RUN_METERS.thresholdWarning, 1],
    ],
  );
});
