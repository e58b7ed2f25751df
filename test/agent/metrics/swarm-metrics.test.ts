// Tests what one agent exports for the whole swarm.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MERGED_ABOVE_MEMBERS, SwarmMetrics } from "../../../node/agent/metrics/swarm-metrics.ts";
import { requestsOf } from "../../../node/core/aggregation/metrics.ts";
import { firstInHashOrder } from "../../../node/core/view/rings.ts";
import { RUN_METERS as M } from "../../../node/metrics/catalogue/meters.ts";
import { labelsOf } from "../../../node/metrics/catalogue/reading.ts";
import { ENDED_REVISION, REPORT_METERS as R } from "../../../node/metrics/catalogue/report-meters.ts";
import { sketchCount } from "../../../node/metrics/sketch.ts";
import { sketchOf } from "../../metrics/readings.ts";
import { fullSummary } from "../../summary/summaries.ts";

const MEMBERS = Array.from({ length: MERGED_ABOVE_MEMBERS + 1 }, (_, i) => `m${i}`);
const [FIRST, SECOND, THIRD] = firstInHashOrder("r", MEMBERS, 3);
const START = 1_795_000_000_000;
const FAILURES = { metric: "http_req_failed", expression: "rate<0.1", ok: false, value: 0.1235 };
const BASE = fullSummary();

/** Returns a function that lets five seconds pass, in which the swarm has counted up to `count` requests. */
function agent(self, { thresholds = [], series = 0, methods, warmUp, startAtMs = START, waiting = {} } = {}) {
  let nowMs = START;
  let summary;
  const gather = async () => {
    push.gathers++;
    return summary;
  };
  const metrics = new SwarmMetrics({ self, agentStartMs: 0, pushMs: 5000, summary: gather, waitingOf: () => waiting });
  const spec = { id: "r", plan: { name: "shop", thresholds, scenarios: [] }, publishedAtMs: START };
  /** With `unreachable`, the agent has no quorum. `more` has further fields of the summary. */
  async function push(count, ids, state = "running", { unreachable = [], ...more } = {}) {
    const all = [{ count, failed: 1, duration: sketchOf(new Array(count).fill(5)) }];
    const steps = { pay: { ...Object.values(BASE.steps)[0], requests: count, failed: 1, methods } };
    const iterations = { ...BASE.iterations, scheduled: 100, started: 98 };
    const requests = requestsOf({ readings: { requests: { all } } }, 1);
    const vuTime = { plannedSeconds: 100, lostSeconds: 1 };
    const times = { startedAt: new Date(START).toISOString(), endedAt: null };
    summary = { ...BASE, ...times, iterations, vuTime, warmUp, state, thresholds, steps, requests, ...more };
    const run = { record: { spec, control: { startAtMs } }, series, hasEnded: state !== "running" };
    const members = ids.map((id) => ({ member: { id }, state: unreachable.includes(id) ? "unreachable" : "alive" }));
    const read = () => metrics.read([run], { members, hasQuorum: unreachable.length === 0 }, nowMs);
    nowMs += 5000;
    read();
    await nextTurn();
    const readings = read();
    const valuesOf = (meter) =>
      readings.filter((one) => one.meter === meter).map(({ value }) => (value.index ? sketchCount(value) : value));
    const labelsIn = (meter) =>
      readings.filter((one) => one.meter === meter).map((one) => Object.fromEntries(labelsOf(one)));
    return Object.assign(valuesOf, { labelsIn });
  }
  push.gathers = 0;
  return push;
}

it("a crossed threshold that only warns is not exported as a failed one", async () => {
  const valuesOf = await agent("self", { thresholds: [FAILURES, { ...FAILURES, level: "warn" }] })(1, ["self"]);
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
  const series = 5000;
  const pushes = [agent(FIRST, { series }), agent(FIRST, { series, thresholds: [FAILURES] })];
  for (const push of pushes) for (let i = 1; i <= 6; i++) await push(i, MEMBERS);
  assert.deepEqual([pushes[0].gathers, pushes[1].gathers], [2, 6]);
});

it("a request with several methods is exported under one name", async () => {
  const half = { requests: 5, failed: 0, duration: { count: 0 } };
  const push = agent(FIRST, { methods: { GET: half, PUT: half } });
  assert.deepEqual((await push(10, MEMBERS))(M.swarmRequests), [9, 1]);
});

it("a queued run is reported without asking the other agents", async () => {
  const push = agent(FIRST, { startAtMs: null, waiting: { queued: { runsAhead: 1, behind: [{ run: "other" }] } } });
  const { labelsIn } = await push(1, MEMBERS);
  assert.deepEqual(labelsIn(R.info), [{ run_id: "r", test: "shop", state: "queued", headline: "queued behind other" }]);
  assert.equal(push.gathers, 0);
});

it("a live threshold has two digits, so that it begins few series, and the final one is the summary's", async () => {
  const push = agent(FIRST, { thresholds: [FAILURES] });
  const shown = async (state) =>
    (await push(10, MEMBERS, state)).labelsIn(R.threshold).map(({ value, result }) => [value, result]);
  assert.deepEqual(await shown("running"), [["about 12.00%", "crossed so far"]]);
  assert.deepEqual(await shown("finished"), [["12.35%", "crossed"]]);
});

it("without a quorum, a survivor replaces the report of a crashed agent, but not that of a majority", async () => {
  const [first, third] = [agent(FIRST), agent(THIRD)];
  const [[beforeLoss]] = [(await first(1, MEMBERS))(R.info), await third(1, MEMBERS)];
  const cutOff = () => third(1, MEMBERS, "running", { unreachable: [FIRST, SECOND], noQuorum: true });
  await Promise.all([first(2, MEMBERS), cutOff()]);
  const [ofMajority, ofMinority] = [await first(3, MEMBERS), await cutOff()];
  assert.equal(ofMinority.labelsIn(R.info)[0].state, "no quorum");
  assert.ok(beforeLoss < ofMinority(R.info)[0] && ofMinority(R.info)[0] < ofMajority(R.info)[0]);
});

it("a final report is not replaced by one that lacks results", async () => {
  const push = agent(FIRST, { thresholds: [FAILURES] });
  await push(25, MEMBERS, "finished");
  const valuesOf = await push(10, MEMBERS, "finished");
  assert.deepEqual([valuesOf(R.requests), valuesOf.labelsIn(R.info)[0].verdict], [[24, 1], "FAILED"]);
  assert.ok(valuesOf(R.info)[0] > ENDED_REVISION);
});
