// Runs generated scripts with real k6, in one process and on three agents, and compares what the target receives.
// The last test takes the swarm apart.
// Kind: real-time, because its scenarios last a second and must send their load.
// Needs: k6

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers, withoutSettings } from "../../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { loadswarm, temporaryFolder } from "../../../support/cli.ts";
import { measure } from "../../../support/measure.ts";
import { seedsOf } from "../../../support/nightly.ts";
import { Recorded, runK6 } from "../../../support/real-k6.ts";
import { until } from "../../../support/until.ts";
import { factsOf, violationsOf } from "./properties.ts";
import { generate } from "./script.ts";
import { startTarget } from "./target.ts";

const SEEDS = seedsOf("1-60");
const recorded = new Recorded(import.meta.filename);

const folder = temporaryFolder();
// The scripts make the names of these files and of this variable while they run.
for (const name of ["part-0", "part-1"]) writeFileSync(join(folder, name), name);
process.env.LATE = "shell";
const INCLUDED = ["--include-env", "LATE"];
/** Some scripts throw on purpose. */
const MAY_THROW = ["--threshold", "iteration_failed=rate<=1"];
const target = await startTarget();
const processes = new AgentProcesses();
const agents = [];

async function startAgent(workers = 1) {
  const join = agents.filter(({ alive }) => alive).map(({ listen }) => listen);
  const flags = ["--allow-scripts", "--workers", String(workers)];
  agents.push(
    await processes.start({ env: withoutSettings(process.env), name: `agent-${agents.length}`, join, flags }),
  );
}

before(async () => {
  for (const workers of [1, 1, 2]) await startAgent(workers);
  for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
});
after(async () => {
  await processes.killAll();
  target.close();
  rmSync(folder, { recursive: true });
});

function written(name: string, source: string): string {
  writeFileSync(join(folder, `${name}.js`), source);
  return join(folder, `${name}.js`);
}

/** Returns the number of the newest view. Nothing in these runs gives the swarm a reason to change it. */
async function newestView(): Promise<number> {
  const pages = await Promise.all(agents.map(async ({ apiUrl }) => (await fetch(`${apiUrl}/metrics`)).text()));
  return Math.max(...pages.map((page) => Number(/^loadswarm_swarm_view_id\b.* (\d+)$/m.exec(page)[1])));
}

function receivedFrom(...args: string[]) {
  return measure(async (timed) => {
    const view = await newestView();
    const { flags, received } = target.newRun();
    const { code, stdout, stderr } = await loadswarm(...args, ...flags, ...MAY_THROW);
    const newViews = (await newestView()) - view;
    timed(() =>
      assert.deepEqual([code, newViews], [0, 0], `exit code ${code}, ${newViews} new views\n${stdout}${stderr}`),
    );
    return received;
  });
}

describe("a generated script sends what it sends under k6", () => {
  for (const seed of SEEDS) {
    it(`seed ${seed}`, { skip: recorded.skipOf(seed) }, async (t) => {
      const script = generate(seed);
      const file = written(`seed-${seed}`, script.source);
      const withK6 = async () => {
        const { flags, received } = target.newRun();
        await runK6([...flags, file]);
        assert.deepEqual(violationsOf(script, "k6", received, factsOf(script, received)), []);
        return factsOf(script, received);
      };
      const runs = [
        recorded.valueOf(seed, withK6, { isTimed: true }),
        receivedFrom("run", file, "--workers", "2", ...INCLUDED),
        receivedFrom(
          ...(seed % 2 === 0 ? ["publish"] : ["k6", "run"]),
          file,
          "--to",
          agents[seed % 3].apiUrl,
          ...INCLUDED,
        ),
      ];
      // A seed that fails must not leave its processes to compete with those of the next.
      await Promise.allSettled(runs);
      const [ofK6, alone, shared] = await Promise.all(runs);
      t.diagnostic(`iterations: ${[alone, shared].map(({ iteration }) => iteration.length).join(", ")}`);
      const violations = Object.entries({ "one process": alone, "three agents": shared }).flatMap(([place, received]) =>
        violationsOf(script, place, received, ofK6).map((property) => `${place}: ${property}`),
      );
      assert.ok(violations.length === 0, `${violations.join("\n")}\n${JSON.stringify(script.options)}`);
    });
  }
});

/** Each iteration reports its keys, the instance of the script that it runs in, and whether that has logged in. */
const scriptOf = (scenarios, pause: number) => `import { sleep } from "k6";
  import exec from "k6/execution";
  import http from "k6/http";
  export const options = ${JSON.stringify({ scenarios })};
  const instance = Math.random();
  let logins = 0;
  export default function () {
    if (__ITER === 0) logins++;
    const values = { name: exec.scenario.name, vu: __VU, iter: __ITER, own: exec.vu.iterationInScenario, instance, logins };
    http.post(__ENV.TARGET + "/iteration", JSON.stringify(values));
    sleep(${pause});
  }`;
const countOf = (all, keyOf) => new Set(all.map(keyOf)).size;

describe("every command", { concurrency: true }, () => {
  const step = (target: number) => [
    { target, duration: "0s" },
    { target, duration: "1s" },
  ];
  // The last ramp would reach a fourth VU only at its end.
  const stages = [...step(3), ...step(0), ...step(3), { target: 4, duration: "1s" }];
  const scenarios = {
    waves: { executor: "ramping-vus", startVUs: 0, stages, gracefulStop: "1s" },
    later: { executor: "per-vu-iterations", vus: 3, iterations: 2, startTime: "5s" },
  };
  const file = written("waves", scriptOf(scenarios, 0.2));
  for (const [words, isShared] of [
    ["run", false],
    ["k6 run", false],
    ["publish", true],
  ]) {
    it(`${words} ramps as k6 does, and keeps a VU through ramps and later scenarios`, async () => {
      const { iteration } = await receivedFrom(
        ...words.split(" "),
        file,
        ...(isShared ? ["--to", agents[0].apiUrl] : []),
      );
      assert.deepEqual(new Set(iteration.map(({ vu, logins }) => `${vu} ${logins}`)), new Set(["1 1", "2 1", "3 1"]));
      const instances = countOf(iteration, ({ instance }) => instance);
      assert.equal(instances, 3);
      assert.equal(
        countOf(iteration, ({ vu, iter }) => `${vu} ${iter}`),
        iteration.length,
      );
    });
  }
});

it("no key is sent twice when an agent joins and another crashes, and a VU that has moved logs in again", async () => {
  const scenarios = {
    closed: { executor: "constant-vus", vus: 12, duration: "5m" },
    open: { executor: "constant-arrival-rate", rate: 40, duration: "5m", preAllocatedVUs: 24 },
    fixed: { executor: "per-vu-iterations", vus: 12, iterations: 1000 },
  };
  const { flags, received } = target.newRun();
  const all = received.iteration;
  const file = written("moves", scriptOf(scenarios, 0.2));
  const published = await loadswarm("publish", file, "--detach", "--to", agents[0].apiUrl, ...flags);
  assert.equal(published.code, 0, published.stderr);
  const instancesIn = (name: string) =>
    countOf(
      all.filter((one) => one.name === name),
      ({ instance }) => instance,
    );
  const afterMoves = async (change: () => unknown) => {
    const before = Object.keys(scenarios).map((name) => [name, instancesIn(name)]);
    await change();
    await until("VUs of each scenario have moved", () => before.every(([name, count]) => instancesIn(name) > count));
    const sent = all.length;
    await until("more iterations have run", () => all.length > sent + 300);
  };
  await until("all VUs run", () => instancesIn("closed") >= 12 && instancesIn("fixed") >= 12);
  await afterMoves(() => startAgent());
  await afterMoves(() => agents[1].kill());

  assert.equal(
    countOf(all, ({ vu, iter }) => `${vu} ${iter}`),
    all.length,
  );
  assert.equal(
    countOf(all, ({ vu, own }) => `${vu} ${own}`),
    all.length,
  );
  assert.deepEqual(new Set(all.map(({ logins }) => logins)), new Set([1]));
  assert.ok(all.every(({ name, iter }) => name !== "fixed" || iter < 1000));
});
