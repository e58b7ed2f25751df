// Tests with real agents and tools that the target never gets more than the ceilings allow, and that a run within them gets
// all that it asks for. The variable JUDGED_MAIN may name the `main.ts` of another release, which is judged instead.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { finished, PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { JMETER } from "../../support/jmeter.ts";
import { seedsOf } from "../../support/nightly.ts";
import { MAIN } from "../../support/program.ts";
import { LOCUST_2 } from "../../support/python.ts";
import { until } from "../../support/until.ts";
import { described, draw, LIMITS, TOOLS } from "./draw.ts";
import { faultsOf } from "./judge.ts";

/** An arrival that waits this long for a VU is dropped. */
const HOLD_MS = 2500;
/** Without this wait, load that no ceiling holds would take all the CPU time. */
const ANSWER_MS = 10;
const PROGRAMS = {
  locust: LOCUST_2.skip ? [] : ["--python", LOCUST_2.python],
  jmeter: JMETER.skip ? [] : ["--jmeter", JMETER.home],
};

const main = process.env["JUDGED_MAIN"] ?? MAIN;
const folder = temporaryFolder();
const env = { ...process.env, ...PRIVATE_FOLDERS, NODE_COMPILE_CACHE: join(folder, "compiled") };
const processes = new AgentProcesses(main);
const swarms = new Map();
const logs = new Map();
const holding = new Map();

const target = createServer(({ url }, response) => {
  const [, name, path] = url.split("/");
  const held = holding.getOrInsert(name, new Set());
  const answer = () => held.delete(response) && response.end();
  if (path === "held") {
    held.add(response.on("close", answer));
    setTimeout(answer, HOLD_MS);
  } else setTimeout(() => response.end(), ANSWER_MS);
  logs.getOrInsert(name, []).push({ path, atMs: Date.now(), held: held.size });
});

const loadswarm = (...args) =>
  finished(spawn(process.execPath, [main, ...args], { cwd: folder, env, stdio: ["ignore", "pipe", "pipe"] }));

/** Only the first agent has the ceilings, and runs go to the last. A stall must not make other runs meet --allow-duration. */
async function startSwarm(agents, hasDuration) {
  const flags = ["--workers", `${3 - agents}`, "--allow-scripts", ...Object.values(PROGRAMS).flat()];
  const ceilings = ["--allow-rate", `${LIMITS.rate}`, "--allow-vus", `${LIMITS.vus}`];
  if (hasDuration) ceilings.push("--allow-duration", `${LIMITS.seconds}s`);
  const strict = await processes.start({ env, name: "strict", join: [], flags: [...flags, ...ceilings] });
  if (agents === 1) return strict.apiUrl;
  const { apiUrl } = await processes.start({ env, name: "lax", join: [strict.listen], flags });
  await untilMembers(apiUrl, agents, 120_000);
  return apiUrl;
}

async function scale(name, apiUrl) {
  await until("the run sends", () => logs.has(name), 120_000);
  const { runs } = await (await fetch(`${apiUrl}/api/v1/runs`)).json();
  await loadswarm("scale", runs.find(({ run }) => run.startsWith(`${name}-`)).run, "--factor", "2", "--to", apiUrl);
}

describe("generated tests under ceilings", { concurrency: 6 }, () => {
  before(() => once(target.listen(0, "127.0.0.1"), "listening"));
  after(async () => {
    target.close().closeAllConnections();
    await processes.killAll();
  });

  for (const seed of seedsOf("3,10", "1-200")) {
    const run = draw(seed);
    it(described(run), { skip: { locust: LOCUST_2, jmeter: JMETER }[run.kind]?.skip }, async () => {
      const swarm = [run.agents, run.shape === "outlasting"];
      const apiUrl = await swarms.getOrInsertComputed(swarm.join(), () => startSwarm(...swarm));
      const name = `s${seed}`;
      const [ending, text, flags = []] = TOOLS[run.kind](run, `http://127.0.0.1:${target.address().port}/${name}`);
      const results = join(folder, `${name}.results`);
      writeFileSync(join(folder, `${name}.${ending}`), text);
      // Only Locust's own command line has a flag for the graceful stop.
      const [command, json] = run.kind === "locust" ? [["locust", "-f"], "--summary-json"] : [["run"], "--json"];
      const args = [`${name}.${ending}`, "--to", apiUrl, json, results, ...flags, ...(PROGRAMS[run.kind] ?? [])];
      const [{ code, stdout, stderr }] = await Promise.all([
        loadswarm(...command, ...args),
        run.shape === "scaled" && scale(name, apiUrl),
      ]);
      assert.ok(existsSync(results), stdout + stderr);
      const summary = JSON.parse(readFileSync(results, "utf8"));
      assert.deepEqual(faultsOf(run, logs.get(name) ?? [], { code, summary }), [], stdout + stderr);
    });
  }
});
