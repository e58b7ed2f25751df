// Tests which Jobs `stop --all` cancels, and that `report` finds the swarm of one test.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { keyHash } from "../../../node/agent/permission.ts";
import { JOB_LABELS } from "../../../node/cli/cluster/objects.ts";
import { untilOneSwarm } from "../../../node/cli/cluster/rollout.ts";
import { Kubectl } from "../../../node/client/kubernetes/kubectl.ts";
import { LoadswarmError } from "../../../node/common/errors.ts";
import { keyedId } from "../../../node/core/runs/runs.ts";
import { pod, TO } from "../../client/kubernetes/fake-cluster.ts";
import { runCli } from "../fake-io.ts";

const NAME = "loadswarm-test-0000000a";
const OWNER = { metadata: { name: NAME, labels: { "loadswarm.io/agent": NAME } }, spec: {} };
const PUBLISHER = { metadata: { name: "nightly", uid: "u", labels: JOB_LABELS }, spec: {} };
const LASTING = pod("a", "").object;
const READY = { ...LASTING, metadata: OWNER.metadata };
const UNREADY = { ...READY, status: { phase: "Running" } };
const ended = (key) => ({ run: keyedId("p", keyHash(key)), plan: "p", state: "stopped" });

async function clusterOf(t, { jobs = [], pods = [], runs = [], isReadOnly = false }) {
  const changes = [];
  const paths = [];
  const agent = createServer(({ url }, response) => {
    paths.push(url);
    response
      .setHeader("content-type", "application/json")
      .end(JSON.stringify({ runs, members: [], stopped: [], unreached: [] }));
  });
  await once(agent.listen(0, "127.0.0.1"), "listening");
  t.after(() => agent.close().closeAllConnections());
  const kubectl = {
    place: { namespace: "load", context: null },
    async get(kinds, selector) {
      const [, label, value] = selector.split("=");
      const isSelected = ({ metadata: { labels } }) => label in labels && labels[label] === (value ?? labels[label]);
      const patched = jobs.map((job) => ({ ...job, spec: { activeDeadlineSeconds: 1 } }));
      return {
        items: changes.includes("delete")
          ? []
          : ({ "jobs.batch": changes.includes("patch") ? patched : jobs, pods: pods.filter(isSelected) }[kinds] ?? []),
      };
    },
    find: async () => ({}),
    async run([verb, flag]) {
      if (flag === "--help") return "";
      if (isReadOnly) throw new LoadswarmError("UNAUTHORIZED", "forbidden", "");
      changes.push(verb);
    },
    forward: async () => ({ port: agent.address().port, process: { kill() {}, ended: new Promise(() => {}) } }),
  };
  t.mock.method(Kubectl, "open", async () => kubectl);
  return { kubectl, changes, paths };
}

const DONE = { ...PUBLISHER, status: { conditions: [{ type: "Complete" }] } };
for (const [name, state, expected] of [
  ["removes a swarm that has only its Job", { jobs: [OWNER] }, [0, "delete"]],
  ["removes a swarm whose pods are not ready", { jobs: [OWNER], pods: [UNREADY] }, [0, "delete"]],
  ["removes a ready swarm without a run", { jobs: [OWNER], pods: [READY] }, [0, "delete"]],
  ["leaves a swarm that holds a result", { jobs: [OWNER], pods: [READY], runs: [ended("k")] }, [0]],
  ["fails if it may not remove a starting swarm", { pods: [READY], isReadOnly: true }, [104]],
  ["ends a Job that has not published", { jobs: [PUBLISHER], pods: [LASTING], runs: [ended("k")] }, [0, "patch"]],
  ["leaves a Job that has published", { jobs: [PUBLISHER], pods: [LASTING], runs: [ended("u")] }, [0]],
  ["leaves a Job that has ended", { jobs: [DONE], pods: [LASTING] }, [0]],
])
  it(`stop --all ${name}`, async (t) => {
    const { changes } = await clusterOf(t, state);
    const { code, err } = await runCli(["stop", "--all", ...TO]);
    assert.deepEqual([code, ...changes], expected, err);
  });

it("stop --all for one swarm leaves another that is starting", async (t) => {
  const { changes } = await clusterOf(t, { jobs: [OWNER], pods: [LASTING] });
  const { code } = await runCli(["stop", "--all", "--to", "k8s://load/loadswarm"]);
  assert.deepEqual([code, changes], [0, []]);
});

it("up --rm stops waiting for its pods when its Job is gone", async (t) => {
  const { kubectl } = await clusterOf(t, {});
  await assert.rejects(untilOneSwarm({ kubectl, job: NAME, timeoutMs: 0, say() {} }), { exitCode: 105 });
});

it("report asks the swarm of one test", async (t) => {
  const { paths } = await clusterOf(t, { pods: [READY], runs: [ended("k")] });
  await runCli(["report", ...TO]);
  assert.ok(paths.some((path) => path.includes(ended("k").run)));
});
