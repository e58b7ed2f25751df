// Tests what one agent exports for the whole swarm.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MERGED_ABOVE_MEMBERS, SwarmMetrics } from "../../../node/agent/metrics/swarm-metrics.ts";
import { requestsOf } from "../../../node/core/aggregation/metrics.ts";
import { firstInHashOrder } from "../../../node/core/view/rings.ts";
import { RUN_METERS as M } from "../../../node/metrics/catalogue/meters.ts";
import { sketchCount } from "../../../node/metrics/sketch.ts";
import { sketchOf } from "../../metrics/readings.ts";

const MEMBERS = Array.from({ length: MERGED_ABOVE_MEMBERS + 1 }, (_, i) => `m${i}`);
const [FIRST, SECOND] = firstInHashOrder("r", MEMBERS, 2);

/** Returns a function that lets five seconds pass, in which the swarm has counted up to `count` requests. */
function agent(self, { thresholds = [], series = [], methods, warmUp } = {}) {
  let nowMs = 0;
  let summary;
  const metrics = new SwarmMetrics(self, 0, async () => {
    push.gathers++;
    return summary;
  });
  async function push(count, members, state = "running") {
    const all = [{ count, failed: 1, duration: sketchOf(new Array(count).fill(5)) }];
    const steps = { pay: { requests: count, failed: 1, duration: { count: 0 }, methods } };
    const load = { iterations: { scheduled: 100, started: 98 }, vuTime: { plannedSeconds: 100, lostSeconds: 1 } };
    summary = {
      ...load,
      warmUp,
      state,
      thresholds,
      steps,
      requests: requestsOf({ readings: { requests: { all } } }, 1),
    };
    const assignment = { run: "r", plan: { thresholds, scenarios: [] }, startAtMs: 0 };
    const read = () => metrics.read([{ assignment, series, hasEnded: state !== "running" }], members, nowMs);
    nowMs += 5000;
    read();
    await nextTurn();
    const readings = read();
    return (meter) =>
      readings.filter((one) => one.meter === meter).map(({ value }) => (value.index ? sketchCount(value) : value));
  }
  push.gathers = 0;
  return push;
}

it("a crossed threshold that only warns is not exported as a failed one", async () => {
  const crossed = { metric: "http_req_failed", expression: "rate<0.1", ok: false };
  const valuesOf = await agent("self", { thresholds: [crossed, { ...crossed, level: "warn" }] })(1, ["self"]);
  assert.deepEqual([valuesOf(M.thresholdOk), valuesOf(M.thresholdWarning)], [[0], [1]]);
});

it("requests are merged by name once the swarm is large, and still after it has shrunk", async () => {
  const push = agent(FIRST);
  assert.deepEqual((await push(5, [FIRST]))(M.swarmRequests), []);
  assert.deepEqual((await push(10, MEMBERS))(M.swarmRequests), [9, 1]);
  assert.deepEqual((await push(20, [FIRST]))(M.swarmRequests), [19, 1]);
});

it("the merged durations do not fall when a gather misses an agent", async () => {
  const push = agent(FIRST);
  const counts = [];
  for (const count of [10, 6, 15]) counts.push(...(await push(count, MEMBERS))(M.mergedRequestDuration));
  assert.deepEqual(counts, [10, 10, 15]);
});

it("a later reporter does not export durations again, and exports the summary's final count", async () => {
  const push = agent(SECOND);
  const survivors = MEMBERS.filter((id) => id !== FIRST);
  assert.deepEqual((await push(10, MEMBERS))(M.mergedRequestDuration), []);
  assert.deepEqual((await push(20, survivors))(M.finalRequests), []);
  const valuesOf = await push(25, survivors, "finished");
  assert.deepEqual([M.mergedRequestDuration, M.finalRequests, M.swarmRequests].map(valuesOf), [[5], [24, 1], [24, 1]]);
  assert.deepEqual(valuesOf(M.finalLoad), [0.98]);
});

it("the final counts include the warm-up, as the agents' counters do", async () => {
  const push = agent(FIRST, { warmUp: { requests: 10, failed: 4 } });
  assert.deepEqual((await push(25, MEMBERS, "finished"))(M.finalRequests), [30, 5]);
});

it("a run with many series is gathered less often, unless it has thresholds", async () => {
  const series = { length: 5000 };
  const pushes = [agent(FIRST, { series }), agent(FIRST, { series, thresholds: [{}] })];
  for (const push of pushes) for (let i = 1; i <= 6; i++) await push(i, MEMBERS);
  assert.deepEqual([pushes[0].gathers, pushes[1].gathers], [2, 6]);
});

it("a request with several methods is exported under one name", async () => {
  const half = { requests: 5, failed: 0, duration: { count: 0 } };
  const push = agent(FIRST, { methods: { GET: half, PUT: half } });
  assert.deepEqual((await push(10, MEMBERS))(M.swarmRequests), [9, 1]);
});
