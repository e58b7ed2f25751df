// Runs generated scripts against a slow target with real k6, in one process and on three agents, and compares how the VUs
// are used. During every other four seeds, an agent joins and another leaves.
// Kind: real-time, because a delay of the target or of k6 decides whether an arrival finds a free VU.
// Needs: k6

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { untilMembers, withoutSettings } from "../../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { loadswarm, temporaryFolder } from "../../../support/cli.ts";
import { measure } from "../../../support/measure.ts";
import { itNightly, seedsOf } from "../../../support/nightly.ts";
import { Recorded, runK6 } from "../../../support/real-k6.ts";
import { until } from "../../../support/until.ts";
import { figuresOf, generateLoad, loadViolationsOf, startSlowTarget } from "./load.ts";

const hasMovesIn = (seed: number) => (seed - 1) % 8 < 4;
/** Seeds run in fours, but in pairs with moves. A joiner that starts four sandboxes would starve the others on two cores. */
const BATCHES = Map.groupBy(
  seedsOf("2,4", "1-48"),
  (seed) => `${Math.floor((seed - 1) / 4)} ${hasMovesIn(seed) && seed % 2}`,
);
const recorded = new Recorded(import.meta.filename);

const folder = temporaryFolder();
const target = await startSlowTarget();
const processes = new AgentProcesses();
const agents = [];
let started = 0;

async function startAgent() {
  const flags = ["--allow-scripts", "--workers", String(1 + (started % 2))];
  const join = agents.map(({ listen }) => listen);
  agents.push(await processes.start({ env: withoutSettings(process.env), name: `agent-${started++}`, join, flags }));
}

before(async () => {
  for (let i = 0; i < 3; i++) await startAgent();
});
after(async () => {
  await processes.killAll();
  target.close();
  rmSync(folder, { recursive: true });
});

/** k6 runs before our commands, because it drops arrivals while their start takes its CPU time. */
async function withK6(seed: number, isLong: boolean) {
  const script = generateLoad(seed, isLong);
  const file = join(folder, `seed-${seed}.js`);
  writeFileSync(file, script.source);
  const { iterations, vus, peak } = await figuresOfK6(seed, file);
  return { seed, script, file, k6: { iterations, vus: new Set(vus), peak } };
}

function figuresOfK6(key, file: string) {
  const run = async () => {
    const { flags, seen } = target.newRun();
    await runK6([...flags, file]);
    return { iterations: seen.iterations, vus: [...seen.vus].sort((a, b) => a - b), peak: seen.peak };
  };
  return recorded.valueOf(key, run, { isTimed: true });
}

function start({ seed, script, file, k6 }) {
  const [alone, shared] = [target.newRun(), target.newRun()];
  // Some loads lack VUs on purpose, and their drops are compared with those of k6.
  const common = [file, "--json", "-", "--threshold", "dropped_iterations=count>=0"];
  const ended = Promise.all([
    loadswarm("run", ...common, "--workers", String([1, 2, 8][seed % 3]), ...alone.flags),
    loadswarm("publish", ...common, "--to", agents[0].apiUrl, ...shared.flags),
  ]);
  return { seed, script, ended, k6, alone: alone.seen, shared: shared.seen };
}

async function compare(t, timed, seeds: number[], hasMoves: boolean) {
  for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
  const ofK6 = await Promise.all(seeds.map((seed) => withK6(seed, hasMoves)));
  target.startTogether(2 * seeds.length);
  const runs = ofK6.map(start);
  if (hasMoves) {
    await until("the swarm sends", () => runs.every(({ shared }) => shared.iterations > 0), 120_000);
    await startAgent();
    await untilMembers(agents[0].apiUrl, 4, 60_000);
    await agents.splice(1, 1)[0].leave();
  }
  await Promise.all(runs.map(({ ended }) => ended));
  for (const { seed, alone, shared } of runs)
    assert.equal(alone.twice + shared.twice, 0, `seed ${seed} ran a VU twice`);
  for (const { seed, script, ended, k6, alone, shared } of runs) {
    const ours = await ended;
    for (const { code, stderr } of ours)
      timed(() => assert.equal(code, 0, `seed ${seed} exits with ${code}\n${stderr}`));
    for (const [i, seen] of [alone, shared].entries()) seen.ledger = JSON.parse(ours[i].stdout).iterations;
    const figures = `k6: ${k6.iterations} iterations, ${k6.vus.size} VUs, ${k6.peak} at once\none process: ${figuresOf(alone)}\nthree agents: ${figuresOf(shared)}`;
    t.diagnostic(figures);
    const violations = [
      ...loadViolationsOf(script, alone, k6, false).map((property) => `one process: ${property}`),
      ...loadViolationsOf(script, shared, k6, hasMoves).map((property) => `three agents: ${property}`),
    ];
    const what = `seed ${seed}: ${JSON.stringify(script.scenario)}, ${script.holdMs} ms each`;
    timed(() => assert.ok(violations.length === 0, [...violations, what, figures].join("\n")));
  }
}

for (const seeds of BATCHES.values()) {
  const hasMoves = hasMovesIn(seeds[0]);
  const name = `seeds ${seeds.join(", ")} use VUs as k6 does${hasMoves ? ", through a join and a leave" : ""}`;
  it(name, { skip: seeds.map((seed) => recorded.skipOf(seed)).find(Boolean) }, (t) =>
    measure((timed) => compare(t, timed, seeds, hasMoves)),
  );
}

/** Writes a script with an arrival rate. `holdMs` is an expression, in which `draw` is fixed for each arrival and below 1. */
function arrivalScript(name: string, options: object, holdMs: string): string {
  const file = join(folder, `${name}.js`);
  const scenario = { executor: "constant-arrival-rate", startTime: "2s", ...options };
  writeFileSync(
    file,
    `import http from "k6/http";
    import exec from "k6/execution";
    export const options = ${JSON.stringify({ scenarios: { s: scenario } })};
    export default function () {
      const draw = Math.abs(10000 * Math.sin(1 + exec.scenario.iterationInTest ** 2)) % 1;
      http.get(__ENV.TARGET + "/" + __VU + "/" + Math.round(${holdMs}));
    }`,
  );
  return file;
}

itNightly("a script with one preallocated VU spreads when it computes too much for one thread", async () => {
  await untilMembers(agents[0].apiUrl, 3, 60_000);
  // The loop waits for the clock, so an iteration takes about as long on a busy machine.
  const compute = "(() => { for (const end = Date.now() + 50; Date.now() < end; ); return 0; })()";
  const file = arrivalScript("computing", { rate: 25, duration: "8s", preAllocatedVUs: 1, maxVUs: 50 }, compute);
  const { flags, seen } = target.newRun();
  const { stdout } = await loadswarm("publish", file, "--to", agents[0].apiUrl, ...flags);
  // One thread could start 160 at most.
  assert.ok(seen.iterations >= 180 && seen.twice === 0, `${figuresOf(seen)}\n${stdout}`);
});

for (const [name, holdMs] of Object.entries({ uniform: "840 * draw", exponential: "-420 * Math.log(1 - draw)" }))
  itNightly(
    `60 VUs that are 70 % busy with ${name} durations drop at most 1 % more than k6`,
    { skip: recorded.skipOf(name) },
    async (t) => {
      await untilMembers(agents[0].apiUrl, 3, 60_000);
      const file = arrivalScript(name, { rate: 100, duration: "40s", preAllocatedVUs: 60 }, holdMs);
      const shared = target.newRun();
      const [k6] = await Promise.all([
        figuresOfK6(name, file),
        loadswarm("publish", file, "--to", agents[0].apiUrl, ...shared.flags),
      ]);
      t.diagnostic(`k6: ${k6.iterations} iterations\nthree agents: ${figuresOf(shared.seen)}`);
      assert.ok(k6.iterations - shared.seen.iterations <= 40);
    },
  );

it("an agent warns before the start if a script's VUs will not fit its memory", async () => {
  const file = join(folder, "large.js");
  const stages = [1, 1000].map((vus) => ({ duration: "1h", target: vus }));
  writeFileSync(
    file,
    `import exec from "k6/execution";
    const users = Array.from({ length: Number(__ENV.USERS) }, (_, id) => ({ id, name: "user " + id }));
    export const options = ${JSON.stringify({ stages })};
    export default () => exec.test.abort(users[0].name);`,
  );
  const [few, many] = await Promise.all(
    [100, 30_000].map((users) => loadswarm("run", file, "-e", `USERS=${users}`, "--script-memory", "500MiB")),
  );
  assert.doesNotMatch(few.stderr, /memory/);
  assert.match(many.stderr, /1,000 VUs will need about [\d,]+ MiB of memory, but only \d+ MiB are left.*SharedArray/);
});
