// Runs each of the six executors from the command line against a server that counts its requests.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import type { Summary } from "../../node/core/summary-type.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { itNightly } from "../support/nightly.ts";

const folder = temporaryFolder();
const RESPONSE_DELAY_MS = 20;

/** The server counts the requests of each path, and the most that were open at the same time. */
const seen = new Map<string, { count: number; open: number; max: number }>();
const server = createServer((request, response) => {
  const path = request.url!.split("/")[1]!;
  const entry = seen.get(path) ?? { count: 0, open: 0, max: 0 };
  seen.set(path, entry);
  entry.count++;
  entry.max = Math.max(entry.max, ++entry.open);
  const timer = setTimeout(() => response.end("ok"), path === "hanging" ? 60_000 : RESPONSE_DELAY_MS);
  response.once("close", () => {
    entry.open--;
    clearTimeout(timer);
  });
});

interface Outcome {
  readonly code: number | null;
  readonly summary: Summary;
  readonly hits: number;
  readonly max: number;
}

async function runScenario(path: string, options: string): Promise<Outcome> {
  const { port } = server.address() as AddressInfo;
  const file = join(folder, `${path}.yaml`);
  writeFileSync(
    file,
    `name: ${path}
target: http://127.0.0.1:${port}
scenarios:
  one: { ${options}, flow: [{ get: "/${path}/{{ iterationInTest }}" }] }
`,
  );
  const { code, stdout, stderr } = await loadswarm("run", file, "--json", "-", "--workers", "2");
  assert.match(stdout, /^\{/, stderr);
  const { count = 0, max = 0 } = seen.get(path) ?? {};
  return { code, summary: JSON.parse(stdout) as Summary, hits: count, max };
}

/** Asserts that the summary reports what the target counted, and that the ledger adds up. */
function assertHonest({ summary, hits }: Outcome): void {
  const { scheduled, started, dropped, lost } = summary.iterations;
  const droppedTotal = Object.values(dropped).reduce((sum, count) => sum + count, 0);
  assert.equal(summary.state, "finished");
  assert.equal(scheduled, started + droppedTotal + lost);
  const { total, unanswered } = summary.requests;
  assert.deepEqual([started, total + unanswered], [hits, hits]);
}

describe("executors", { concurrency: 2 }, () => {
  before(() => new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening)));
  after(() => {
    server.closeAllConnections();
    server.close();
  });

  it("constant-arrival-rate starts rate times duration", async () => {
    const outcome = await runScenario(
      "constant-rate",
      "executor: constant-arrival-rate, rate: 100, lateLimit: 10s, duration: 2s",
    );
    assertHonest(outcome);
    assert.deepEqual([outcome.code, outcome.summary.iterations.scheduled, outcome.hits], [0, 200, 200]);
  });

  it("ramping-arrival-rate starts the area under its stages", async () => {
    const stages = "[{ duration: 1s, target: 100 }, { duration: 1s, target: 100 }, { duration: 1s, target: 0 }]";
    const outcome = await runScenario(
      "ramping-rate",
      `executor: ramping-arrival-rate, lateLimit: 10s, stages: ${stages}`,
    );
    assertHonest(outcome);
    assert.deepEqual([outcome.code, outcome.summary.iterations.scheduled, outcome.hits], [0, 200, 200]);
  });

  it("maxVUs bounds what is in flight over all threads", async () => {
    const outcome = await runScenario(
      "hanging",
      "executor: constant-arrival-rate, rate: 50, duration: 1s, maxVUs: 6, gracefulStop: 200ms",
    );
    assertHonest(outcome);
    assert.deepEqual([outcome.hits, outcome.max], [6, 6]);
    assert.equal(outcome.summary.iterations.scheduled, 50);
    assert.equal(outcome.summary.iterations.completed, 0);
  });

  it("constant-vus keeps the given number of VUs busy", async () => {
    const outcome = await runScenario("constant-vus", "executor: constant-vus, vus: 5, duration: 2s");
    assertHonest(outcome);
    assert.equal(outcome.max, 5);
    assert.ok(outcome.hits >= 5 && outcome.hits <= (5 * 2_000) / RESPONSE_DELAY_MS, `${outcome.hits} requests`);
  });

  it("ramping-vus follows its stages", async () => {
    const stages = "[{ duration: 1s, target: 6 }, { duration: 3s, target: 6 }, { duration: 500ms, target: 0 }]";
    const outcome = await runScenario("ramping-vus", `executor: ramping-vus, startVUs: 1, stages: ${stages}`);
    assertHonest(outcome);
    assert.equal(outcome.max, 6);
  });

  for (const [executor, due] of [
    ["shared-iterations", 101],
    ["per-vu-iterations", 101 * 7],
  ] as const) {
    it(`${executor} starts each iteration once, and the run ends with the last of them`, async () => {
      const outcome = await runScenario(executor, `executor: ${executor}, vus: 7, iterations: 101`);
      assertHonest(outcome);
      assert.equal(outcome.code, 0);
      assert.deepEqual([outcome.hits, outcome.summary.iterations.completed, outcome.max], [due, due, 7]);
      assert.equal(outcome.summary.scenarios["one"]!.progress, 1);
      assert.ok(outcome.summary.durationSeconds < 60, `${outcome.summary.durationSeconds} s`);
    });
  }

  itNightly("a rate that the generator cannot reach exits with 111, and the series shows why", async () => {
    // This rate leaves each thread 5 ns per arrival, which no machine can even count.
    const options = "executor: constant-arrival-rate, rate: 400000000, duration: 50ms, maxVUs: 20";
    const outcome = await runScenario("too-fast", options);
    assertHonest(outcome);
    const { iterations, generator, series } = outcome.summary;
    assert.equal(iterations.scheduled, 20_000_000);
    // Exit code 111 needs one late arrival in a thousand. The remaining arrivals are dropped for lack of a VU.
    assert.ok(iterations.dropped["late"]! > 20_000, JSON.stringify(iterations.dropped));
    assert.deepEqual([outcome.code, generator.verdict, series[0]!.generator], [111, "bottleneck", "bottleneck"]);
  });

  it("iterations that maxDuration cuts off are dropped with that reason", async () => {
    const outcome = await runScenario(
      "too-many",
      "executor: shared-iterations, vus: 2, iterations: 100000, maxDuration: 1s",
    );
    assertHonest(outcome);
    const { scheduled, started, dropped } = outcome.summary.iterations;
    assert.equal(scheduled, 100_000);
    assert.equal(dropped["max_duration"], scheduled - started);
    assert.equal(outcome.code, 111);
  });
});
