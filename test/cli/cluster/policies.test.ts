// Tests how pods are fitted to a namespace: by the user's patch and Secrets, and by its LimitRanges and quotas.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { fitAgents, sizeInPatch } from "../../../node/cli/cluster/agent-size.ts";
import { jobObjects } from "../../../node/cli/cluster/job-objects.ts";
import { amountOf, fitted, quantityOf } from "../../../node/cli/cluster/resource-policies.ts";
import { cpuLimitOf, DEFAULTS } from "../../../node/cli/cluster/settings.ts";
import { fitSysctls } from "../../../node/cli/cluster/sysctls.ts";
import { clientOf } from "../../../node/cli/follow/swarm-source.ts";
import { laterCommandText } from "../../../node/client/command-text.ts";
import { lastingFailure, reasonIn } from "../../../node/client/kubernetes/failures.ts";
import { KubectlError } from "../../../node/client/kubernetes/kubectl.ts";
import { objectsOf } from "../../kubernetes/manifest.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const file = join(temporaryFolder(), "patch.yaml");
const UP = "up k8s://load --dry-run --secret loadswarm";
const agent = (fields) => `spec: { containers: [{ name: agent, ${fields} }] }`;

function withPatch(text, line = UP) {
  writeFileSync(file, text);
  return runCli(line.split(" ").toSpliced(2, 0, "--patch", file));
}

it("gives one patch to a lasting swarm, to that of a test and to a Job, and renames nothing in it", async () => {
  const patch = `
    metadata: { labels: { env: qa, since: 2026-01-01 }, annotations: { traffic.sidecar.istio.io/excludeInboundPorts: null } }
    spec: { serviceAccountName: loadswarm, containers: [{ name: agent, env: [{ name: TZ, value: UTC }] }] }`;
  for (const line of [UP, `${UP} --rm -- status`, "job http://shop.test/ --image l:1"]) {
    const { out, err } = await withPatch(patch, line);
    const workload = objectsOf(out).findLast(({ spec }) => spec?.template) ?? assert.fail(err);
    const { metadata, spec } = workload.spec.template;
    for (const { labels } of [metadata, ...objectsOf(out).map((object) => object.metadata)])
      assert.deepEqual([labels.env, labels.since], ["qa", "2026-01-01"]);
    assert.doesNotMatch(out, /^ +\S+excludeInboundPorts: /m);
    assert.deepEqual(
      [spec.serviceAccountName, spec.containers.length, spec.containers[0].env.at(-1).name],
      ["loadswarm", 1, "TZ"],
    );
    if (workload.kind !== "Job")
      assert.deepEqual(spec.volumes.at(-1).projected.sources, [{ secret: { name: "loadswarm" } }]);
  }
});

it("takes the agents' size from a patch, also in the form for a Deployment and without a limit", async () => {
  const { out } = await withPatch(
    `spec: { template: { ${agent("resources: { requests: { cpu: 3 }, limits: { cpu: null } }")} } }`,
  );
  assert.match(out, /"millicores":3000.*resource: requests\.cpu/s);
});

it("refuses a patch that is malformed, breaks the agents or opens their API", async () => {
  const cases = {
    "": /does not hold a map/,
    "a: [": /not one YAML/,
    "spec: {}\n---\nspec: {}": /not one YAML/,
    "spec: &a { b: *a }": /not one YAML/,
    "- op: add": /does not hold a map/,
    "labels: { a: b }": /\.labels cannot be patched/,
    "spec: { replicas: 2, template: {} }": /replicas cannot be patched/,
    "metadata: { labels: { inject: false } }": /inject must be text/,
    "metadata: null": /changes the label/,
    "metadata: { labels: { loadswarm.io/agent: x } }": /changes the label loadswarm/,
    "spec: 1": /must be a map/,
    "spec: null": /removes the container/,
    "spec: { containers: { name: agent } }": /must be a list/,
    "spec: { containers: [null] }": /needs its name/,
    "spec: { containers: [{ name: agnet }] }": /agnet without an image/,
    "spec: { hostNetwork: true }": /hostNetwork/,
    "spec: { volumes: [{ name: api-tokens, secret: { secretName: mine } }] }": /volume api-tokens/,
    "spec: { volumes: [{ $patch: replace }] }": /volume swarm-key/,
    [agent("$patch: delete")]: /removes the container/,
    [agent("args: [agent, --api-token-file=]")]: /args/,
    [agent("env: null")]: /POD_IP in env/,
    [agent("envFrom: [{ secretRef: { name: a } }]")]: /replaces envFrom/,
    [agent("env: [{ name: LOADSWARM_API_TOKEN_FILE, value: '' }]")]: /sets LOADSWARM_API_TOKEN_FILE/,
    [agent("ports: [{ containerPort: 7480, hostPort: 7480 }]")]: /hostPort/,
    [agent("volumeMounts: [{ name: tmp, mountPath: /etc/loadswarm/api-tokens/tokens }]")]: /over the pod's own/,
    [agent("resources: { limits: { cpu: lots } }")]: /not an amount of cpu/,
  };
  for (const [patch, reason] of Object.entries(cases)) {
    const { code, out, err } = await withPatch(patch);
    assert.match(err, reason);
    assert.deepEqual([code, out], [104, ""], patch);
  }
});

const range = (rule) => ({
  kind: "LimitRange",
  metadata: { name: "r" },
  spec: { limits: [{ type: "Container", ...rule }] },
});
const quota = (hard, used, more) => ({
  kind: "ResourceQuota",
  metadata: { name: "q" },
  spec: { hard, ...more },
  status: { used },
});

function sizeUnder(policy, fixed = {}, more = {}) {
  const room = { policies: [policy], fixed, maxAgents: null, replaced: [], say() {}, ...more };
  const settings = fitAgents({ ...DEFAULTS, ...fixed }, 3, room);
  return [settings.millicores, cpuLimitOf(settings), settings.memoryMiB];
}

it("chooses a size that the namespace allows, and changes only the limit of one that the user gave", () => {
  const small = { millicores: 250 };
  const replaced = Array(3).fill({ spec: { containers: [{ resources: { limits: { cpu: "1" } } }] } });
  assert.deepEqual(sizeUnder(range({ max: { cpu: "500m", memory: "600M" } })), [500, 500, 572]);
  assert.deepEqual(sizeUnder(range({ min: { memory: "2Gi" } })), [2000, 2000, 2048]);
  assert.deepEqual(sizeUnder(range({ max: { cpu: "500m" } }), small), [250, 500, 1024]);
  assert.deepEqual(sizeUnder(quota({ "limits.cpu": "2" }), small), [250, 500, 1024]);
  assert.deepEqual(sizeUnder(quota({ "limits.cpu": "4" }), small, { maxAgents: 9 }), [250, 400, 1024]);
  assert.deepEqual(
    sizeUnder(quota({ "limits.cpu": "3" }, { "limits.cpu": "3" }), small, { replaced }),
    [250, 1000, 1024],
  );
  assert.deepEqual(sizeUnder(quota({ cpu: "0" }, {}, { scopes: ["Terminating"] })), [2000, 2000, 1024]);
});

it("quotes the policy that refuses a size, with advice that it allows", () => {
  const policy = quota({ "limits.cpu": "3" }, { "limits.cpu": "1" });
  const refusal = { message: /quota q has limits\.cpu=3, of which 1 is used/, hint: /--cpu 666m or --agents 2/ };
  assert.throws(() => sizeUnder(policy, { millicores: 1000 }), refusal);
  assert.deepEqual(sizeUnder(policy, { millicores: 666 }), [666, 666, 1024]);
});

const patchOf = (resources, ...others) => ({ spec: { containers: [{ name: "agent", resources }, ...others] } });

it("holds the amounts and the sidecars of a patch against the policies", () => {
  const sizeWith = (policy, patch) => sizeUnder(policy, { patch, ...sizeInPatch(patch, {}) });
  const bursts = patchOf({ requests: { cpu: "250m", memory: "512Mi" }, limits: { cpu: 1, memory: "2Gi" } });
  for (const rule of [{ max: { cpu: "500m" } }, { maxLimitRequestRatio: { memory: "2" } }, { min: { memory: "1Gi" } }])
    assert.throws(() => sizeWith(range(rule), bursts), { hint: /^Give a --patch that leaves the agents' \w+ out,/ });
  assert.throws(() => sizeWith(quota({ "limits.cpu": "2" }), bursts), { hint: /out or --agents 2,/ });
  assert.deepEqual(sizeWith(quota({ "requests.memory": "2Gi" }), bursts), [250, 1000, 2048]);
  const sidecar = patchOf({}, { name: "proxy", resources: { limits: { cpu: "200m" } } });
  assert.deepEqual(sizeWith(range({ type: "Pod", max: { cpu: "1" } }), sidecar), [800, 800, 1024]);
  assert.deepEqual(sizeWith(quota({ cpu: "1200m" }), sidecar), [150, 1000, 1024]);
});

it("fits a Job to the room of a quota and to the request of a patch, and warns of a full quota", () => {
  const warnings = [];
  const files = { contents: new Map(), cwd: "", extras: [] };
  const job = { name: "j", image: "l:1", userIds: null, schedule: null, secrets: [], args: [], hashes: [], files };
  const limitOf = (policies, patch) => {
    const [{ spec }] = jobObjects({ ...job, policies, patch, warn: (text) => warnings.push(text) });
    return spec.template.spec.containers[0].resources.limits.cpu;
  };
  assert.equal(limitOf([], patchOf({ requests: { cpu: 2 } })), "2");
  assert.equal(limitOf([quota({ "limits.cpu": "2" }, { "limits.cpu": "1500m" })]), "250m");
  assert.deepEqual(warnings, []);
  assert.equal(limitOf([quota({ "limits.cpu": "2" }, { "limits.cpu": "2" })]), "1");
  assert.match(warnings.join(), /no pod until .* quota q/);
});

it("obeys any policies, and refuses only if no size would", () => {
  let seed = 1;
  const upTo = (max) => 1 + ((seed = (seed * 48_271) % 2_147_483_647) % max);
  const cpu = (amount) => ({ cpu: quantityOf("cpu", amount) });
  for (let i = 0; i < 2000; i++) {
    const [min, max, ratio, requests, limits, pods] = [400, 3000, 4, 9000, 9000, 9].map(upTo);
    assert.equal(amountOf("memory", quantityOf("memory", 64 * max)), 64 * max);
    const policies = [
      range({ min: cpu(min), max: cpu(max), maxLimitRequestRatio: { cpu: String(ratio) } }),
      quota({ ...cpu(requests), "limits.cpu": `${limits}e-3` }),
    ];
    const isAllowed = ({ request, limit }) =>
      min <= request &&
      request <= limit &&
      limit <= Math.min(max, ratio * request, limits / pods) &&
      pods * request <= requests;
    const result = fitted(
      "cpu",
      { request: upTo(2000), limit: 2000, minRequest: 1, maxRequest: Infinity, pods },
      policies,
    );
    assert.ok(
      result.refusedBy ? !isAllowed({ request: min, limit: min }) : isAllowed(result),
      JSON.stringify(policies),
    );
  }
});

it("quotes all lines of a webhook's refusal, and does not take it for a missing right", () => {
  const stderr =
    'Error from server (Forbidden): admission webhook "w" denied the request: \n\nowners:\n  add a label\n';
  assert.match(reasonIn(stderr), /request: owners: add a label$/);
  assert.equal(lastingFailure(stderr, { namespace: "load", context: null }), null);
});

it("advises neither a swarm that is removed nor an address inside a Job's pod", () => {
  const advice = (values, io) =>
    laterCommandText("accept r1", clientOf({ "kube-context": null, "token-file": null, ...values }, io).address);
  const inJob = new FakeIo({ JOB_SWARM: "k8s://load" });
  assert.equal(
    advice({ to: ["http://loadswarm-api:7480"], "own-run": true }, inJob),
    "loadswarm accept r1 --to k8s://load",
  );
  const underUp = Object.assign(new FakeIo(), { ownSwarm: { upText: "loadswarm up k8s://load --rm" } });
  assert.equal(advice({ to: ["k8s://load/gone"] }, underUp), "loadswarm up k8s://load --rm -- accept r1");
});

it("counts the amounts that a LimitRange gives a sidecar against the quota", () => {
  const defaults = range({ default: { cpu: "500m" }, defaultRequest: { cpu: "200m" } });
  const sizeWith = (hard, resources) => {
    const patch = patchOf(undefined, { name: "proxy", resources });
    return sizeUnder(null, { patch }, { policies: [defaults, quota(hard)] });
  };
  for (const hard of [{ "limits.cpu": "3" }, { "requests.cpu": "3" }]) {
    assert.deepEqual(sizeWith(hard), sizeWith(hard, { requests: { cpu: "200m" }, limits: { cpu: "500m" } }));
    assert.ok(sizeWith(hard)[0] < sizeWith(hard, { limits: { cpu: "100m" } })[0]);
  }
});

it("leaves out only the sysctls that the namespace forbids", async () => {
  const [portRange, reserved] = ["net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports"];
  const enforce = "pod-security.kubernetes.io/enforce";
  const forbidden = async (refusedText, version = "latest") => {
    const kubectl = {
      place: { namespace: "load", context: null },
      find: async () => ({ metadata: { labels: { [enforce]: "restricted", [`${enforce}-version`]: version } } }),
      async run(args, input) {
        assert.ok(args.includes("--dry-run=server"));
        if (input.includes(refusedText)) throw new KubectlError("no", this.place);
      },
    };
    return (await fitSysctls(kubectl, DEFAULTS, () => {})).forbiddenSysctls;
  };
  assert.deepEqual(await forbidden("hostPath"), []);
  assert.deepEqual(await forbidden(reserved), [reserved]);
  assert.deepEqual(await forbidden("sysctls"), [portRange, reserved]);
  assert.deepEqual(await forbidden("Pod"), []);
  assert.deepEqual(await forbidden("Pod", "v1.26"), [reserved]);
});
