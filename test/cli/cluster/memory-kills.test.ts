// Tests that a command names the pods that were killed for their memory.

import assert from "node:assert/strict";
import { it } from "node:test";
import { swarmSource } from "../../../node/cli/follow/swarm-source.ts";
import { Kubectl } from "../../../node/client/kubernetes/kubectl.ts";
import { podDirectory } from "../../../node/client/kubernetes/pod-directory.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeIo } from "../fake-io.ts";

function pod(name, reason, agoSeconds, ready = "True") {
  const terminated = { reason, finishedAt: new Date(Date.now() - 1000 * agoSeconds).toISOString() };
  return {
    metadata: { name },
    spec: { containers: [{ name: "agent", resources: { limits: { memory: "1Gi" } } }] },
    status: {
      conditions: [{ type: "Ready", status: ready }],
      containerStatuses: [{ name: "agent", lastState: { terminated } }],
    },
  };
}

function directoryOf(t, items, io = new FakeIo()) {
  t.mock.method(Kubectl, "open", async () => ({
    place: { namespace: "load", context: null },
    get: async () => ({ items }),
  }));
  return podDirectory("k8s://load", null, null, io);
}

it("names a pod that was killed during the run once, and none that ended earlier or otherwise", async (t) => {
  const io = new FakeIo();
  const directory = await directoryOf(
    t,
    [pod("a", "OOMKilled", 9000), pod("b", "Error", 60), pod("c", "OOMKilled", 60)],
    io,
  );
  await directory.list();
  const summary = fullSummary({ durationSeconds: 600 });
  const source = swarmSource(
    { call: async () => summary, warnOfKills: (sinceMs) => directory.warnOfKills(sinceMs) },
    "r",
  );
  await source.summary();
  await source.summary();
  assert.match(io.stderr.text, /^warning: the pod c was killed .* 1Gi.*\n.*--memory.*\n$/);
});

it("names the memory if no agent is left", async (t) => {
  const directory = await directoryOf(t, [pod("a", "OOMKilled", 60, "False")]);
  await assert.rejects(directory.list(), { message: /1 killed for lack of memory/, hint: /--memory/ });
});
