// Tests what `up --rm` says when its Job is deleted, for each order in which Kubernetes may remove the swarm's objects.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { CHECKSUM } from "../../../node/cli/cluster/objects.ts";
import { DEFAULTS } from "../../../node/cli/cluster/settings.ts";
import { TestSwarm } from "../../../node/cli/cluster/test-swarm.ts";
import { fetchRuns } from "../../../node/client/client.ts";
import { NoAgentsError } from "../../../node/client/endpoint.ts";
import { FailoverClient } from "../../../node/client/failover.ts";
import { Kubectl, KubectlError } from "../../../node/client/kubernetes/kubectl.ts";
import { podDirectory } from "../../../node/client/kubernetes/pod-directory.ts";
import { EXIT } from "../../../node/common/errors.ts";
import { pod } from "../../client/kubernetes/fake-cluster.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeIo } from "../fake-io.ts";

const TOKEN = "a".repeat(40);
const SECRET = { data: { tokens: btoa(`kubernetes ${TOKEN}`) } };
const POD = pod("a", "", { tokenSecret: "tokens" }).object;
const RESPONSE = { self: "a", members: [{ name: "a", state: "alive" }], runs: [{ run: "r", state: "running" }] };

/** Returns what Kubernetes lists for an object that is "present", "terminating" or "gone". */
function listed(object, state) {
  const deletionTimestamp = state === "terminating" ? "2026-01-01T00:00:00Z" : undefined;
  return state === "gone" ? [] : [{ ...object, metadata: { ...object.metadata, deletionTimestamp } }];
}

/** Starts a swarm of one agent, changes the state of its objects, and closes the command's connection to it. */
async function swarmAfter(t, change) {
  const agent = createServer(({ url, headers }, response) => {
    const isAllowed = url === "/livez" || headers.authorization === `Bearer ${TOKEN}`;
    response.writeHead(isAllowed ? 200 : 401, { "content-type": "application/json" }).end(JSON.stringify(RESPONSE));
  });
  await once(agent.listen(0, "127.0.0.1"), "listening");
  t.after(() => agent.close().closeAllConnections());
  const state = { job: "present", secret: "present", pod: "present", isOffline: false };
  const metadata = { annotations: { [CHECKSUM]: "1" } };
  const deployment = { kind: "Deployment", metadata, spec: { replicas: 1, template: { metadata } } };
  const kubectl = {
    place: { namespace: "load", context: null },
    async get(kinds) {
      if (state.isOffline) throw new KubectlError("EOF", this.place);
      if (kinds === "jobs.batch") return { items: listed({}, state.job) };
      const own = { ...metadata, name: "a", ownerReferences: [{ name: swarm.name }] };
      const pods = listed({ ...POD, kind: "Pod", metadata: own }, state.pod);
      return { items: { pods, "pods,deployments.apps": [...pods, deployment] }[kinds] ?? [] };
    },
    find: async (kind) => (kind === "secret" && state.secret === "gone" ? null : SECRET),
    run: async () => "",
    forward: async () => ({ port: agent.address().port, process: { kill() {}, ended: new Promise(() => {}) } }),
  };
  t.mock.method(Kubectl, "open", async () => kubectl);
  const io = new FakeIo();
  const swarm = new TestSwarm(kubectl, io);
  const end = () => swarm.end(EXIT.unreachable, false, "/dev/null", t.signal).then(() => io.stderr.text);
  t.after(end);
  const directory = await swarm.start({ ...DEFAULTS, replicas: 1 }, null, null, 60_000);
  (await directory.open("pod/a")).close();
  Object.assign(state, change);
  const follower = new FailoverClient(async () => directory);
  const newcomer = new FailoverClient(() => podDirectory(swarm.address, null, null, io));
  return { follower, newcomer, end, swarm };
}

const namesJob = (error) => error instanceof NoAgentsError && /^the Job loadswarm-test-\w+ is gone/.test(error.message);

for (const job of ["gone", "terminating"])
  for (const secret of ["present", "gone"])
    for (const agent of ["present", "terminating", "gone"])
      it(`removes a swarm whose Job is ${job}, with its Secret ${secret} and its pod ${agent}`, async (t) => {
        const { follower, newcomer, end, swarm } = await swarmAfter(t, { job, secret, pod: agent });
        if (agent === "present") assert.equal((await fetchRuns(follower)).length, 1);
        else await assert.rejects(fetchRuns(follower), namesJob);
        if (secret === "gone") await assert.rejects(fetchRuns(newcomer), namesJob);
        assert.equal(await swarm.exitCodeFor(EXIT.unreachable), EXIT.stoppedByPerson);
        assert.match(await end(), / is removed\n$/);
      });

for (const change of [{}, { secret: "gone" }, { pod: "terminating" }, { job: "gone", isOffline: true }])
  it(`leaves a swarm whose Job it has not seen gone: ${JSON.stringify(change)}`, async (t) => {
    const { end, swarm } = await swarmAfter(t, change);
    assert.equal(await swarm.exitCodeFor(EXIT.unreachable), EXIT.unreachable);
    assert.match(await end(), / stays until /);
  });

it("keeps the verdict of a run that had ended before its Job was deleted", async (t) => {
  const { swarm } = await swarmAfter(t, { job: "gone" });
  swarm.update(fullSummary(), () => {});
  assert.equal(await swarm.exitCodeFor(99), 99);
});

it("does not take a Job for stopped that its deadline has removed", async (t) => {
  const { swarm } = await swarmAfter(t, { job: "gone" });
  const tomorrowMs = Date.now() + 86_400_000;
  t.mock.method(Date, "now", () => tomorrowMs);
  assert.equal(await swarm.exitCodeFor(EXIT.unreachable), EXIT.unreachable);
});
