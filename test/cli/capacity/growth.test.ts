// Tests how many agents a measured test gets: while it runs, in its summary, and with --measured.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { it } from "node:test";
import { agentsWanted, startsNearPeak } from "../../../node/cli/capacity/growth.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { costTexts, overheadCoresOf } from "../../../node/summary/judging/cost.ts";
import "../../../node/tools/table.ts";
import { runMaker } from "../../summary/noisy-runs.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const textOf = (s) =>
  JSON.stringify({ name: "p", target: "http://127.0.0.1:1", scenarios: { s: { ...s, flow: [{ get: "/" }] } } });
const planOf = (scenario) => parsePlan(textOf(scenario)).plan;
const constant = (rate) => ({ executor: "constant-arrival-rate", rate, duration: "10m" });
const stages = [
  { duration: "60s", target: 100 },
  { duration: "10s", target: 700 },
  { duration: "10s", target: 0 },
];
const SPIKE = planOf({ executor: "ramping-arrival-rate", startRate: 100, stages });
const FLAT = planOf(constant(100));

/** Three agents of one core have run for 30 s. An iteration costs 10 ms, so each has room for 70 a second. */
function live({ started = 100, target = 100, vus = 10, memoryMb = 200, cpuMs = 10, last = {} } = {}) {
  const series = Array.from({ length: 30 }, (_, t) => ({ t, started, target, vus, agents: 3, ...(t > 20 && last) }));
  const cores = { load: (started * cpuMs) / 3000, base: 0, available: 1 };
  return {
    durationSeconds: 30,
    series,
    current: series.at(-1),
    scenarios: {},
    iterations: { dropped: {} },
    errors: [],
    agents: {},
    generator: { cpuMsPerIteration: cpuMs, memoryMb, cores },
  };
}
const wanted = (plan, summary, leadMs = 60_000, millicores = 1000) =>
  agentsWanted(plan, summary, { millicores, memoryMiB: 1024 }, leadMs).agents;

it("sizes for the highest load within the lead time, by the CPU that is reserved", () => {
  assert.deepEqual([wanted(SPIKE, live(), 20_000), wanted(SPIKE, live()), wanted(FLAT, live(), 0, 250)], [2, 10, 6]);
  assert.equal(wanted(planOf({ executor: "ramping-vus", startVUs: 100, stages }), live({ target: 0, vus: 100 })), 10);
  assert.equal(wanted(SPIKE, { ...live(), generator: {} }), 0);
  assert.equal(wanted(SPIKE, live({ last: { joined: 1 } })), 0);
});

it("adds no more agents than a script's VUs can keep busy, and says so", () => {
  const limited = (maxVUs) => ({
    ...live({ target: 700, cpuMs: 30 }),
    scenarios: { s: { maxVUs, iteration_duration: {} } },
  });
  assert.deepEqual(
    [2, 5, 1000].map((maxVUs) => wanted(FLAT, limited(maxVUs))),
    [2, 5, 31],
  );
  assert.match(costTexts(limited(5))[1], /3\d agents of this size, and a higher maxVUs$/);
  assert.match(costTexts(limited(1000))[1], /3\d agents of this size$/);
});

it("adds no agent in the last seconds of a run, or without a complete second", () => {
  const changes = [{ plannedSeconds: 60 }, { plannedSeconds: 50 }, { series: [] }];
  assert.deepEqual(
    changes.map((change) => wanted(FLAT, { ...live(), ...change })),
    [2, 0, 0],
  );
});

it("does not multiply what idle agents cost by a coming spike", () => {
  const plan = planOf({
    executor: "ramping-arrival-rate",
    startRate: 2,
    stages: [
      { duration: "60s", target: 2 },
      { duration: "1s", target: 5000 },
    ],
  });
  assert.equal(wanted(plan, live({ started: 2, target: 2, cpuMs: 60 }), 60_000, 250), 3);
});

it("grows for load that busy agents drop, but not for load that a slow target holds back", () => {
  assert.equal(wanted(FLAT, live({ started: 28, cpuMs: 100 })), 15);
  assert.equal(wanted(SPIKE, live({ started: 80, last: { generator: "bottleneck" } })), 10);
  assert.equal(wanted(SPIKE, live({ started: 2, cpuMs: 100, vus: 3000 })), 1);
});

it("grows once for VUs that fill the memory, although the agents keep that memory", () => {
  const full = { vus: 3000, memoryMb: 650 };
  assert.deepEqual([wanted(FLAT, live(full)), wanted(FLAT, live({ ...full, last: { agents: 5 } }))], [5, 5]);
});

it("wants no more agents than VUs, and knows a test that starts at its peak", () => {
  assert.equal(
    wanted(planOf({ executor: "constant-vus", vus: 3, duration: "10m" }), live({ started: 290, target: 0, vus: 3 })),
    3,
  );
  assert.deepEqual([startsNearPeak(FLAT, 40_000), startsNearPeak(SPIKE, 40_000)], [true, false]);
});

it("says how much room was left, or how many agents the test needs", () => {
  assert.deepEqual(costTexts(live({ started: 70, target: 70 })), [
    "10ms of CPU per iteration, 200 MB per agent",
    "there was CPU for about 3.3 times this load",
  ]);
  assert.equal(costTexts({ ...live({ started: 70, target: 70 }), agents: { shortOfCpu: ["a"] } }).length, 1);
  assert.equal(costTexts(live({ started: 280, target: 690 }))[1], "the test needs about 10 agents of this size");
});

it("takes at most half of a cost for overhead, and no more than two threads have", () => {
  const overheads = [
    [0.04, 0.5],
    [0.4, 5],
    [0.8, 0.05],
  ].map(([load, cpuMs]) => overheadCoresOf({ load, available: 2 }, cpuMs));
  assert.deepEqual(
    overheads.map((cores) => cores.toFixed(3)),
    ["0.020", "0.068", "0.240"],
  );
});

it("plans with the cost of --measured, and refuses a run that has none", async () => {
  const folder = temporaryFolder();
  const run = { ...runMaker(0)(), durationSeconds: 30 };
  writeFileSync(`${folder}/plan.json`, textOf(constant(1000)));
  const planned = (generator, ...command) => {
    writeFileSync(`${folder}/run.json`, JSON.stringify({ ...run, generator: { verdict: "ok", ...generator } }));
    return runCli([...command, `${folder}/plan.json`, "--measured", `${folder}/run.json`], new FakeIo());
  };
  const { generator } = live();
  assert.match(
    (await planned(generator, "plan-capacity", "--node-cores", "2")).out,
    /14 agents of 1 .*measured in run/s,
  );
  assert.match((await planned(generator, "up", "k8s://a", "--dry-run", "--cpu", "1", "--for")).out, /replicas: 14\n/);
  run.requests = { ...run.requests, bytesSent: 1000 * run.requests.total, bytesReceived: 40_000 * run.requests.total };
  const ofLists = JSON.parse((await planned(generator, "plan-capacity", "--node-cores", "2", "--json")).out);
  const { requestsPerSecond, megabitsPerSecond } = ofLists.perAgent;
  assert.deepEqual([ofLists.agents, Math.round((megabitsPerSecond * 1e6) / 8 / requestsPerSecond)], [14, 41_000]);
  assert.match((await planned({}, "plan-capacity")).err, /has not measured its cost/);
});

it("plan-capacity gives each browser VU a core and its memory, and counts no other VU for that", async () => {
  const file = `${temporaryFolder()}/script.js`;
  const capacityOf = async (options) => {
    const scenario = (vus) => ({ executor: "constant-vus", vus, duration: "1m" });
    const scenarios = { api: scenario(50), ui: { ...scenario(14), options } };
    writeFileSync(file, `export const options = ${JSON.stringify({ scenarios })}; export default () => {};`);
    return JSON.parse((await runCli(["plan-capacity", file, "--node-cores", "3", "--json"])).out);
  };
  const [plain, { agents, perAgent, limits }] = [
    await capacityOf(),
    await capacityOf({ browser: { type: "chromium" } }),
  ];
  assert.deepEqual([plain.agents, plain.perAgent.memoryMiB], [3, 1024]);
  assert.deepEqual([agents, perAgent.memoryMiB, limits[0].name], [10, 2048, "browser VUs of an agent"]);
});
