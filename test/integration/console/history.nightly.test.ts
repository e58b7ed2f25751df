// Tests with real agents that finished runs outlive all of them.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, test } from "node:test";
import { untilMembers, withoutSettings } from "../../../node/cli/local/spawn-agents.ts";
import { runCli } from "../../cli/fake-io.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { until } from "../../support/until.ts";

const TOKEN = "s3cr3t-of-the-plan";
const folder = temporaryFolder();
const processes = new AgentProcesses();
const hits = new Map<string, number>();
/** The target holds its responses until this is resolved, which keeps the runs going. */
let release = Promise.withResolvers<void>();
const target = createServer(async (request, response) => {
  hits.set(request.url!, (hits.get(request.url!) ?? 0) + 1);
  await release.promise;
  response.writeHead(request.url === "/bad" ? 500 : 200).end(`you sent ${request.headers.authorization}`);
});
after(async () => {
  await processes.killAll();
  target.close().closeAllConnections();
});

const get = async (agent, path) => (await fetch(`${agent.apiUrl}/api/v1/${path}`)).json();
const runsIn = (disk) => join(folder, disk, "runs");
const filesIn = (disk) => (existsSync(runsIn(disk)) ? readdirSync(runsIn(disk)).filter((f) => f.endsWith("json")) : []);

/** Starts one agent for each directory. An agent with null stores nothing. */
async function swarmOn(...disks) {
  const start = (disk, join_) =>
    processes.start({
      env: withoutSettings(process.env),
      name: disk ?? "diskless",
      join: join_,
      flags: ["--workers", "1", ...(disk === null ? [] : ["--state-dir", join(folder, disk)])],
    });
  const first = await start(disks[0], []);
  const agents = [first, ...(await Promise.all(disks.slice(1).map((disk) => start(disk, [first.listen]))))];
  await Promise.all(agents.map((agent) => untilMembers(agent.apiUrl, disks.length, 60_000)));
  return agents;
}

async function publish(agent, name, headers = {}) {
  const flow = [{ get: `/${name}`, headers: { authorization: `Bearer ${TOKEN}` } }];
  const body = JSON.stringify({
    name,
    target: `http://127.0.0.1:${target.address().port}`,
    scenarios: { main: { executor: "per-vu-iterations", vus: 20, iterations: 5, flow } },
    thresholds: { http_req_failed: ["rate<0.5"] },
  });
  const response = await fetch(`${agent.apiUrl}/api/v1/runs`, { method: "POST", body, headers });
  assert.equal(response.status, 201);
  return (await response.json()).run;
}

test("runs are listed, reported and compared after every agent has been killed and restarted", async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  writeFileSync(join(folder, "broken"), "a file is in the way of this directory");
  const before = await swarmOn("a", "b", "c", "broken");
  const key = { "idempotency-key": "nightly" };
  const [good, bad] = await Promise.all([publish(before[0], "good", key), publish(before[3], "bad")]);
  await until("a running run shows the load of each agent", async () => {
    const { members = [], state } = await get(before[1], `runs/${bad}`);
    assert.notEqual(state, "finished");
    return members.length === 4 && members.every(({ load }) => load >= 0 && load <= 1);
  });
  release.resolve();
  // Nobody asks for a final summary, so the agents must store the runs by themselves.
  await until("three disks hold both runs", () => ["a", "b", "c"].every((disk) => filesIn(disk).length === 2));
  await before[3].untilLogged(/cannot store runs in .*broken/);
  const live = await get(before[3], `runs/${good}`);
  const goodHits = hits.get("/good");
  assert.equal(live.requests.total, goodHits);
  assert.equal(live.members, undefined);
  for (const agent of before) agent.kill();
  for (const file of filesIn("a")) assert.doesNotMatch(readFileSync(join(runsIn("a"), file), "utf8"), RegExp(TOKEN));

  // Disk c is lost, and disk a has damaged files and one of a later version.
  for (const file of filesIn("a")) writeFileSync(join(runsIn("a"), file), '{"schema":"loadswarm.stored-run/1","su');
  writeFileSync(join(runsIn("a"), "later.json"), '{"schema":"loadswarm.stored-run/2"}');
  mkdirSync(join(folder, "d"));
  const [a, , , diskless] = await swarmOn("a", "b", "d", null);
  const to = ["--to", diskless.apiUrl];
  await until("the runs are listed", async () => (await get(diskless, "runs")).runs.length === 2);
  const listed = Object.fromEntries((await get(diskless, "runs")).runs.map((one) => [one.run, one]));
  assert.deepEqual([listed[good].verdict, listed[good].requests], ["pass", goodHits]);
  assert.deepEqual([listed[bad].verdict, listed[bad].failed], ["fail", hits.get("/bad")]);
  const [status, report, compared, watched, plan] = await Promise.all([
    runCli(["status", ...to]),
    runCli(["report", good, "--json", "-", ...to]),
    runCli(["compare", good, bad, ...to]),
    runCli(["watch", ...to]),
    get(a, `runs/${bad}/plan`),
  ]);
  assert.match(status.out, RegExp(`${bad} .* failed`));
  assert.deepEqual(JSON.parse(report.out), live);
  assert.match(compared.out, /http_req_failed rate +0\.00% +100\.00%/);
  assert.match(watched.err, /no runs yet/);
  assert.equal(plan.plan.scenarios.main.flow[0].headers.authorization, "***");
  await a.untilLogged(/is skipped: it is not JSON/);
  await a.untilLogged(/later\.json is skipped: a newer version/);
  await until("the new disk holds both runs", () => filesIn("d").length === 2);
  assert.ok(filesIn("a").includes("later.json"));

  release = Promise.withResolvers();
  // The same key gives the same id again, and the earlier run must stay within reach.
  assert.equal(await publish(diskless, "good", key), good);
  const { runs } = await get(diskless, "runs");
  assert.deepEqual([runs[0].run, runs[0].verdict], [good, undefined]);
  const earlier = runs.find(({ run }) => run.startsWith(`${good}~`));
  assert.deepEqual(await get(diskless, `runs/${earlier.run}`), live);
});
