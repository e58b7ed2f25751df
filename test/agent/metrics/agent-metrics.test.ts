// Tests which metrics an agent exports, and for how long.
// Process: its own, because its hooks would apply to the tests of other files.

import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import { AgentMetrics } from "../../../node/agent/metrics/agent-metrics.ts";
import { nothingDropped } from "../../../node/core/dropped.ts";
import type { MemberShare } from "../../../node/core/events.ts";
import type { RunRecord } from "../../../node/core/records.ts";
import type { Summary } from "../../../node/core/summary-type.ts";
import { firstInHashOrder } from "../../../node/core/view/rings.ts";
import { type Measured, RunReport } from "../../../node/engine/recording/report.ts";
import type { Reading } from "../../../node/metrics/catalogue/reading.ts";
import { LEAN_ABOVE_MEMBERS } from "../../../node/metrics/catalogue/run-readings.ts";
import { EMPTY_SKETCH, sketchCount, type SketchData } from "../../../node/metrics/sketch.ts";
import { planOf, rate, scenario, step } from "../../engine/support.ts";
import { requestSeries, seriesWith } from "../../metrics/series.ts";
import { fullSummary } from "../../summary/summaries.ts";

const START = 1_795_000_000_000;
const UPTIME_MS = 10_000;
const plan = planOf("http://127.0.0.1", scenario(rate(120, 120, 20_000), [step("/one"), step("/two")]));

let nowMs = START;
let members = 3;
let running: Measured[] = [];
let metrics: AgentMetrics;
/** This list records the runs whose summary was requested. */
let asked: string[] = [];

/** Each test sets the run records and the per-step results that the fake metric sources return. */
let records = new Map<string, RunRecord>();
let steps: Summary["steps"] = {};

const memberShare = (id: string): MemberShare =>
  ({ member: { id, state: "alive" }, share: 0.25, state: "alive" }) as unknown as MemberShare;
const record = (author: string, publishedAtMs: number, sequence: number): RunRecord =>
  ({
    spec: { id: "r-1", plan, author, publishedAtMs },
    control: { sequence, startAtMs: START },
  }) as unknown as RunRecord;
const stepOf = (requests: number, failed: number): Summary["steps"][string] =>
  ({
    requests,
    failed,
    duration: { count: requests, med: 5, "p(95)": 20, "p(99)": 50 },
  }) as unknown as Summary["steps"][string];

function measured(run: string): Measured {
  const { spec, control } = record("m1", START, 7);
  records.set(run, { spec: { ...spec, id: run }, control });
  const report = new RunReport(run, "me", plan, START);
  report.addArena();
  const tags = { scenario: plan.scenarios[0].name };
  const [one, two] = plan.scenarios[0].flow.map(({ name }) => name);
  const series = [
    requestSeries({ ...tags, name: one }, 7, EMPTY_SKETCH),
    requestSeries({ ...tags, name: two, status: "0" }, 1, EMPTY_SKETCH),
  ];
  return { ...report.measure({ run, plan, startAtMs: START, endAtMs: START + 20_000, segments: [] }), series };
}

beforeEach(() => {
  nowMs = START;
  members = 3;
  running = [];
  asked = [];
  records = new Map();
  steps = {};
  metrics = new AgentMetrics({
    version: "1.2.3",
    detail: "auto",
    machine: {
      self: "m0",
      view: () => ({ number: 4 }),
      hasQuorum: () => true,
      memberShares: () => Array.from({ length: members }, (_, i) => memberShare(`m${i}`)),
      runs: { get: (run) => records.get(run), isOurs: () => true, lineage: "first" },
      dropped: { ...nothingDropped(), roll_calls: 7 },
      untrustedFrames: 9,
    },
    engine: {
      measure: () => running,
      openCounts: () => ({ open: 11, made: 12, requests: 17 }),
      sandboxUsage: () => ({ cpuSeconds: 0, residentBytes: 0 }),
    },
    now: () => nowMs,
    uptimeMs: () => UPTIME_MS,
    clockOffsetMs: () => 0,
    otherSwarmRuns: () => 2,
    network: {
      counters: () => ({
        framesDropped: 1,
        framesRefused: 2,
        membersRefused: 3,
        peersRefused: 4,
        connectionsRefused: 8,
        traffic: [{ carrier: "frames", direction: "out", messages: 13, bytes: 1400 }],
        links: 5,
        gossip: { duplicates: 14, listeners: 15, mesh: 16 },
      }),
    },
    unmetPerSecond: () => 6,
    runsRefused: () => 10,
    pushMs: 5000,
    waitingOf: () => ({}),
    summary: async (run) => {
      asked.push(run);
      const thresholds = [{ metric: "http_req_failed", expression: "rate<0.1", ok: asked.length > 1, value: 0.2 }];
      return fullSummary({ state: "running", thresholds, steps });
    },
  });
});

afterEach(() => metrics.stop());

const named = (name: string): Reading[] => metrics.read().filter(({ meter }) => meter.name === name);
const values = (name: string) => named(name).map(({ labels, value }) => [...labels, value]);

it("the state of the swarm is exported", () => {
  metrics.event({ type: "resplit", atMs: START, members: 3, share: 0.25 });
  metrics.event({ type: "lost", atMs: START, member: "m9", name: "nine" });
  metrics.event({ type: "run", atMs: START, run: "r-1", state: "running" });
  assert.deepEqual(values("loadswarm_swarm_members"), [["alive", 3]]);
  assert.deepEqual(values("loadswarm_swarm_share_ratio"), [[0.25]]);
  assert.match(values("loadswarm_swarm_view_id").join(), /^[\da-f]{1,8},4$/);
  assert.deepEqual(values("loadswarm_other_swarm_runs"), [[2]]);
  assert.deepEqual(values("loadswarm_swarm_resplits_total"), [[1]]);
  assert.deepEqual(values("loadswarm_swarm_events_total"), [
    ["resplit", 1],
    ["lost", 1],
    ["run_running", 1],
  ]);
  assert.deepEqual(values("loadswarm_unmet_rate"), [[6]]);
  assert.deepEqual(values("loadswarm_gossip_messages_total"), [["frames", "out", 13]]);
  assert.deepEqual(values("loadswarm_gossip_bytes_total"), [["frames", "out", 1400]]);
  assert.deepEqual(
    [values("loadswarm_connections_open"), values("loadswarm_connections_opened_total")],
    [[[11]], [[12]]],
  );
  assert.deepEqual(values("loadswarm_requests_in_flight"), [[17]]);
  assert.deepEqual(values("loadswarm_agent_info"), [["1.2.3", 1]]);
  assert.deepEqual(values("loadswarm_gossip_duplicates_total"), [[14]]);
  assert.deepEqual(values("loadswarm_gossip_peers"), [
    ["topic", 15],
    ["mesh", 16],
  ]);
});

it("delivery time is recorded only for runs that other agents published after this agent started", () => {
  const heard = (run: string, ms: number) => metrics.event({ type: "run", run, state: "scheduled", atMs: START + ms });
  records.set("theirs", record("m1", START + 100, 1));
  records.set("mine", record("m0", START + 100, 1));
  records.set("before me", record("m1", START + 349 - UPTIME_MS, 1));
  for (const run of ["theirs", "mine", "before me", "unknown"]) heard(run, 350);
  metrics.event({ type: "run", run: "theirs", state: "running", atMs: START + 2000 });
  const [{ value }] = named("loadswarm_gossip_delivery_seconds") as [Reading];
  const sketch = value as SketchData;
  assert.deepEqual([sketchCount(sketch), sketch.sum], [1, 250]);
});

it("the version of a run's control record is exported while the run is active", () => {
  running = [measured("r-1")];
  assert.deepEqual(values("loadswarm_plan_version"), [["r-1", 7]]);
  assert.deepEqual(values("loadswarm_run_publish_time_seconds"), [["r-1", START / 1000]]);
  running = [];
  assert.deepEqual(values("loadswarm_plan_version"), []);
});

it("a run exports its requests by name, and this agent's target rate while it is running", () => {
  running = [measured("r-1")];
  const { name: scenario } = plan.scenarios[0]!;
  const [one, two] = plan.scenarios[0]!.flow.map((each) => (each.kind === "request" ? each.name : ""));
  assert.deepEqual(values("loadswarm_requests_total"), [
    ["r-1", scenario, one, "2xx", "ok", "200", 7],
    ["r-1", scenario, two, "none", "fail", "", 1],
  ]);
  for (const [elapsedMs, target] of [
    [-1, 0],
    [0, 30],
    [19_999, 30],
    [20_000, 0],
  ] as const) {
    nowMs = START + elapsedMs;
    assert.deepEqual(values("loadswarm_target_rate"), [["r-1", scenario, target]]);
  }
});

it("a run's final counts are exported for a minute after its end, but its live gauges are not", () => {
  running = [measured("r-1")];
  metrics.finished(running[0]!);
  running = [];
  nowMs += 60_000;
  assert.equal(values("loadswarm_requests_total").length, 2);
  assert.deepEqual(values("loadswarm_target_rate"), []);
  nowMs += 1;
  assert.deepEqual(values("loadswarm_requests_total"), []);
});

it("an old run is pruned when the next one ends, even if the metrics are never read", () => {
  metrics.finished(measured("r-1"));
  nowMs += 60_001;
  metrics.finished(measured("r-2"));
  // The clock is set back, so that the read below cannot be what prunes the run.
  nowMs = START;
  assert.deepEqual([...new Set(named("loadswarm_requests_total").map(({ labels }) => labels[0]))], ["r-2"]);
});

it("a large swarm omits request names, but an active run keeps its initial detail level", () => {
  running = [measured("r-1")];
  assert.equal(
    values("loadswarm_requests_total")[0]![2],
    plan.scenarios[0]!.flow[0]!.kind === "request" ? plan.scenarios[0]!.flow[0]!.name : "",
  );
  members = LEAN_ABOVE_MEMBERS + 1;
  running = [...running, measured("r-2")];
  const names = (run: string) =>
    named("loadswarm_requests_total")
      .filter(({ labels }) => labels[0] === run)
      .map(({ labels }) => labels[2]);
  assert.ok(names("r-1").every((name) => name !== ""));
  assert.deepEqual(names("r-2"), ["", ""]);
});

it("the first agent in hash order queries thresholds at most once per push and exports the latest result", async () => {
  members = 1;
  running = [measured("r-1")];
  metrics.event({ type: "run", atMs: START, run: "r-1", state: "scheduled" });
  const calls = () => values("loadswarm_threshold_ok");
  nowMs = START - 1;
  assert.deepEqual(calls(), []);
  assert.deepEqual(asked, []);
  nowMs = START;
  assert.deepEqual(calls(), []);
  await Promise.resolve();
  assert.deepEqual([calls(), asked.length], [[["r-1", "http_req_failed: rate<0.1", 0]], 1]);
  nowMs += 5000;
  calls();
  await Promise.resolve();
  assert.deepEqual([calls(), asked.length], [[["r-1", "http_req_failed: rate<0.1", 1]], 2]);
});

it("an agent that leaves right after a run gathers its verdict again, however recent the last query is", async () => {
  members = 1;
  metrics.exporterReadings.push(() => []);
  running = [measured("r-1")];
  metrics.event({ type: "run", atMs: START, run: "r-1", state: "running" });
  metrics.read();
  await metrics.gatherFinal();
  assert.equal(asked.length, 1, "a run that goes on does not delay the leave");
  metrics.finished(running.pop()!);
  await metrics.gatherFinal();
  assert.deepEqual(values("loadswarm_threshold_ok"), [["r-1", "http_req_failed: rate<0.1", 1]]);
});

it("a run that never reached this agent's threads is reported, and a command's verdict replaces that of the agents", async () => {
  members = 1;
  records.set("r-1", record("m1", START, 1));
  for (const state of ["scheduled", "aborted"]) metrics.event({ type: "run", atMs: START, run: "r-1", state });
  const verdicts = () => named("loadswarm_report_info").map(({ labels }) => labels.slice(5, 7));
  metrics.read();
  await Promise.resolve();
  assert.deepEqual(verdicts(), [["running", ""]]);
  const outcome = { result: "failed", exitCode: 99, reasons: [], headline: "slower", findings: [], byCommand: true };
  metrics.judged(fullSummary({ run: "r-1", outcome, baseline: { result: "failed" } }));
  assert.deepEqual([verdicts(), values("loadswarm_baseline_ok")], [[["finished", "FAILED"]], [["r-1", 0]]]);
});

describe("in a large swarm", () => {
  /** Triggers a gather by reading the metrics, and waits for its result. */
  async function gathered(): Promise<void> {
    nowMs += 5000;
    metrics.read();
    await Promise.resolve();
  }

  /** Sets up a run for which this agent is, or is not, the first in hash order. */
  function first(isFirst = true): void {
    members = LEAN_ABOVE_MEMBERS + 1;
    const ids = Array.from({ length: members }, (_, i) => `m${i}`);
    for (let i = 0; ; i++) {
      if (firstInHashOrder(`run-${i}`, ids, 1).includes("m0") !== isFirst) continue;
      running = [measured(`run-${i}`)];
      return;
    }
  }

  it("one agent exports swarm-wide counts and quantiles by request name", async () => {
    first();
    const [{ assignment }] = running as [Measured];
    steps = { "/one": stepOf(1000, 10), "/idle": stepOf(0, 0) };
    await gathered();
    assert.deepEqual(values("loadswarm_swarm_requests_total"), [
      [assignment.run, "/one", "ok", 990],
      [assignment.run, "/one", "fail", 10],
      [assignment.run, "/idle", "ok", 0],
      [assignment.run, "/idle", "fail", 0],
    ]);
    assert.deepEqual(values("loadswarm_swarm_request_duration_seconds"), [
      [assignment.run, "/one", "0.5", 0.005],
      [assignment.run, "/one", "0.95", 0.02],
      [assignment.run, "/one", "0.99", 0.05],
    ]);
  });

  it("counters do not decrease when a gather misses an agent", async () => {
    first();
    const total = () => values("loadswarm_swarm_requests_total").map((row) => row.at(-1));
    steps = { "/one": stepOf(1000, 10) };
    await gathered();
    assert.deepEqual(total(), [990, 10]);
    steps = { "/one": stepOf(600, 9) };
    await gathered();
    assert.deepEqual(total(), [990, 10]);
    steps = { "/one": stepOf(1200, 12) };
    await gathered();
    assert.deepEqual(total(), [1188, 12]);
  });

  it("other agents export no swarm-wide request metrics, and neither does any agent of a small swarm", async () => {
    steps = { "/one": stepOf(1, 0) };
    first(false);
    await gathered();
    assert.deepEqual([asked, values("loadswarm_swarm_requests_total")], [[], []]);
    members = 1;
    running = [measured("small")];
    await gathered();
    assert.deepEqual(values("loadswarm_swarm_requests_total"), []);
  });
});

it("an agent that is not first in hash order does not query the swarm", () => {
  running = [measured("r-1")];
  members = 100;
  metrics.read();
  assert.deepEqual(asked, []);
});

it("an agent exports at most 250 series for a run of 20 requests, a quarter of which also fail", () => {
  const flow = (of: number, count: number) =>
    Array.from({ length: count }, (_, i) =>
      step(`/${of}/${i}`, { checks: [{ name: "up", kind: "status", anyOf: [200] }] }),
    );
  const scenarios = [7, 7, 6].map((count, of) => ({
    ...scenario(rate(10, 10, 20_000), flow(of, count)),
    name: `s${of}`,
  }));
  const large = planOf("http://127.0.0.1", ...scenarios);
  const report = new RunReport("large", "me", large, START);
  const { arena } = report.addArena();
  for (let i = 0; i < 3; i++) {
    arena.started(i, 0, 0.1);
    arena.completed(i, 5);
  }
  const recorded = Array.from({ length: 20 }, (_, i) => {
    const tags = { scenario: `s${i % 3}`, name: `step ${i}` };
    const failures = [
      requestSeries({ ...tags, status: "0" }, 1),
      seriesWith("failures", { ...tags, kind: "timeout" }, { type: "failures", count: 1, sample: "" }),
    ];
    const check = seriesWith("checks", { ...tags, check: `up ${i}` }, { type: "rate", hits: 1, total: i % 4 ? 1 : 2 });
    return [requestSeries(tags, 1), check, ...(i % 4 ? [] : failures)];
  });
  const busy = report.measure({ run: "large", plan: large, startAtMs: START, endAtMs: START + 20_000, segments: [] });
  const threads = Array.from({ length: 4 }, () => ({
    verdict: "ok",
    utilization: 0.1,
  })) as unknown as Measured["threads"];
  running = [{ ...busy, series: recorded.flat(), threads }];
  records.set("large", record("m1", START, 2));
  for (const type of ["joined", "left", "lost"] as const)
    metrics.event({ type, atMs: START, member: "m9", name: "nine" });
  for (const state of ["scheduled", "running", "finished"] as const)
    metrics.event({ type: "run", atMs: START, run: "large", state });
  // The push adds 12 series of its own: samples by three results, responses by two codes, and seven others.
  const series = metrics.read().length + 12;
  assert.ok(series > 130 && series <= 250, `${series} series`);
});
