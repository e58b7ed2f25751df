// Tests with three real agents that a night which fails its baseline has one verdict, which outlives all agents.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, test } from "node:test";
import { untilMembers, withoutSettings } from "../../../node/cli/local/spawn-agents.ts";
import { verdictOf } from "../../../node/summary/judging/verdict.ts";
import { runCli } from "../../cli/fake-io.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { startBrowser, violationsOn, WITHOUT_CHROMIUM } from "../../support/browser.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { until } from "../../support/until.ts";

const folder = temporaryFolder();
const processes = new AgentProcesses();
let isBroken = false;
const target = createServer((_request, response) =>
  setTimeout(() => response.end(`{"items":${isBroken ? 0 : 1}}`), 200),
);
after(async () => {
  await processes.killAll();
  target.close().closeAllConnections();
});

/** The last agent has no disk, so it must learn every verdict from the others. */
async function startSwarm() {
  const start = (name, peers) => {
    const disk = name === "c" ? [] : ["--state-dir", join(folder, name)];
    return processes.start({
      env: withoutSettings(process.env),
      name,
      join: peers,
      flags: ["--workers", "1", ...disk],
    });
  };
  const first = await start("a", []);
  const agents = [first, ...(await Promise.all(["b", "c"].map((name) => start(name, [first.listen]))))];
  await Promise.all(agents.map(({ apiUrl }) => untilMembers(apiUrl, 3, 40_000)));
  return agents;
}

/** Runs the command of a Job's pod. Only checks decide here, because times vary on a busy machine. */
async function night({ apiUrl }, key) {
  const flags = ["--baseline=last", "--max-worse=1000", `--to=${apiUrl}`, `--key=${key}`, "--own-run", "--json=-"];
  const { code, out, err } = await runCli(["publish", join(folder, "shop.json"), ...flags]);
  return { code, log: err, summary: JSON.parse(out) };
}

const verdictIn = (text) => /^(PASSED|FAILED|INCOMPLETE): .*/m.exec(text)?.[0];
const get = async ({ apiUrl }, path) => (await fetch(`${apiUrl}/api/v1/${path}`)).json();

async function assertFailedAt(agent, { log, summary: { run } }) {
  const to = ["--to", agent.apiUrl];
  const [report, status] = await Promise.all([runCli(["report", "--junit", "-", ...to]), runCli(["status", ...to])]);
  assert.equal(verdictIn(report.err), verdictIn(log));
  assert.match(report.out, /no worse than its baseline"><failure message="[^"]*check /);
  assert.match(status.out, RegExp(`OUTCOME\\n${run} .* failed\\n`));
}

test("a Job's failed night has one verdict on every agent, also after all have restarted", async (t) => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  const flow = [{ get: "/cart", expect: { json: { "$.items": 1 } } }];
  const scenarios = { main: { executor: "per-vu-iterations", vus: 6, iterations: 5, flow } };
  const plan = { name: "shop", target: `http://127.0.0.1:${target.address().port}`, scenarios };
  writeFileSync(join(folder, "shop.json"), JSON.stringify(plan));
  const before = await startSwarm();
  const first = await night(before[0], "first");
  // The first run has no baseline to be compared with.
  assert.equal(first.code, 111, first.log);
  isBroken = true;
  const failed = await night(before[2], "second");
  const { run } = failed.summary;
  assert.equal(failed.code, 99, failed.log);
  assert.match(failed.log, RegExp(`loadswarm accept ${run} --to `));
  for (const agent of before) await assertFailedAt(agent, failed);
  const metrics = await (await fetch(`${before[2].apiUrl}/metrics`)).text();
  assert.match(metrics, RegExp(`^loadswarm_baseline_ok{run_id="${run}"} 0$`, "m"));
  // The successor of a killed pod follows the same run.
  const stored = { ...failed.summary.outcome, byCommand: true };
  const { headline, findings, ...joined } = (await night(before[1], "second")).summary.outcome;
  assert.deepEqual({ ...joined, headline: stored.headline, findings: findings.slice(0, -1) }, stored);
  assert.ok(headline.startsWith(stored.headline) && findings.at(-1).topic === "joined", headline);
  for (const agent of before) agent.kill();

  // One copy of the comparison is damaged, and the other replaces it.
  const runs = join(folder, "a", "runs");
  for (const name of readdirSync(runs).filter((one) => one.startsWith(run)))
    writeFileSync(join(runs, name), readFileSync(join(runs, name), "utf8").replace('"worse":[', '"worse":[0,'));
  const agents = await startSwarm();
  await until("the runs are listed", async () => (await get(agents[2], "runs")).runs.length === 2);
  for (const agent of agents) await assertFailedAt(agent, failed);

  await t.test("and in the console", { skip: WITHOUT_CHROMIUM }, async () => {
    await using browser = await startBrowser();
    const page = await browser.newPage();
    await page.goto(`${agents[2].apiUrl}/#/runs/${run}`);
    assert.equal(await page.locator(".verdict p").textContent(), `FAILED: ${verdictOf(failed.summary).headline}`);
    assert.ok((await page.locator("main").textContent()).includes(failed.summary.outcome.reasons[0]));
    assert.deepEqual(await violationsOn(page), []);
    await page.getByRole("button", { name: "Accept as baseline" }).click();
    await page.getByText("failed, accepted").waitFor();
  });
  assert.equal((await runCli(["accept", run, "--to", agents[0].apiUrl])).code, 0);
  const next = await night(agents[1], "third");
  // It is no worse than the accepted run, but its checks still cross the default threshold.
  const { result, runs: baselines } = next.summary.baseline;
  assert.deepEqual([next.code, result, baselines], [99, "passed", [run]], next.log);
});
