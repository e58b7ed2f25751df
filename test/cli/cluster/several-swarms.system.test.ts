// Tests that `status`, `watch`, `stop` and `down` see the swarms of `up --rm` beside a lasting one, with real agents
// behind the stand-in for kubectl.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, it } from "node:test";
import { FakeCluster, pod, TO } from "../../client/kubernetes/fake-cluster.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { until } from "../../support/until.ts";

const [TEST, DEAD] = ["loadswarm-test-0000000a", "loadswarm-test-0000000b"];
const [TOKEN, VIEWER] = ["a".repeat(40), "b".repeat(40)];
const processes = new AgentProcesses();
const cluster = new FakeCluster({ secrets: { own: `kubernetes ${TOKEN}` } });
let hits = 0;
const target = createServer((_, response) => response.end(String(++hits)));
let pods, agent, run;

function testPod(name, apiUrl, tokenSecret) {
  const made = pod(`${name}-x`, apiUrl, { owner: name, keySecret: name, tokenSecret });
  const labels = { "loadswarm.io/agent": name };
  Object.assign(made.object.metadata, { labels, annotations: { "loadswarm.io/owner": "ana@ci" } });
  return made;
}

const show = (all) => cluster.change({ pods: all, objects: all.map(({ object }) => ({ kind: "Pod", ...object })) });

before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  const tokens = cluster.write("tokens", `kubernetes ${TOKEN}\nviewer ${VIEWER} read-only\n`, { mode: 0o600 });
  const start = (name, ...flags) =>
    processes.start({ env: cluster.env, name, join: [], flags: ["--workers", "1", ...flags] });
  const agents = await Promise.all([start("lasting"), start("passing", "--api-token-file", tokens)]);
  agent = agents[1];
  show((pods = [pod("a", agents[0].apiUrl), testPod(TEST, agent.apiUrl, "own")]));
  const url = `http://127.0.0.1:${target.address().port}/`;
  const publish = ["publish", url, "--rate", "20", "-d", "10m", "--detach", "--to", agent.apiUrl];
  run = (await cluster.run(publish, { LOADSWARM_TOKEN: TOKEN, LOADSWARM_USER: "ana@ci" })).stdout.trim();
  await until("the run sends", () => hits > 0);
});

after(async () => {
  target.close().closeAllConnections();
  await processes.killAll();
});

it("status shows both swarms, and down refuses while the test runs", async () => {
  const [json, down] = await Promise.all([cluster.output(["status", "--json", ...TO]), cluster.run(["down", TO[1]])]);
  const { to, runs, otherSwarms } = JSON.parse(json);
  assert.deepEqual([to, runs], ["k8s://load/loadswarm", []]);
  assert.deepEqual(
    otherSwarms.map((each) => [each.to, each.runs[0].run]),
    [[`k8s://load/${TEST}`, run]],
  );
  assert.match(down.stderr, /is running for ana@ci/);
  assert.deepEqual([down.code, cluster.changes], [104, []]);
});

it("tells a user who may not stop the run whose it is", async () => {
  const viewer = await cluster.run(["stop", run, "--to", agent.apiUrl], { LOADSWARM_TOKEN: VIEWER });
  assert.match(viewer.stderr, /"viewer" is read-only, and run \S+ is running for ana@ci/);
  cluster.change({ forbidden: ["get secrets"] });
  const { code, stdout, stderr } = await cluster.run(["stop", "--all", ...TO]);
  cluster.change({ forbidden: [] });
  assert.match(stderr, new RegExp(`the swarm k8s://load/${TEST} of ana@ci: .* may not get secrets`));
  assert.deepEqual([viewer.code, code, stdout], [104, 104, ""]);
});

it("watch finds the run, and stop --all ends it but fails for a swarm that it cannot reach", async () => {
  const watch = cluster.start(["watch", "--json", "-", ...TO]);
  await until("watch follows the run", () => watch.stderr.includes(`following run ${run}`));
  show([...pods, testPod(DEAD, "")]);
  // The token is for the lasting swarm, and the swarm of the test would refuse it.
  const { code, stdout, stderr } = await cluster.run(["stop", "--all", ...TO], { LOADSWARM_TOKEN: "c".repeat(40) });
  assert.deepEqual([code, stdout], [112, `stopped ${run}\n`]);
  assert.match(stderr, new RegExp(`the swarm k8s://load/${DEAD} of ana@ci: cannot reach`));
  const { state, requests } = JSON.parse((await watch.finished).stdout);
  assert.deepEqual([state, requests.total], ["stopped", hits]);
});

it("down removes the Job of the test, and leaves the agents that up has not made", async () => {
  show(pods);
  const down = cluster.run(["down", TO[1]]);
  await until("down deletes the Job", () => cluster.changes.length > 0);
  show(pods.slice(0, 1));
  const { code, stderr } = await down;
  const deleted = cluster.calls
    .filter(({ args }) => args.includes("delete") && !args.includes("--help"))
    .map(({ args }) => args.join(" "));
  assert.deepEqual([code, deleted.length, deleted[0].includes(`delete job ${TEST}`)], [0, 1, true]);
  assert.match(stderr, /the other agents in .* stay/);
});
