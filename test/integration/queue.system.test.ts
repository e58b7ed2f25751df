// Tests with real agents that queued runs take turns, whichever way they are published, and outlive the agents.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { itNightly } from "../support/nightly.ts";
import { until } from "../support/until.ts";

/** Starts a target and three agents. `paths` lists the requests in order, and one with "slow" takes three seconds. */
async function swarm(t) {
  const paths = [];
  const server = createServer(({ url }, response) => {
    paths.push(url);
    setTimeout(() => response.end(), url.includes("slow") ? 3000 : 0);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const target = `http://127.0.0.1:${server.address().port}`;
  const processes = new AgentProcesses();
  t.after(() => processes.killAll().then(() => server.close()));
  const [folder, secrets] = [temporaryFolder(), temporaryFolder()];
  const flags = ["--workers", "1", "--target-url", `${target}/hit`, "--secrets-dir", secrets, "--allow-scripts"];
  const agents = [];
  const add = async (name) => {
    const peers = agents.map(({ listen }) => listen);
    agents.push(await processes.start({ env: process.env, name, join: peers, flags }));
    for (const { apiUrl } of agents) await untilMembers(apiUrl, agents.length, 60_000);
  };
  for (const name of ["a", "b", "c"]) await add(name);
  const write = (name, text) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const planOf = (name, flow, more = {}, load = { executor: "shared-iterations", vus: 1, iterations: 2 }) =>
    write(`${name}.json`, JSON.stringify({ name, target, ...more, scenarios: { s: { ...load, flow } } }));
  const cli = (...args) => loadswarm(...args, "--to", agents[0].apiUrl);
  const queue = async (file) => {
    const { code, stdout, stderr } = await cli("publish", file, "--queue", "--detach");
    assert.equal(code, 0, stderr);
    return { run: stdout.trim(), stderr };
  };
  const call = async (path, body) =>
    (await fetch(agents.at(-1).apiUrl + path, body === undefined ? {} : { method: "POST", body })).json();
  const startEndless = async () => {
    const load = { executor: "constant-arrival-rate", rate: 5, duration: "forever" };
    const { stdout } = await cli("publish", planOf("endless", [{ get: "/endless" }], {}, load), "--detach");
    await until("the endless run sends", () => paths.length > 0);
    return stdout.trim();
  };
  const inTurn = () => paths.filter((path, i) => path !== paths[i - 1]);
  return { target, agents, add, secrets, write, planOf, cli, queue, call, startEndless, inTurn };
}

describe("queued runs", () => {
  itNightly(
    "wait with their setup and files while all agents are replaced, and skip those that cannot run",
    async (t) => {
      const { agents, add, secrets, write, planOf, cli, queue, call, startEndless, inTurn } = await swarm(t);
      const endless = await startEndless();
      // A small table would be a part of the plan, and no file.
      write("rows.csv", `id\n${"row\n".repeat(200_000)}`);
      const phases = { setup: [{ get: "/setup" }], teardown: [{ get: "/slow-teardown" }, { get: "/torn-down" }] };
      const first = await queue(
        planOf("first", [{ get: "/{{ id }}" }], { ...phases, data: { rows: { csv: "rows.csv" } } }),
      );
      assert.match(first.stderr, new RegExp(`queued behind ${endless}.*\\nwarning: run ${endless}.* has no end`));
      const stopped = await queue(planOf("stopped", [{ get: "/stopped" }]));
      writeFileSync(join(secrets, "token"), "abcdefgh");
      const secret = await queue(planOf("secret", [{ get: "/secret", headers: { "x-token": "{{ secret.token }}" } }]));
      // Its only iteration outlasts its duration, and then sends again.
      const briefly = { executor: "constant-vus", vus: 1, duration: "1s" };
      await queue(planOf("lingers", [{ get: "/slow" }, { get: "/lingered" }], {}, briefly));
      const last = await queue(planOf("last", [{ get: "/last" }], { setup: [{ get: "/last-setup" }] }));
      const { queued, state, phase } = await call(`/api/v1/runs/${last.run}`);
      assert.deepEqual([state, phase, queued.runsAhead], ["scheduled", undefined, 5]);
      assert.deepEqual(
        queued.behind.slice(0, 4).map(({ run }) => run),
        [endless, first.run, stopped.run, secret.run],
      );
      assert.match(
        (await cli("status")).stdout,
        new RegExp(`^${last.run} .* queued behind ${endless}.* and 4 more runs`, "m"),
      );

      assert.equal((await cli("stop", stopped.run)).code, 0);
      rmSync(join(secrets, "token"));
      for (const name of ["d", "e", "f"]) {
        await add(name);
        await agents.shift().leave();
      }
      assert.deepEqual(inTurn(), ["/endless"]);
      await cli("stop", endless);
      const { code, stdout } = await cli("watch", last.run, "--json", "-");
      assert.equal(code, 0);
      assert.deepEqual(
        JSON.parse(stdout).timeline.filter(({ side }) => side === "other_run"),
        [],
      );
      assert.deepEqual(inTurn(), [
        "/endless",
        "/setup",
        "/row",
        "/slow-teardown",
        "/torn-down",
        "/slow",
        "/lingered",
        "/last-setup",
        "/last",
      ]);
      assert.equal((await call(`/api/v1/runs/${secret.run}`)).abort.cause, "unready");
    },
  );

  it("come from a tool's command line, POST /tests, an upload and the steps of a search", async (t) => {
    const { target, write, cli, call, startEndless, inTurn } = await swarm(t);
    const endless = await startEndless();
    const untilQueued = (count) =>
      until(
        `${count} runs are queued`,
        async () => (await call("/api/v1/runs")).runs.filter(({ queued }) => queued).length === count,
      );
    const script = write("script.js", `import http from "k6/http";\nexport default () => http.get("${target}/k6");`);
    const k6 = cli("k6", "run", "--queue", script);
    await untilQueued(1);
    assert.match((await call("/tests", '{"queue": "yes"}')).error, /queue must be true or false/);
    assert.equal((await call("/tests", '{"duration_sec": 1, "queue": true}')).queued.runsAhead, 2);
    const artillery = write(
      "artillery.yaml",
      `config: { target: "${target}" }\nscenarios: [{ flow: [{ get: { url: /artillery } }] }]`,
    );
    const ofArtillery = cli("artillery", "run", "--queue", artillery);
    await untilQueued(3);
    const form = new FormData();
    form.set("source", `${target}/upload`);
    form.set("options", JSON.stringify({ requests: 1, queue: true }));
    assert.equal((await call("/api/v1/start", form)).queued?.runsAhead, 4);
    const search = cli(
      "breakpoint",
      `${target}/step`,
      "--queue",
      "--rate",
      "5",
      "--max-rate",
      "5",
      "--step-duration",
      "1s",
    );
    await untilQueued(5);
    assert.deepEqual(inTurn(), ["/endless"]);

    await cli("stop", endless);
    const [ofK6] = await Promise.all([k6, ofArtillery, search]);
    assert.equal(ofK6.code, 0, ofK6.stderr);
    assert.match(ofK6.stderr, /has no end, so this run waits/);
    assert.deepEqual(inTurn(), ["/endless", "/k6", "/hit", "/artillery", "/upload", "/step"]);
  });

  it("need a swarm", async () => {
    for (const command of ["run", "breakpoint"])
      assert.match((await loadswarm(command, "http://127.0.0.1:9/", "--queue")).stderr, /--queue needs --to/);
  });
});
