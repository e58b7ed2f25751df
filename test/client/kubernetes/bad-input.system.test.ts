// Tests that each mistake with --to k8s:// gets one message that names the cause and the remedy.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FakeIo, runCli } from "../../cli/fake-io.ts";
import { FakeCluster, kubeconfig, pod, TO } from "./fake-cluster.ts";

const pods = [pod("a", "")];
const guarded = [pod("a", "", { tokenSecret: "team" })];
const waiting = (reason) => ({ status: { phase: "Pending", containerStatuses: [{ state: { waiting: { reason } } }] } });
const twoSwarms = [pod("a", ""), pod("b", "", { keySecret: "other", owner: "blue" })];
const REFUSED = `E1228 07:38:08.946884    2846 memcache.go:265] "Unhandled Error" err="couldn't get current server API group list"
The connection to the server 10.0.0.1:6443 was refused - did you specify the right host or port?`;

/** Each row has the cluster, the arguments, the exit code, the cause and the remedy. */
const ROWS = {
  "no kubectl": [{ env: { PATH: "/nonexistent" } }, TO, 104, /needs kubectl, which is not on the PATH/, /Install it/],
  "no kubeconfig": [
    { config: { contexts: null, clusters: null } },
    TO,
    104,
    /no kubeconfig .* ~\/.kube\/config/,
    /KUBECONFIG/,
  ],
  "a broken kubeconfig": [
    { configError: 'error: error loading config file "x": yaml: line 1' },
    TO,
    104,
    /cannot read its kubeconfig: .*line 1/,
    /Correct/,
  ],
  "no current context": [{ config: kubeconfig("", "dev") }, TO, 104, /no current context/, /--kube-context: dev/],
  "a wrong context": [{}, [...TO, "--kube-context", "prd"], 104, /no context prd/, /--kube-context: dev, prod/],
  "a context without a cluster": [
    { config: { ...kubeconfig("dev", "dev"), clusters: null } },
    TO,
    104,
    /names no cluster/,
    /--kube-context/,
  ],
  "an unreachable cluster": [
    { error: REFUSED },
    TO,
    112,
    /cannot reach .*: The connection .* was refused/,
    /kubectl --context dev -n load get pods/,
  ],
  "an expired login": [
    { error: "error: You must be logged in to the server (Unauthorized)" },
    TO,
    104,
    /not logged in/,
    /Log in/,
  ],
  "a wrong namespace": [
    { pods },
    ["--to", "k8s://laod"],
    104,
    /namespace laod of the context dev does not exist/,
    /get pods -A/,
  ],
  "a namespace that cannot be checked": [
    { forbidden: ["get namespaces"] },
    ["--to", "k8s://laod"],
    112,
    /no pods of agents/,
    /Check the namespace/,
  ],
  "a namespace without agents": [{}, TO, 112, /has no pods of agents/, /loadswarm up k8s:\/\/load --kube-context dev/],
  "a DaemonSet without nodes": [
    {
      objects: [
        {
          kind: "DaemonSet",
          metadata: { name: "loadswarm" },
          spec: { template: { spec: { nodeSelector: { pool: "a" } } } },
          status: { desiredNumberScheduled: 0 },
        },
      ],
    },
    TO,
    112,
    /has no pods of agents/,
    /kubectl --context dev -n load label node NODE pool=a/,
  ],
  "a Deployment without replicas": [
    { objects: [{ kind: "Deployment", metadata: { name: "loadswarm" }, spec: { replicas: 0 } }] },
    TO,
    112,
    /has no pods of agents/,
    /kubectl --context dev -n load scale deployment\/loadswarm/,
  ],
  "no ready agent": [
    { pods: ["a", "b"].map((name) => pod(name, "", waiting("ImagePullBackOff"))) },
    TO,
    112,
    /no agent is ready .*\(2 ImagePullBackOff\)/,
    /describe pod a/,
  ],
  "several swarms": [
    { pods: twoSwarms },
    TO,
    104,
    /has 2 swarms/,
    /k8s:\/\/load\/loadswarm or --to k8s:\/\/load\/blue/,
  ],
  "several swarms in one workload": [
    { pods: [pod("a", ""), pod("b", "", { keySecret: "new" })] },
    TO,
    104,
    /has 2 swarms/,
    /load\/a or .*load\/b/,
  ],
  "a wrong workload": [
    { pods: twoSwarms },
    ["--to", "k8s://load/green"],
    104,
    /no workload or pod of agents named green/,
    /load\/blue/,
  ],
  "no permission to list pods": [
    { pods, forbidden: ["list pods"] },
    TO,
    104,
    /bob may not list pods/,
    /verb list on pods/,
  ],
  "no permission to get pods": [{ pods, forbidden: ["get pods"] }, TO, 104, /bob may not get pods/, /verb get on pods/],
  "no permission to forward": [
    { pods, forbidden: ["create pods/portforward"] },
    TO,
    104,
    /may not create pods\/portforward/,
    /verb create on pods\/portforward/,
  ],
  "no permission to read the Secret": [
    { pods: guarded, forbidden: ["get secrets"] },
    TO,
    104,
    /need a token, .* may not get secrets/,
    /--token-file .* verb get on secrets/,
  ],
  "no Secret": [{ pods: guarded }, TO, 104, /no Secret team/, /--token-file/],
  "a Secret without a token": [
    { pods: guarded, secrets: { team: "# nobody\n" } },
    TO,
    104,
    /no Secret team with one/,
    /--token-file/,
  ],
  "no namespace": [{}, ["--to", "k8s://"], 104, /is not k8s:\/\/NAMESPACE/, /k8s:\/\/NAMESPACE/],
  "a namespace that is a flag": [{}, ["--to", "k8s://--all"], 104, /is not k8s:\/\/NAMESPACE/, /k8s:\/\/NAMESPACE/],
  "no slashes": [{}, ["--to", "k8s:load"], 104, /is not k8s:\/\/NAMESPACE/, /k8s:\/\/NAMESPACE/],
  "a second address": [{}, ["--to", "k8s://load,k8s://default"], 104, /cannot be combined/, /give it alone/],
};

describe("--to k8s:// explains", { concurrency: 2 }, () => {
  for (const [what, [{ env, ...state }, args, exitCode, cause, remedy]] of Object.entries(ROWS)) {
    it(what, async () => {
      const { code, out, err } = await runCli(
        [...(what.startsWith("several swarms") ? ["scale", "r", "--vus", "2"] : ["status"]), ...args],
        new FakeIo({ ...new FakeCluster(state).env, ...env }),
      );
      const [first, ...rest] = err.trimEnd().split("\n");
      assert.match(first, cause);
      assert.match(rest.join("\n"), remedy);
      assert.deepEqual([code, out, rest.filter((line) => !line.startsWith("  "))], [exitCode, "", []]);
    });
  }
});
