// Tests real agents of earlier releases beside today's: those of the last release share runs, and older ones are refused.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { temporaryFolder } from "../support/cli.ts";
import { measure } from "../support/measure.ts";
import { MAIN } from "../support/program.ts";
import { checkOutRelease, hasReleasedCommit } from "../support/released-version.ts";

const skipWithout = (commit?: string) =>
  process.env["CI"] === undefined && !hasReleasedCommit(commit) && "that release is not in this clone";

const folder = temporaryFolder();
const children = [];

after(() => {
  for (const child of children) child.kill("SIGKILL");
  rmSync(folder, { recursive: true, maxRetries: 5 });
});

async function until(what, find) {
  for (const endMs = performance.now() + 60_000; performance.now() < endMs; await sleep(100)) {
    const found = await find();
    if (found) return found;
  }
  assert.fail(`timed out until ${what}`);
}

async function call({ apiUrl }, path, body) {
  const response = await fetch(`${apiUrl}/api/v1${path}`, body === undefined ? {} : { method: "POST", body });
  return { status: response.status, json: await response.json() };
}

/** Starts an agent. It has an IPC channel so that it leaves if the test dies. */
async function start(main, name, ...flags) {
  const fixed = "--listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --json".split(" ");
  const child = spawn(process.execPath, [main, "agent", ...fixed, "--name", name, ...flags], {
    stdio: ["ignore", "pipe", "pipe", "ipc"],
    env: { ...process.env, XDG_STATE_HOME: join(folder, name) },
  });
  children.push(child);
  const agent = { child, log: "" };
  child.stderr.on("data", (chunk) => (agent.log += chunk));
  const { api, listen } = JSON.parse((await once(child.stdout, "data"))[0]);
  return Object.assign(agent, { apiUrl: api, listen });
}

describe("a swarm with an agent of the last release", { skip: skipWithout() }, () => {
  const received = {};
  const server = createServer((request, response) => {
    received[request.url] = (received[request.url] ?? 0) + 1;
    // Beside this delay, a short stall of the agents does not spoil the run.
    setTimeout(() => response.writeHead(503).end("[1]"), 500);
  });
  let fresh, last;

  before(async () => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    fresh = await start(MAIN, "fresh");
    last = await start(checkOutRelease(join(folder, "last")), "last", "--join", fresh.listen);
    for (const { apiUrl } of [fresh, last]) await untilMembers(apiUrl, 2, 60_000);
  });

  after(() => {
    server.close();
    for (const agent of [fresh, last]) agent?.child.kill("SIGKILL");
  });

  it("adds up the results of both releases, whichever publishes the plan and whichever makes the summary", async () => {
    for (const [name, publisher] of Object.entries({ fresh, last }))
      await measure(async (timed) => {
        received[`/${name}`] = 0;
        const flow = [{ get: `/${name}`, expect: { status: 200 } }];
        const scenarios = { s: { executor: "per-vu-iterations", vus: 10, iterations: 3, flow } };
        const plan = { name, target: `http://127.0.0.1:${server.address().port}`, scenarios };
        const { run } = (await call(publisher, "/runs", JSON.stringify(plan))).json;
        for (const agent of [fresh, last]) {
          const { requests, agents, checks, failures } = await until(`${run} has ended`, async () => {
            const { json } = await call(agent, `/runs/${run}`);
            return json.endedAt && json.agents.coverage === 1 && json;
          });
          assert.deepEqual([received[`/${name}`], requests.total, requests.failed, agents.reported], [30, 30, 30, 2]);
          assert.deepEqual(
            Object.values(checks).map(({ fails }) => fails),
            [30],
          );
          assert.equal(
            failures.reduce((sum, { count }) => sum + count, 0),
            30,
            JSON.stringify(failures),
          );
          const metrics = await (await fetch(`${agent.apiUrl}/metrics`)).text();
          assert.match(metrics, new RegExp(`^loadswarm_requests_total.*${run}.* [1-9]\\d*$`, "m"));
        }
        const { status, json } = await call(fresh, `/runs/${run}/accept`, "");
        // A run that the machine has held up cannot be a baseline.
        timed(() => assert.equal(status, 200, JSON.stringify(json)));
        assert.equal((await call(fresh, `/runs/${run}`)).json.accepted, true);
        assert.equal((await call(last, "/runs")).json.runs[0].run, run);
      });
    assert.doesNotMatch(fresh.log + last.log, /refused|rejected/);
  });
});
