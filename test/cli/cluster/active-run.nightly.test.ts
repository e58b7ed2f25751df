// Tests what `up`, `down` and a refused test do to a real agent behind the stand-in for kubectl.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, it } from "node:test";
import { keysBeside } from "../../../node/cli/cluster/keys.ts";
import { DEFAULTS } from "../../../node/cli/cluster/settings.ts";
import { marked, swarmObjects } from "../../../node/cli/cluster/swarm-objects.ts";
import { FakeCluster, pod } from "../../client/kubernetes/fake-cluster.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { until } from "../../support/until.ts";

const SWARM = ["k8s://load", "--kube-context", "prod"];
const processes = new AgentProcesses();
const cluster = new FakeCluster();
let hits = 0;
const target = createServer((_, response) => response.end(String(++hits)));
let agent;

async function run(...args) {
  const { code, stderr } = await cluster.run(args);
  return { code, err: stderr };
}

before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  const flags = ["--workers", "1", "--allow-target", "127.0.0.1"];
  agent = await processes.start({ env: cluster.env, name: "a", join: [], flags });
  const keys = keysBeside([]);
  const own = pod("a", agent.apiUrl);
  own.object = marked({ kind: "Pod", ...own.object }, "load");
  const objects = swarmObjects("load", { ...DEFAULTS, allowTargets: ["127.0.0.1"] }, keys.operator);
  cluster.change({ pods: [own], objects: [...keys.missing.map((key) => marked(key, "load")), ...objects, own.object] });
});

after(async () => {
  target.close().closeAllConnections();
  await processes.killAll();
});

it("names the flag of up or the chart's value that lifts a refusal", async () => {
  const remedy = /`loadswarm up k8s:\/\/load --kube-context prod --allow-target HOST,…`.*allowTargets/;
  const script = cluster.write("script.js", "export default function () {}");
  assert.match((await run("publish", "http://127.0.0.2:1/", "-d", "1s", "--to", ...SWARM)).err, remedy);
  assert.match((await run("publish", script, "--allow-target", "a.test", "--to", ...SWARM)).err, remedy);
  assert.match((await run("k6", "run", script, "--allow-target", "a.test", "--to", ...SWARM)).err, remedy);
  const { err } = await run("k6", "run", script, "--to", ...SWARM);
  assert.match(err, /the swarm refuses \S+script\.js.*allowScripts and operators/s);
  assert.doesNotMatch(err, /validate/);
});

it("keeps a run from a change that would ruin it, and gives its command the whole result before down removes the agents", async (t) => {
  const url = `http://127.0.0.1:${target.address().port}/`;
  const follower = cluster.start(["publish", url, "--rate", "20", "-d", "10m", "--json", "-", "--to", agent.apiUrl]);
  await until("the run sends", () => hits > 0);

  await t.test("up and down refuse, and advise a stop in the same cluster", async () => {
    const stop = /`loadswarm stop \w\S+ --to k8s:\/\/load --kube-context prod`, or give --force/;
    const up = await run("up", ...SWARM, "--allow-target", "other.test", "--timeout", "1s");
    assert.match(up.err, /is running for \S+ \(name not verified\), and the agents could no longer load 127\.0\.0\.1/);
    const down = await run("down", ...SWARM);
    for (const { err } of [up, down]) assert.match(err, stop);
    assert.deepEqual([up.code, down.code, cluster.changes], [104, 104, []]);
  });

  await t.test("up --force says what it changes", async () => {
    const { err } = await run("up", ...SWARM, "--allow-target", "other.test", "--timeout", "1s", "--force");
    assert.match(
      err,
      /^updating .*\n  --allow-target changes from 127\.0\.0\.1 to other\.test\n  all pods are replaced/,
    );
    assert.equal(cluster.changes.at(-1).command, "apply");
  });

  await t.test("down --force stops the run first", async () => {
    const down = run("down", ...SWARM, "--force");
    await until("down deletes the pods", () => cluster.changes.at(-1)?.command === "delete");
    const { runs } = await (await fetch(`${agent.apiUrl}/api/v1/runs`)).json();
    assert.notEqual(runs[0].state, "running");
    const { stdout } = await until("the command has its summary", () => follower.child.exitCode !== null && follower);
    cluster.change({ pods: [], objects: [] });
    assert.equal((await down).code, 0);
    const { requests, partial } = JSON.parse(stdout);
    assert.deepEqual([requests.total, partial], [hits, undefined]);
  });
});
