// Tests the capacity planner: a plan's peak demand, the number of agents needed, and the first limit reached.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { TLS_KIB } from "../../../node/budget/sizes.ts";
import { capacityFor, type Machines } from "../../../node/cli/capacity/capacity.ts";
import { type Demand, peakDemand } from "../../../node/cli/capacity/demand.ts";
import { estimateOf, workloadOf } from "../../../node/cli/capacity/workload.ts";
import { cli } from "../../../node/cli/cli.ts";
import { toolOf } from "../../../node/cli/tools.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import type { Plan } from "../../../node/plan/types.ts";
import "../../../node/tools/table.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-capacity-"));
after(() => rmSync(folder, { recursive: true }));

const get = { get: "/" };

function planOf(scenarios: object): Plan {
  const parsed = parsePlan(JSON.stringify({ name: "p", target: "http://10.0.0.1", scenarios }));
  assert.ok(parsed.ok, JSON.stringify(parsed));
  return parsed.plan;
}

describe("peak demand is computed", () => {
  const constant = (rate: number, more: object = {}) => ({
    executor: "constant-arrival-rate",
    rate,
    duration: "10s",
    flow: [get],
    ...more,
  });
  const cases: readonly [string, object, Partial<Demand>][] = [
    ["for a constant rate", { a: constant(50) }, { iterationsPerSecond: 50, requestsPerSecond: 50, connections: 5 }],
    [
      "for several requests per iteration",
      { a: constant(50, { flow: [get, { think: "1s" }, { get: "/2" }] }) },
      { iterationsPerSecond: 50, requestsPerSecond: 100 },
    ],
    [
      "for choices, loops and parallel requests",
      {
        a: constant(10, {
          flow: [
            {
              choose: [
                { weight: 1, flow: [{ loop: { count: { min: 2, max: 6 } }, flow: [get] }] },
                { weight: 3, flow: [] },
              ],
            },
            { group: "g", flow: [{ parallel: [get, get, get] }, { think: "1s" }] },
          ],
        }),
      },
      { requestsPerSecond: 40, iterationsInFlight: 12 },
    ],
    [
      "for user classes, of which the faster has more iterations",
      {
        a: {
          executor: "constant-vus",
          vus: 10,
          duration: "10s",
          flow: [{ per: "vu", choose: [{ flow: [get] }, { flow: [get, { think: "900ms" }] }] }],
        },
      },
      { requestsPerSecond: 55 },
    ],
    [
      "for pacing",
      { a: { executor: "constant-vus", vus: 10, duration: "10s", pacing: "2s", flow: [get] } },
      { requestsPerSecond: 5 },
    ],
    [
      "for a connection in each iteration",
      { a: constant(10, { http: { pool: "per-iteration" }, flow: [get, { think: "1900ms" }] }) },
      { connections: 20, closedPerSecond: 10 },
    ],
    [
      "for overlapping scenarios",
      { a: constant(50), b: constant(30, { startTime: "5s" }) },
      { requestsPerSecond: 80, atMs: 5000 },
    ],
    [
      "for consecutive scenarios",
      { a: constant(50), b: constant(30, { startTime: "10s" }) },
      { requestsPerSecond: 50, atMs: 0 },
    ],
    [
      "for a ramp that goes up and down",
      {
        a: {
          executor: "ramping-arrival-rate",
          startRate: 0,
          stages: [
            { duration: "10s", target: 400 },
            { duration: "10s", target: 0 },
          ],
          flow: [get],
        },
      },
      { requestsPerSecond: 400, atMs: 10_000 },
    ],
    [
      "for virtual users, which wait for responses and think",
      { a: { executor: "constant-vus", vus: 20, duration: "1m", flow: [get, { think: "900ms" }] } },
      { requestsPerSecond: 20, connections: 20 },
    ],
    [
      "for a ramp of virtual users",
      {
        a: {
          executor: "ramping-vus",
          startVUs: 0,
          stages: [{ duration: "10s", target: 40 }],
          flow: [get, { think: "900ms" }],
        },
      },
      { requestsPerSecond: 40 },
    ],
    [
      "for thinking iterations, which are in flight without a connection",
      { a: constant(50, { flow: [get, { think: "60s" }] }) },
      { iterationsInFlight: 3005, connections: 5 },
    ],
    [
      "separately for each resource",
      {
        a: constant(50),
        b: constant(40, { startTime: "10s", http: { close: "close" }, flow: [get, { think: "1s" }] }),
      },
      { requestsPerSecond: 50, atMs: 0, closedPerSecond: 40, iterationsInFlight: 44 },
    ],
    ["for connections that are closed", { a: constant(50, { http: { close: "close" } }) }, { closedPerSecond: 50 }],
    [
      "for connections that are reset, which leaves no port in TIME_WAIT",
      { a: constant(50, { http: { close: "rst" } }) },
      { closedPerSecond: 0 },
    ],
  ];
  for (const [name, scenarios, expected] of cases) {
    it(name, () => {
      const demand = peakDemand(planOf(scenarios), 100, "shared");
      for (const [key, value] of Object.entries(expected)) {
        const actual = demand[key as keyof Demand];
        assert.ok(Math.abs(actual - value) < 0.01, `${key} is ${actual}, not ${value}`);
      }
    });
  }
});

it("plan-capacity says what it assumes about a script, and takes the real figures", async () => {
  const file = join(folder, "script.js");
  writeFileSync(file, 'export const options = { vus: 10, duration: "1m" };\nexport default function () {}\n');
  const estimate = async (...flags: string[]) => {
    const io = new FakeIo();
    assert.equal(await cli(["plan-capacity", file, ...flags], io), 0, io.stderr.text);
    return io.stdout.text;
  };
  assert.match(await estimate(), /at peak: 100 requests.*note: an iteration is taken to send one request/s);
  const told = await estimate("--requests-per-iteration", "4", "--think-time", "1600ms");
  assert.match(told, /at peak: 20 requests.*benchmark of a simple recorded script/s);
  assert.match(told, /871 MiB; memory limit 2,688 MiB.*load threads +6\.7 +165,000/s);
  assert.match(await estimate("--requests-per-core", "100"), /load threads +33 +1,500/);
  assert.doesNotMatch(told, /is taken to/);
});

describe("each tool has its own cost", () => {
  const locust = (settings) => {
    const { plan } = parsePlan(JSON.stringify({ name: "p", locust: { file: "a.py", spawnRate: 1000, ...settings } }));
    return [plan, toolOf(plan).cost];
  };
  const machines = {
    nodeCores: 5,
    nodes: null,
    requestsPerCore: null,
    targetAddresses: 1,
    exchangeBytes: 1000,
    nodeGbps: 10,
    ports: 64_512,
    conntrack: 262_144,
  };
  const sized = (settings, given = {}) => capacityFor(workloadOf(...locust(settings), 100, given), machines);

  it("an Artillery file is slower with a processor than as a plan, and closes a connection for each user", async () => {
    writeFileSync(join(folder, "processor.cjs"), "exports.mark = (context, events, done) => done();");
    const estimate = async (more, flow) => {
      const file = join(folder, "artillery.json");
      const config = { target: "http://127.0.0.1:1", phases: [{ duration: 10, arrivalRate: 5000 }], ...more };
      writeFileSync(file, JSON.stringify({ config, scenarios: [{ flow: [...flow, { get: { url: "/" } }] }] }));
      const { out, err } = await runCli([
        "plan-capacity",
        file,
        "--node-cores",
        "2",
        "--target-addresses",
        "9",
        "--json",
      ]);
      const { agents, demand, limits } = JSON.parse(out || assert.fail(err));
      return [agents, demand.closedPerSecond, limits.find(({ name }) => name.startsWith("requests")).limit];
    };
    assert.deepEqual(await estimate({ processor: "./processor.cjs" }, [{ function: "mark" }]), [9, 5000, 800]);
    assert.deepEqual(await estimate({}, []), [4, 5000, 9000]);
  });

  it("Locust's own setting limits the processes of an agent", () => {
    const sizes = [undefined, -1, 2, 9].map((processes) => sized({ users: 2000, processes }));
    assert.deepEqual(
      sizes.map(({ agents, workers }) => `${agents} x ${workers}`),
      ["8 x 4", "8 x 4", "16 x 2", "8 x 4"],
    );
  });

  it("a waiting Locust user keeps its connection and its memory", () => {
    const { agents, perAgent } = sized({ users: 60_000 }, { thinkMs: 60_000 });
    assert.deepEqual([agents, Math.round(perAgent.connections), perAgent.memoryMiB], [3, 20_000, 2944]);
  });

  it("a note says that the users of a live shape are not counted", () => {
    const hasNote = (settings) =>
      estimateOf(...locust(settings), null).notes.some((note) => note.includes("none are counted"));
    assert.deepEqual([hasNote({ shape: "live" }), hasNote({ users: 5 })], [true, false]);
  });

  it("the manual gives the figures of the rows, and each speed is below its benchmark on a slow core", () => {
    const read = (name) => readFileSync(new URL(`../../../docs/${name}`, import.meta.url), "utf8");
    const numbersIn = (cells) => cells.split("|").map((cell) => Number.parseInt(cell.replaceAll(",", "")));
    const anchorOf = (section) => section.split("\n")[0].toLowerCase().replace(/[',]/g, "").replaceAll(" ", "-");
    const benchmarks = read("benchmarks.md").split("\n### ");
    const rows = [...read("sizing.md").matchAll(/^\| \[.*\(benchmarks\.md#(.*)\) \|(.*)/gm)];
    for (const [i, kind] of ["flow", "k6", "artillery", "locust"].entries()) {
      const [, anchor, cells] = rows[i];
      const { requestsPerCore, runMiB, workerMiB, vuKiB } = toolOf({ kind }).cost;
      assert.deepEqual(numbersIn(cells).slice(0, 4), [requestsPerCore, runMiB, workerMiB, vuKiB]);
      const section = benchmarks.find((each) => anchorOf(each) === anchor);
      const afterStartUp = numbersIn(/^\| loadswarm \|(.*)/m.exec(section)[1])[2];
      assert.ok(requestsPerCore < afterStartUp / 2, `${kind} is assumed to send ${requestsPerCore} of ${afterStartUp}`);
    }
  });
});

describe("capacity", () => {
  const { cost } = toolOf({ kind: "flow" });
  const sized = (demand, machines, steps = 1) =>
    capacityFor({ demand, cost, tlsKiB: 0, steps, scenarios: 1, maxWorkers: null }, machines);
  const machines: Machines = {
    nodeCores: 16,
    nodes: null,
    requestsPerCore: 10_000,
    targetAddresses: 1,
    exchangeBytes: 1000,
    nodeGbps: 10,
    ports: 64_512,
    conntrack: 262_144,
  };
  const demand: Demand = {
    iterationsPerSecond: 6e6,
    iterationsInFlight: 120_000,
    vus: 120_000,
    requestsPerSecond: 6e6,
    connections: 120_000,
    closedPerSecond: 0,
    atMs: 0,
  };

  it("six million requests per second on 200 nodes use a fifth of the load threads' capacity", () => {
    const { agents, workers, perAgent, fits, limits } = sized(demand, { ...machines, nodes: 200 });
    assert.deepEqual(
      [agents, workers, perAgent.requestsPerSecond, perAgent.connections, fits],
      [200, 15, 30_000, 600, true],
    );
    assert.deepEqual([limits[0]!.name, limits[0]!.used], ["requests per second of the load threads", 0.2]);
  });

  it("the estimate is the smallest number of agents that leaves headroom on every limit", () => {
    const { agents, limits } = sized(demand, machines);
    const worst = (nodes: number) => sized(demand, { ...machines, nodes }).limits[0]!.used;
    assert.ok(limits.every(({ used }) => used <= 0.7));
    assert.ok(worst(agents - 1) > 0.7);
  });

  /** Estimates one agent for a script whose rate keeps only one of its VUs busy. */
  function agentWith(preAllocatedVUs, target, more = {}) {
    const plan = planOf({ a: { executor: "constant-arrival-rate", rate: 10, duration: "10s", flow: [get] } });
    const scenarios = plan.scenarios.map((one) => ({ ...one, executor: { ...one.executor, preAllocatedVUs } }));
    const ofScript = { ...cost, pool: "per-vu", vuKiB: 100, ...more };
    const workload = workloadOf({ ...plan, scenarios, targets: [target] }, ofScript, 100);
    return capacityFor(workload, { ...machines, nodes: 1 }).perAgent;
  }

  it("a preallocated VU takes memory and a connection even while it is idle", () => {
    const [few, many] = [1, 1025].map((vus) => agentWith(vus, "http://127.0.0.1"));
    assert.deepEqual([many.connections, many.usedMemoryMiB - few.usedMemoryMiB], [1025, 100]);
  });

  it("TLS adds memory to each connection, unless the cost was measured with it", () => {
    for (const isMeasured of [false, true]) {
      const usedMiB = (scheme) => agentWith(1024, `${scheme}://127.0.0.1`, { isMeasured }).usedMemoryMiB;
      assert.equal(usedMiB("https") - usedMiB("http"), isMeasured ? 0 : TLS_KIB);
    }
  });

  it("the estimate is never below three agents", () => {
    assert.equal(sized({ ...demand, requestsPerSecond: 1, connections: 1 }, machines).agents, 3);
  });

  const breaking: readonly [string, Partial<Demand>, Partial<Machines>, RegExp][] = [
    ["the port limit with a connection per request", { closedPerSecond: 6e6 }, {}, /^local ports/],
    [
      "the conntrack limit with a connection per request to many addresses",
      { closedPerSecond: 6e6 },
      { targetAddresses: 100 },
      /^conntrack/,
    ],
    ["the bandwidth limit with a slow network", {}, { nodeGbps: 0.1 }, /^megabits/],
    ["the request rate limit with slow load threads", {}, { requestsPerCore: 100 }, /^requests per second/],
    ["the in-flight limit with long think times", { iterationsInFlight: 6e7 }, {}, /^iterations in flight/],
  ];
  for (const [name, more, less, first] of breaking) {
    it(`${name} is reached first, and the plan does not fit`, () => {
      const capacity = sized({ ...demand, ...more }, { ...machines, nodes: 200, ...less });
      assert.match(capacity.limits[0]!.name, first);
      assert.equal(capacity.fits, false);
    });
  }

  it("thinking iterations count towards memory", () => {
    const memoryMiB = (iterationsInFlight: number) =>
      sized({ ...demand, iterationsInFlight, vus: iterationsInFlight }, { ...machines, nodes: 200 }).perAgent
        .minMemoryMiB;
    assert.ok(memoryMiB(2e7) - memoryMiB(0) >= 1000);
  });

  it("the steps of a large plan count towards memory and series", () => {
    const [small, large] = [1, 5000].map((steps) => sized(demand, { ...machines, nodes: 200 }, steps));
    assert.deepEqual(
      [small.perAgent.minMemoryMiB, small.perAgent.memoryMiB, large.perAgent.memoryMiB],
      [1152, 2688, 3584],
    );
    assert.deepEqual([small.metrics.seriesPerAgent, large.metrics.seriesPerAgent], [121, 1000]);
  });

  it("a swarm of a thousand agents pushes fewer series per agent", () => {
    const [full, lean] = [200, 1000].map((nodes) => sized(demand, { ...machines, nodes }, 50).metrics);
    assert.equal(full.samplesPerMinute, 200 * 12 * full.seriesPerAgent);
    assert.ok(lean.seriesPerAgent < full.seriesPerAgent / 2);
  });
});

describe("loadswarm plan-capacity", () => {
  async function run(rate: number, ...args: string[]): Promise<{ code: number; out: string; err: string }> {
    const file = join(folder, "plan.yaml");
    const hits = { executor: "constant-arrival-rate", rate, duration: "10s", flow: [get] };
    writeFileSync(file, JSON.stringify({ name: "p", target: "http://10.0.0.1", scenarios: { hits } }));
    const io = new FakeIo();
    const code = await cli(["plan-capacity", file, ...args], io);
    return { code, out: io.stdout.text, err: io.stderr.text };
  }

  it("prints the resources needed and the first limit reached", async () => {
    const { code, out } = await run(6_000_000, "--node-cores", "16", "--nodes", "200", "--latency", "20ms");
    assert.equal(code, 0);
    assert.match(out, /200 agents of 15 load threads, on nodes of 16 cores/);
    assert.match(out, /each {2}30,000 requests\/s, 600 connections, 240 Mbit\/s/);
    assert.match(out, /first limit reached: requests per second of the load threads, at 4\.5 times this rate/);
  });

  it("counts large responses for the CPU and for the network", async () => {
    const sized = async (...flags) => (await run(6_000_000, "--nodes", "200", "--latency", "20ms", ...flags)).out;
    assert.match(await sized(), /note: a request with its response is assumed to have 1 kB/);
    const large = await sized("--exchange-bytes", "15000");
    assert.match(large, /3,600 Mbit\/s.*load threads, at 2 times this rate.*3,980 requests\/s.*10 µs/s);
    assert.match(await sized("--exchange-bytes", "200"), /48 Mbit\/s.*at 4\.5 times this rate/s);
    const given = await sized("--exchange-bytes", "50000", "--requests-per-core", "9000");
    assert.match(given, /load threads +30,000 +135,000.*does not fit: megabits per second of a node\n/s);
    assert.doesNotMatch(given, /10 µs/);
  });

  it("exits with 111 and names the limits when it does not fit", async () => {
    const { code, out } = await run(6_000_000, "--nodes", "10");
    assert.equal(code, 111);
    assert.match(out, /does not fit: requests per second of the load threads/);
  });

  it("--json prints the estimate as one object", async () => {
    const { out } = await run(1000, "--json");
    const { demand, agents, limits } = JSON.parse(out);
    assert.deepEqual([demand.requestsPerSecond, agents, limits.length], [1000, 3, 7]);
  });

  it("never calls a speed measured, whether it is assumed or given", async () => {
    const [assumed, given] = [await run(1000), await run(1000, "--requests-per-core", "500")];
    assert.match(assumed.out, /assumed: --requests-per-core.*note: a core is assumed to send 9,000 requests/s);
    assert.match(given.out, /set: --requests-per-core/);
    assert.doesNotMatch(given.out, /assumed to send/);
    assert.doesNotMatch(assumed.out + given.out, /(?<!--)measured/);
  });

  it("says what the swarm pushes, which quota that exceeds, and which option lowers it", async () => {
    const flags = ["--nodes", "200", "--remote-write-histograms", "classic"];
    const { out } = await run(1000, ...flags);
    assert.match(out, /200 agents push about 63,000 series and 750,000 samples a minute, which exceeds .* of Mimir;/);
    assert.match(out, /--remote-write-interval 15s lowers the samples to 250,000\n/);
    const slower = await run(1000, ...flags, "--remote-write-interval", "15s");
    assert.match(slower.out, /250,000 samples a minute; --remote-write-interval 30s lowers/);
    assert.match((await run(1000, "--metrics-detail", "some")).err, /--metrics-detail/);
  });

  it("rejects nodes with zero cores", async () => {
    const { code, err } = await run(1, "--node-cores", "0");
    assert.equal(code, 104);
    assert.match(err, /--node-cores/);
  });
});

it("SNAT ports limit the estimate, and are mentioned for a public target only", async () => {
  const estimate = async (target: string, ...flags: string[]) => {
    const file = join(folder, "snat.json");
    const load = { executor: "constant-arrival-rate", rate: 6000, duration: "10s", flow: [get] };
    writeFileSync(file, JSON.stringify({ name: "p", target, scenarios: { load } }));
    const io = new FakeIo();
    const code = await cli(["plan-capacity", file, "--nodes", "3", "--latency", "1s", ...flags], io);
    return { code, text: io.stdout.text };
  };
  assert.match((await estimate("https://shop.example.com")).text, /each node needs 2,000 SNAT ports/);
  for (const target of ["http://10.0.0.1:8080", "http://shop", "http://shop.a.svc.cluster.local"])
    assert.doesNotMatch((await estimate(target)).text, /SNAT/);
  const { code, text } = await estimate("https://shop.example.com", "--snat-ports", "1024");
  assert.equal(code, 111);
  assert.match(text, /does not fit: SNAT ports per target address/);
});
