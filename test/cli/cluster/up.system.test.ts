// Tests `up` and `down` against the stand-in for kubectl: what they refuse, what they send, and what they explain.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { keysBeside } from "../../../node/cli/cluster/keys.ts";
import { membershipOf } from "../../../node/cli/cluster/rollout.ts";
import { DEFAULTS } from "../../../node/cli/cluster/settings.ts";
import { marked, swarmObjects } from "../../../node/cli/cluster/swarm-objects.ts";
import { FakeCluster, kubeconfig } from "../../client/kubernetes/fake-cluster.ts";
import { find, objectsOf, podsOf } from "../../kubernetes/manifest.ts";
import { until } from "../../support/until.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const UP = ["up", "k8s://load"];
const object = (kind, name, metadata = {}) => ({ kind, metadata: { name, ...metadata } });
const helm = { labels: { "loadswarm.io/agent": "true" }, annotations: { "meta.helm.sh/release-name": "team" } };
const keys = keysBeside([]);
const installed = (settings) => [
  ...keys.missing.map((secret) => marked(secret, "load")),
  ...swarmObjects("load", { ...DEFAULTS, ...settings }, keys.operator),
];

const ENFORCE = "pod-security.kubernetes.io/enforce";
const JOIN = ["--mesh", "outbound", "--join", "eu.test:7400"];
const [theirKey, , theirOperator] = keysBeside([]).missing.map(({ data }) => data);
const secrets = {
  "loadswarm-swarm-key": { "swarm.key": atob(theirKey["swarm.key"]) },
  "loadswarm-operator": { "operator.key": atob(theirOperator["operator.key"]), token: atob(theirOperator.token) },
};

const REFUSALS = {
  "a misspelt mesh": [{}, [...UP, "--mesh", "nodes"], /"nodes" is unknown.*did you mean.*node/i],
  "a long zone": [{}, [...UP, "--zone", "z".repeat(101)], /--zone has 101 characters/],
  "a site without a port": [{}, [...UP, "--join", "eu.test"], /not HOST:PORT/],
  "a bad block": [{}, [...UP, "--mesh-from", "10.0.0.0/33"], /not a CIDR block/],
  "a join from a closed mesh": [{}, [...UP, "--dry-run", "--join", "eu.test:1"], /--join needs --mesh pod/],
  "nothing to dial": [{}, [...UP, "--dry-run", "--mesh", "outbound"], /needs --join/],
  "sources for a closed mesh": [{}, [...UP, "--dry-run", "--mesh-from", "::/0"], /needs --mesh pod or node/],
  "a join with new keys": [{}, [...UP, ...JOIN], /new swarm key.*--keys-from/s],
  "keys of an empty cluster": [{}, [...UP, "--keys-from", "prod"], /no Secret loadswarm-swarm-key .* context prod/],
  "other keys than those in use": [
    { secrets, objects: installed({}) },
    [...UP, "--keys-from", "prod"],
    /another swarm.key/,
  ],
  "a host port in the strict namespace of others": [
    { labels: { [ENFORCE]: "baseline" } },
    [...UP, "--mesh", "node"],
    /level baseline/,
  ],
  "a toleration without an effect": [{}, [...UP, "--toleration", "spot=true"], /not KEY\[=VALUE\]:EFFECT/],
  "a misspelt effect": [{}, [...UP, "--toleration", "spot:noschedule"], /not KEY\[=VALUE\]:EFFECT/],
  "a selector without a value": [{}, [...UP, "--node-selector", "pool"], /"pool" is not KEY=VALUE/],
  "a selector with a bad key": [{}, [...UP, "--node-selector", "A.b/c/d=e"], /is not KEY=VALUE/],
  "two values of one label": [{}, [...UP, "--node-selector", "a=b,a=c"], /two values for a/],
  "a bad name of a claim": [{}, [...UP, "--history-claim", "My_Claim"], /is not a name in Kubernetes/],
  "a claim that does not exist": [{}, [...UP, "--history-claim", "runs"], /has no PersistentVolumeClaim runs/],
  "an unknown kind of histogram": [{}, [...UP, "--remote-write-histograms", "old"], /native.*classic/s],
  "no kubectl": [{ env: { PATH: "/nonexistent" } }, UP, /needs kubectl.*Install it/s],
  "no context": [{ config: kubeconfig("", "dev") }, UP, /no current context.*--kube-context: dev/s],
  "a bare namespace": [{}, ["up", "load"], /"load" is not k8s:\/\/NAMESPACE/],
  "no agents": [{}, [...UP, "--agents", "0"], /--agents: "0" is not at least 1/],
  "two sizes": [{}, [...UP, "--agents", "3", "--daemonset"], /each decide the number of agents/],
  "a bad number of cores": [{}, [...UP, "--cpu", "two"], /not a number of cores/],
  "memory without a unit": [{}, [...UP, "--memory", "512"], /below 256MiB.*unit/s],
  "a bad image": [{}, [...UP, "--image", "my image"], /not the name of an image/],
  "a ceiling of 0": [{}, [...UP, "--allow-rate", "0"], /--allow-rate: "0" is not at least/],
  "a URL as a target": [{}, [...UP, "--allow-target", "http://shop/"], /--allow-target "http:\/\/shop\/"/],
  "a password in a URL": [{}, [...UP, "--remote-write-url", "http://a:b@c/"], /contains a user or password/],
  "a Grafana that is no URL": [{}, [...UP, "--grafana-url", "grafana"], /--grafana-url "grafana" is not an HTTP URL/],
  "no right to make the namespace": [
    { forbidden: ["create namespaces"] },
    ["up", "k8s://new"],
    /may not create namespaces/,
  ],
  "no right to make a policy": [{ forbidden: ["create networkpolicies"] }, UP, /may not create networkpolicies/],
  "the namespace of an application": [
    { objects: [object("Deployment", "shop")] },
    UP,
    /holds deployment\/shop, which up/,
  ],
  "a key that somebody else made": [
    { objects: [object("Secret", "loadswarm-swarm-key")] },
    UP,
    /holds secret\/loadswarm-/,
  ],
  "a Helm release": [{ objects: [object("DaemonSet", "loadswarm", helm)] }, UP, /holds the Helm release team/],
  "another kind of swarm": [{ objects: installed({}) }, [...UP, "--daemonset"], /is a Deployment.*loadswarm down/s],
  "down for a Helm release": [
    { objects: [object("DaemonSet", "loadswarm", helm)] },
    ["down", "k8s://load"],
    /helm uninstall/,
  ],
  "down without the right": [{ forbidden: ["delete secrets"] }, ["down", "k8s://load"], /may not delete secrets/],
};

describe("refusals before anything is changed", () => {
  for (const [name, [{ env, ...state }, args, message]] of Object.entries(REFUSALS)) {
    it(name, async () => {
      const cluster = new FakeCluster(state);
      const { code, err } = await runCli(args, new FakeIo({ ...cluster.env, ...env }));
      assert.match(err, message);
      assert.deepEqual([code, err.split("\n").length, cluster.changes], [104, 3, []], err);
    });
  }
});

/** No pod ever comes up in the stand-in, so `up` ends at its timeout. */
async function up(state, ...flags) {
  const cluster = new FakeCluster(state);
  const { code, out, err } = await runCli([...UP, "--timeout", "1s", ...flags], new FakeIo(cluster.env));
  assert.equal(code, 112, err);
  const sent = (wanted) => cluster.changes.filter(({ command }) => command === wanted).flatMap(({ items }) => items);
  return { created: sent("create"), applied: sent("apply"), shown: out + err + JSON.stringify(cluster.calls) };
}

describe("up", { concurrency: 4 }, () => {
  it("names the context, and shows its keys in no output, argument or variable", async () => {
    const { created, applied, shown } = await up({});
    assert.match(shown, /^starting 3 agents .* in the namespace load of the context dev\n/);
    const values = created.flatMap(({ data }) => Object.values(data));
    assert.equal(values.length, 4);
    for (const value of values)
      for (const text of [value, atob(value).match(/\S{64}/)[0]])
        assert.ok(!(shown + JSON.stringify(applied)).includes(text));
  });

  it("keeps the keys, the earlier settings and a size that kubectl has set", async () => {
    const objects = installed({ image: "r.test/l:1", allowTargets: ["shop.test"], millicores: 250 });
    find(objects, "Deployment/loadswarm").spec.replicas = 7;
    const { created, applied } = await up({ objects }, "--memory", "2GiB");
    assert.deepEqual(created, []);
    assert.deepEqual(find(applied, "ConfigMap/loadswarm").data, find(objects, "ConfigMap/loadswarm").data);
    const { replicas, template } = find(applied, "Deployment/loadswarm").spec;
    const resources = { requests: { cpu: "250m", memory: "2Gi" }, limits: { cpu: "1", memory: "2Gi" } };
    assert.partialDeepStrictEqual([replicas, template.spec.containers[0]], [7, { image: "r.test/l:1", resources }]);
  });

  it("keeps, sets and removes ceilings", async () => {
    const objects = installed({ allowRate: 100, allowVus: 10 });
    const { applied, shown } = await up({ objects }, "--allow-vus", "", "--allow-duration", "2h");
    const { LOADSWARM_ALLOW_RATE, LOADSWARM_ALLOW_VUS, LOADSWARM_ALLOW_DURATION } = find(
      applied,
      "ConfigMap/loadswarm",
    ).data;
    assert.deepEqual([LOADSWARM_ALLOW_RATE, LOADSWARM_ALLOW_VUS, LOADSWARM_ALLOW_DURATION], ["100", undefined, "2h"]);
    assert.match(shown, /--allow-vus changes from 10 to none/);
  });

  it("sets, keeps and removes Grafana's URL, and warns if nothing is pushed", async () => {
    const urlIn = ({ applied }) => find(applied, "ConfigMap/loadswarm").data.LOADSWARM_GRAFANA_URL;
    const objects = installed({ grafanaUrl: "https://g.test/", remoteWriteUrl: "http://p.test/w" });
    const set = await up({}, "--grafana-url", "https://g.test");
    const [kept, removed] = [await up({ objects }), await up({ objects }, "--grafana-url", "")];
    assert.deepEqual([set, kept, removed].map(urlIn), ["https://g.test/", "https://g.test/", undefined]);
    assert.match(set.shown, /warning: runs link to Grafana only if/);
    assert.match(removed.shown, /--grafana-url changes from https:\/\/g.test\/ to none/);
  });

  it("makes only the keys that an interrupted up has left out, with the token that exists", async () => {
    const { created } = await up({ objects: installed({}).slice(0, 2) });
    assert.deepEqual(
      created.map(({ metadata, data }) => [metadata.name, data.token]),
      [["loadswarm-operator", keys.missing[1].data.tokens]],
    );
  });

  it("copies the keys of another cluster but not its token, shows neither, and admits nobody if it dials out", async () => {
    const { created, applied, shown } = await up({ secrets }, ...JOIN, "--keys-from", "prod", "--zone", "us");
    const [key, , operator] = created.map(({ data }) => data);
    assert.deepEqual([key, operator["operator.key"]], [theirKey, theirOperator["operator.key"]]);
    assert.notEqual(operator.token, theirOperator.token);
    assert.deepEqual(shown.match(/(?<="--context=prod","--namespace=load",)"\w+"/g), ['"get"', '"get"']);
    assert.ok(!shown.includes(key["swarm.key"]) && !shown.includes(operator["operator.key"]));
    assert.partialDeepStrictEqual(find(applied, "ConfigMap/loadswarm").data, {
      LOADSWARM_ZONE: "us",
      LOADSWARM_JOIN: "eu.test:7400",
    });
    const { env } = find(applied, "Deployment/loadswarm").spec.template.spec.containers[0];
    assert.deepEqual(
      env.filter(({ name }) => /ZONE|ADVERTISE/.test(name)),
      [{ name: "LOADSWARM_ADVERTISE", value: "none" }],
    );
    assert.equal(find(applied, "NetworkPolicy/loadswarm-mesh").spec.ingress, undefined);
  });

  it("relaxes Pod Security and the policy for a host port, and restores both when the mesh is closed", async () => {
    const labels = { "app.kubernetes.io/managed-by": "loadswarm", [ENFORCE]: "restricted" };
    const opened = await up({ labels, objects: installed({}) }, "--mesh", "node");
    const [{ metadata }] = opened.applied;
    assert.equal(metadata.labels[ENFORCE], "privileged");
    assert.match(opened.shown, /gets the Pod Security level privileged/);
    const closed = await up({ labels: metadata.labels, objects: installed({ mesh: "node" }) }, "--mesh", "closed");
    assert.equal(closed.applied[0].metadata.labels[ENFORCE], "restricted");
    assert.match(closed.shown, /"delete","networkpolicy\/loadswarm-mesh"/);
  });

  it("waits for an agent of the site that it joins, and takes no pod of its own for one", async () => {
    const [pod, ending] = [object("Pod", "new"), object("Pod", "old")];
    const stateWith = (...names) => {
      const body = { members: names.map((name) => ({ name, state: "alive" })) };
      return membershipOf(
        { call: async () => body },
        { mesh: "outbound", join: ["eu.test:7400"] },
        [pod],
        [pod, ending],
        0,
      );
    };
    assert.match((await stateWith("new", "old")).problem.text, /no others at eu.test:7400/);
    assert.deepEqual((await stateWith("new", "far")).formed, { pods: [pod], others: 1 });
  });

  it("puts tolerations, a selector and a claim into the pods, and keeps them", async () => {
    const spot = "kubernetes.azure.com/scalesetpriority";
    const claim = { ...object("PersistentVolumeClaim", "runs"), spec: { accessModes: ["ReadWriteOnce"] } };
    const flags = `--daemonset --toleration ${spot}=spot:NoSchedule --toleration gpu:NoExecute --node-selector pool=load`;
    const first = await up({ objects: [claim] }, ...flags.split(" "), "--history-claim", "runs");
    assert.match(first.shown, /the claim runs is not ReadWriteMany/);
    const again = await up({ objects: [claim, ...first.created, ...first.applied] });
    assert.match(again.shown, /^updating .*\n  no setting changes\n/m);
    const pods = podsOf(again.applied);
    assert.equal(pods.length, 2);
    for (const { spec } of pods) {
      assert.deepEqual(spec.nodeSelector, { pool: "load" });
      assert.deepEqual(spec.tolerations.slice(1), [
        { key: spot, operator: "Equal", value: "spot", effect: "NoSchedule" },
        { key: "gpu", operator: "Exists", effect: "NoExecute" },
      ]);
      assert.deepEqual(
        spec.volumes.find(({ name }) => name === "state"),
        { name: "state", persistentVolumeClaim: { claimName: "runs" } },
      );
    }
  });

  it("says how much the agents push, and passes on the options that lower it", async () => {
    const flags = "--agents 200 --remote-write-url http://p.test/w --remote-write-interval 15s --metrics-detail lean";
    const { err, out } = await runCli([...UP, "--dry-run", ...flags.split(" "), "--remote-write-histograms=classic"]);
    assert.match(err, /200 agents push about [\d,]+ series and [\d,]+ samples a minute.*--remote-write-interval 30s/);
    assert.partialDeepStrictEqual(find(objectsOf(out), "ConfigMap/loadswarm").data, {
      LOADSWARM_REMOTE_WRITE_INTERVAL: "15000ms",
      LOADSWARM_REMOTE_WRITE_HISTOGRAMS: "classic",
      LOADSWARM_METRICS_DETAIL: "lean",
    });
  });

  it("leaves the user ids to OpenShift", async () => {
    const { applied } = await up({ apiVersions: ["security.openshift.io/v1"] });
    assert.deepEqual(Object.keys(podsOf(applied)[0].spec.securityContext), [
      "runAsNonRoot",
      "seccompProfile",
      "sysctls",
    ]);
  });

  it("fits a laptop's cluster, and keeps the context in the commands that it advises", async () => {
    const { applied, shown } = await up(
      { config: kubeconfig("eu", "eu", "kind-my own") },
      "--kube-context",
      "kind-my own",
    );
    assert.deepEqual(podsOf(applied)[0].spec.containers[0].resources.requests, { cpu: "250m", memory: "768Mi" });
    const advised = shown.match(/(?<=`loadswarm )[^`]+/g);
    assert.deepEqual(
      advised,
      ["up", "down"].map((name) => `${name} k8s://load --kube-context 'kind-my own'`),
    );
  });

  it("says at Ctrl-C what is left and how to remove it", async () => {
    const cluster = new FakeCluster({});
    const started = cluster.start([...UP, "--kube-context", "prod"]);
    await until("up waits", () => started.stderr.includes("pods are ready"));
    started.child.kill("SIGINT");
    const { code, stderr } = await started.finished;
    assert.match(
      stderr,
      /interrupted: .* stay in the namespace load.*loadswarm down k8s:\/\/load --kube-context prod\n$/s,
    );
    assert.equal(code, 130);
  });

  it("replaces the pods for another target, and not for another size", () => {
    const templateOf = (settings) => find(installed(settings), "Deployment/loadswarm").spec.template;
    assert.deepEqual(templateOf({ replicas: 50 }), templateOf({}));
    assert.notDeepEqual(templateOf({ allowTargets: ["a.test"] }), templateOf({}));
  });

  it("prints no Secret in a dry run, which needs no kubectl, and sizes the swarm as plan-capacity does", async () => {
    const scenarios = { s: { executor: "constant-arrival-rate", rate: 500_000, duration: "1m", flow: [{ get: "/" }] } };
    const plan = new FakeCluster().write(
      "plan.yaml",
      JSON.stringify({ name: "p", target: "http://shop.test", scenarios }),
    );
    const objects = objectsOf((await runCli([...UP, "--dry-run", "--for", plan, "--cpu", "4"])).out);
    assert.ok(objects.every(({ kind }) => kind !== "Secret"));
    const { agents } = JSON.parse((await runCli(["plan-capacity", plan, "--node-cores", "5", "--json"])).out);
    assert.ok(agents > 3);
    assert.equal(find(objects, "Deployment/loadswarm").spec.replicas, agents);
  });
});

it("says that down leaves scheduled tests, which would run after the next up", async () => {
  const cluster = new FakeCluster({
    objects: [
      { kind: "ConfigMap", metadata: { name: "loadswarm", labels: { "app.kubernetes.io/managed-by": "loadswarm" } } },
      { kind: "CronJob", metadata: { name: "nightly" } },
    ],
  });
  const { code, stderr } = await cluster.run(["down", "k8s://load"]);
  assert.match(stderr, /scheduled tests stay.*: cronjob\/nightly/);
  assert.equal(code, 0);
});
