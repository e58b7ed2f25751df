// Tests that every overlay in k8s/ renders valid objects, and that the pods match docs/kubernetes.md. Without kustomize
// or kubectl the tests are skipped, and in CI they fail.
// Needs: kubernetes

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { BlockList, isIPv6 } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { checkPlanAtStart } from "../../node/agent/publish-at-start.ts";
import { COMMAND_SPECS } from "../../node/cli/args/command-specs.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";
import { VERSION } from "../docs/version.ts";
import { REGISTRY } from "./cluster/address.ts";
import { blockBelow } from "./cluster/manual.ts";
import {
  type Fields,
  find,
  K8S,
  kustomized,
  kustomizeMissing,
  type Manifest,
  nameOf,
  ownOverlay,
  podsOf,
  withComponents,
} from "./manifest.ts";
import { refusalsOf } from "./restricted.ts";
import { errorsOf } from "./validate.ts";

const OVERLAYS = [".", "overlays/daemonset", "overlays/deployment", "overlays/dev"];
const COMPONENTS = [
  "allow-scripts",
  "api",
  "ingress",
  "locust",
  "plan",
  "pod-monitor",
  "priority",
  "script",
  "secrets",
];
/** Agents read these variables in addition to their options. */
const ENVIRONMENT = ["LOADSWARM_CONFIG"];

/** Users create these Secrets themselves, so the overlays do not contain them. */
const USERS_OWN = ["loadswarm-swarm-key"];

const skip = process.env["CI"] === undefined ? (kustomizeMissing ?? false) : false;

const rendered = new Map<string, Manifest[]>();
function objects(overlay: string): Manifest[] {
  if (!rendered.has(overlay)) rendered.set(overlay, kustomized(join(K8S, overlay)));
  return rendered.get(overlay)!;
}

const homeless = (all: readonly Manifest[]) =>
  all
    .filter(
      ({ kind, metadata }) => !["Namespace", "PriorityClass"].includes(kind) && metadata.namespace !== "loadswarm",
    )
    .map(nameOf);
const agentsOf = (all: readonly Manifest[]) =>
  podsOf(all).filter(({ metadata }) => metadata["labels"]["loadswarm.io/agent"] === "true");
const containerOf = (spec: Fields): Fields => spec["containers"][0];

describe("every overlay", { skip }, () => {
  for (const overlay of OVERLAYS) {
    it(`${overlay}: every object is valid for the API server and has no unknown fields`, () => {
      assert.deepEqual(objects(overlay).flatMap(errorsOf), []);
    });

    it(`${overlay}: every pod meets the restricted profile`, () => {
      const pods = podsOf(objects(overlay));
      assert.ok(pods.length > 0);
      for (const { owner, spec } of pods) assert.deepEqual(refusalsOf(spec), [], owner);
    });

    it(`${overlay}: everything is in the namespace, which enforces the restricted profile`, () => {
      assert.deepEqual(homeless(objects(overlay)), []);
      const { labels } = find(objects(overlay), "Namespace/loadswarm").metadata;
      assert.equal(labels["pod-security.kubernetes.io/enforce"], "restricted");
    });

    it(`${overlay}: every mounted object exists, is optional or is created by the user`, () => {
      const there = new Set(
        objects(overlay)
          .filter(({ kind }) => kind === "ConfigMap")
          .map(({ metadata }) => metadata.name),
      );
      const isThere = (source: Fields) =>
        source["configMap"] !== undefined
          ? source["configMap"].optional || there.has(source["configMap"].name)
          : source["secret"] !== undefined
            ? source["secret"].optional || USERS_OWN.includes(source["secret"].secretName)
            : source["projected"] === undefined || source["projected"].sources.every(isThere);
      for (const { owner, spec } of podsOf(objects(overlay))) {
        for (const volume of (spec["volumes"] ?? []) as Fields[])
          assert.ok(isThere(volume), `${owner}: ${volume["name"]}`);
      }
    });

    it(`${overlay}: selectors match the intended pods and no others`, () => {
      const pods = podsOf(objects(overlay));
      const owners = (selector: Fields) =>
        pods
          .filter(({ metadata }) => Object.entries(selector).every(([k, v]) => metadata["labels"][k] === v))
          .map(({ owner }) => owner);
      for (const object of objects(overlay)) {
        const selector = object["spec"]?.selector?.matchLabels ?? object["spec"]?.selector;
        if (object["spec"]?.template !== undefined) assert.deepEqual(owners(selector), [nameOf(object)]);
        else if (object.kind === "PodDisruptionBudget")
          assert.deepEqual(owners(selector), [`Deployment/${object.metadata.name}`]);
        else if (nameOf(object) === "Service/loadswarm") {
          assert.deepEqual(
            owners(selector),
            agentsOf(objects(overlay)).map(({ owner }) => owner),
          );
        } else if (object.kind === "Service")
          assert.deepEqual(owners(selector), [`Deployment/${object.metadata.name}`]);
      }
    });
  }
});

describe("an agent's pod", { skip }, () => {
  const agents = () => OVERLAYS.flatMap((overlay) => agentsOf(objects(overlay)));

  it("is the same in a DaemonSet and in a Deployment, except for its placement", () => {
    const places = ["nodeSelector", "tolerations", "topologySpreadConstraints"];
    const strip = (spec: Fields): Fields =>
      Object.fromEntries(Object.entries(spec).filter(([name]) => !places.includes(name)));
    const [first, ...others] = [
      ...agentsOf(objects("overlays/daemonset")),
      ...agentsOf(objects("overlays/deployment")),
    ];
    assert.equal(others.length, 2);
    for (const other of others) assert.deepEqual(strip(other.spec), strip(first!.spec));
  });

  it("requests whole cores equal to its limit, and has one load thread per core", () => {
    for (const { spec } of agents()) {
      const { resources, env } = containerOf(spec);
      assert.deepEqual(resources.requests, resources.limits);
      assert.match(resources.limits.cpu, /^[1-9]\d*$/);
      const workers = env.find((each: Fields) => each["name"] === "LOADSWARM_WORKERS");
      assert.deepEqual(workers.valueFrom.resourceFieldRef, { containerName: "agent", resource: "limits.cpu" });
    }
  });

  it("has no token and no variables from Service links", () => {
    for (const { spec } of agents()) {
      assert.deepEqual([spec["automountServiceAccountToken"], spec["enableServiceLinks"]], [false, false]);
    }
  });

  it("sets only options that the agent has", () => {
    const known = new Set(
      COMMAND_SPECS.agent.options.map(({ name }) => `LOADSWARM_${name.toUpperCase().replaceAll("-", "_")}`),
    );
    for (const overlay of OVERLAYS) {
      const config = Object.keys(find(objects(overlay), "ConfigMap/loadswarm")["data"]);
      const pods = agentsOf(objects(overlay)).flatMap(({ spec }) =>
        containerOf(spec)["env"].map((each: Fields) => each["name"]),
      );
      const unknown = [...config, ...pods].filter((name) => name.startsWith("LOADSWARM_") && !known.has(name));
      assert.deepEqual(
        unknown.filter((name) => !ENVIRONMENT.includes(name)),
        [],
      );
    }
  });

  it("has all three probes on the read-only port, and opens only that port and the swarm's", () => {
    for (const { spec } of agents()) {
      const agent = containerOf(spec);
      for (const probe of ["startupProbe", "livenessProbe", "readinessProbe"])
        assert.equal(agent[probe].httpGet.port, "health");
      assert.deepEqual(
        agent["ports"].map((port: Fields) => port["containerPort"]),
        [7400, 7481],
      );
    }
  });

  it("has a grace period longer than an agent needs to leave", () => {
    for (const { spec } of agents()) assert.ok(spec["terminationGracePeriodSeconds"] >= 30);
  });

  it("mounts only defined volumes, and all except the temporary folders and the history read-only", () => {
    for (const { spec } of agents()) {
      const volumes = spec["volumes"].map((volume: Fields) => volume["name"]);
      for (const { name, readOnly, mountPath } of containerOf(spec)["volumeMounts"]) {
        assert.ok(volumes.includes(name));
        assert.equal(readOnly === true, !["/tmp", "/var/tmp"].includes(mountPath) && name !== "state");
      }
    }
  });
});

/** Evaluates the egress rules for an address outside the cluster. A rule without `to` or `ports` matches all of them. */
function allowsEgress(egress: Fields[], address: string, port: number, protocol: string): boolean {
  const isIn = (cidr: string) => {
    const [network, bits] = cidr.split("/");
    if (isIPv6(network!) !== isIPv6(address)) return false;
    const [list, family] = [new BlockList(), isIPv6(address) ? "ipv6" : "ipv4"] as const;
    list.addSubnet(network!, Number(bits), family);
    return list.check(address, family);
  };
  const hasAddress = ({ ipBlock }: Fields) => ipBlock && isIn(ipBlock.cidr) && !ipBlock.except?.some(isIn);
  const hasPort = (each: Fields) => each["port"] === port && (each["protocol"] ?? "TCP") === protocol;
  return egress.some(({ to, ports }) => (to?.some(hasAddress) ?? true) && (ports?.some(hasPort) ?? true));
}

const policiesOf = (overlay: string) => objects(overlay).filter(({ kind }) => kind === "NetworkPolicy");
const blocksOf = (rules: Fields[]) =>
  rules.flatMap(({ to = [], ports }) => to.flatMap(({ ipBlock }: Fields) => (ipBlock ? [{ ...ipBlock, ports }] : [])));

describe("the network policy", { skip }, () => {
  it("holds although Azure's engine drops every policy that has an IPv6 block", () => {
    const kept = policiesOf(".").filter(({ spec }) => blocksOf(spec.egress).every(({ cidr }) => !cidr.includes(":")));
    assert.ok(kept.some(({ spec }) => spec.ingress.some(({ ports }: Fields) => ports[0].port === "mesh")));
    const egress = kept.flatMap(({ spec }) => spec.egress);
    assert.deepEqual(
      [allowsEgress(egress, "10.20.0.1", 80, "TCP"), allowsEgress(egress, "169.254.169.254", 80, "TCP")],
      [true, false],
    );
  });

  it("opens DNS by a narrower block than any `except`, because the longest prefix alone decides on EKS", () => {
    const blocks = blocksOf(policiesOf(".").flatMap(({ spec }) => spec.egress));
    for (const resolver of ["169.254.20.10/32", "169.254.169.253/32", "fd00:ec2::253/128"])
      assert.deepEqual(
        blocks.find(({ cidr }) => cidr === resolver)?.ports.map(({ port }: Fields) => port),
        [53, 53],
      );
  });

  it("allows DNS to the link-local resolvers of managed clusters, and no other port there", () => {
    const resolvers = ["169.254.20.10", "169.254.169.254", "169.254.10.10", "168.63.129.16", "fd00:ec2::253"];
    for (const overlay of OVERLAYS) {
      const egress = policiesOf(overlay).flatMap(({ spec }) => spec.egress ?? []);
      assert.ok(allowsEgress(egress, "2001:db8::1", 80, "TCP"));
      for (const protocol of ["UDP", "TCP"]) {
        assert.ok(allowsEgress(egress, "10.20.0.1", 80, protocol), "a target stays reachable");
        for (const address of resolvers) {
          const open = [52, 53, 54, 80, 443, 988, 7400].filter((port) => allowsEgress(egress, address, port, protocol));
          assert.deepEqual(open, [53], `${overlay}: ${protocol} to ${address}`);
        }
      }
    }
  });

  it("opens the tunnel of Istio's ambient mode only to the peers of the swarm's port and of the API", () => {
    const policies = withComponents(["api", "mesh"]).filter(({ kind }) => kind === "NetworkPolicy");
    const rules = policies.flatMap(({ spec }) => [...(spec.ingress ?? []), ...(spec.egress ?? [])]);
    const having = (...wanted) => rules.filter(({ ports }) => ports?.some(({ port }) => wanted.includes(port)));
    assert.equal(having(15008).length, 5);
    assert.deepEqual(having(15008), having("mesh", 7400, "api"));
  });

  it("lets agents reach pods by selector, since address blocks do not match pods with Cilium", () => {
    const { egress } = find(objects("."), "NetworkPolicy/loadswarm")["spec"];
    const anyPort = egress.filter((rule: Fields) => rule["ports"] === undefined).flatMap((rule: Fields) => rule["to"]);
    assert.ok(anyPort.some((peer: Fields) => isDeepStrictEqual(peer, { namespaceSelector: {} })));
  });
});

describe("scaling", { skip }, () => {
  it("a rollout replaces at most a tenth of the agents at a time", () => {
    const workloads = ["daemonset", "deployment"].flatMap((name) => objects(`overlays/${name}`));
    const strategies = workloads.flatMap(({ spec }) => spec?.updateStrategy ?? spec?.strategy ?? []);
    assert.deepEqual(
      strategies.map(({ rollingUpdate }) => rollingUpdate.maxUnavailable),
      ["10%", "10%", "10%"],
    );
  });

  it("the DaemonSet has a Deployment of the same swarm beside it, with no replicas", () => {
    const all = objects("overlays/daemonset");
    assert.equal(find(all, "Deployment/loadswarm-extra")["spec"].replicas, 0);
    assert.deepEqual(find(all, "Service/loadswarm")["spec"].selector, { "app.kubernetes.io/name": "loadswarm" });
  });

  it("the Service includes agents that are not ready, so that they can find each other", () => {
    const { spec } = find(objects("."), "Service/loadswarm") as Fields;
    assert.deepEqual([spec.clusterIP, spec.publishNotReadyAddresses], ["None", true]);
  });
});

describe("overlays/dev", { skip }, () => {
  it("allows the target of the plan that docs/kubernetes.md names for it", () => {
    const kind = readFileSync(join(K8S, "../docs/kubernetes.md"), "utf8")
      .split("\n")
      .find((line) => line.includes("kubectl apply -k k8s/overlays/dev"))!;
    const all = objects("overlays/dev");
    const parsed = parsePlan(readFileSync(join(K8S, "..", / publish (\S+) /.exec(kind)![1]!), "utf8"));
    assert.ok(parsed.ok);
    const allowed = find(all, "ConfigMap/loadswarm")["data"].LOADSWARM_ALLOW_TARGET;
    assert.deepEqual(
      parsed.plan.targets.map((target) => new URL(target).hostname),
      [allowed],
    );
  });
});

describe("a user's own overlay", { skip }, () => {
  it("has the effect that docs/kubernetes.md describes", () => {
    const shown = blockBelow("With Kustomize");
    const all = ownOverlay((pathTo) => shown.replace("../k8s/overlays", pathTo("overlays")));
    assert.deepEqual(all.flatMap(errorsOf), []);
    assert.match(find(all, "ConfigMap/loadswarm")["data"].LOADSWARM_ALLOW_TARGET, /shop\.example\.com/);
    for (const { spec } of agentsOf(all)) {
      assert.deepEqual(
        [containerOf(spec)["image"], containerOf(spec)["resources"].limits.cpu],
        [`${REGISTRY}/loadswarm:${VERSION}`, "15"],
      );
    }
  });
});

describe("components", { skip }, () => {
  for (const component of COMPONENTS) {
    it(`${component}: renders valid objects in the namespace`, () => {
      const all = withComponents([component]);
      assert.deepEqual(all.flatMap(errorsOf), []);
      assert.deepEqual(homeless(all), []);
    });
  }

  it("plan: mounts a valid plan at the path that the agents publish", () => {
    const all = withComponents(["plan"]);
    const path = find(all, "ConfigMap/loadswarm")["data"].LOADSWARM_PUBLISH;
    const agent = containerOf(agentsOf(all)[0]!.spec);
    const mount = agent["volumeMounts"].find((each: Fields) => path === `${each["mountPath"]}/plan.yaml`);
    assert.equal(mount.name, "plan");
    const parsed = parsePlan(find(all, "ConfigMap/loadswarm-plan")["data"]["plan.yaml"]);
    assert.ok(parsed.ok);
    checkPlanAtStart(parsed);
  });

  it("script, secrets, api and ingress: set only options that the agent has, and mount the files that those name", () => {
    const all = withComponents(["script", "secrets", "api", "ingress"]);
    const data = find(all, "ConfigMap/loadswarm")["data"];
    const known = COMMAND_SPECS.agent.options.map(({ name }) => `LOADSWARM_${name.toUpperCase().replaceAll("-", "_")}`);
    assert.deepEqual(
      Object.keys(data).filter((name) => !known.includes(name)),
      [],
    );
    for (const { spec } of agentsOf(all)) {
      const mounts = containerOf(spec)["volumeMounts"];
      const volumeOf = (path: string) =>
        mounts.find(({ mountPath }: Fields) => `${path}/`.startsWith(`${mountPath}/`))?.name;
      const paths = [data.LOADSWARM_PUBLISH, data.LOADSWARM_SECRETS_DIR, data.LOADSWARM_API_TOKEN_FILE];
      assert.deepEqual(paths.map(volumeOf), ["plan", "run-secrets", "api-tokens"]);
      assert.deepEqual(refusalsOf(spec), []);
    }
    assert.ok("script.js" in find(all, "ConfigMap/loadswarm-plan")["data"]);
  });

  it("history: replaces the pod's own state directory with the shared claim", () => {
    const all = withComponents(["history"]);
    const claimName = find(all, "PersistentVolumeClaim/loadswarm-history").metadata.name;
    for (const { spec } of agentsOf(all)) {
      const { env, volumeMounts } = containerOf(spec);
      const directory = env.find(({ name }: Fields) => name === "LOADSWARM_STATE_DIR").value;
      const { name } = volumeMounts.find(({ mountPath }: Fields) => mountPath === directory);
      const volume = spec["volumes"].find((one: Fields) => one["name"] === name);
      assert.deepEqual(volume, { name, persistentVolumeClaim: { claimName } });
    }
  });

  it("api and ingress: lead from the name that the agents accept to the port on which they listen", () => {
    const all = withComponents(["api", "ingress"]);
    const [rule] = find(all, "Ingress/loadswarm-api")["spec"].rules;
    assert.equal(rule.host, find(all, "ConfigMap/loadswarm")["data"].LOADSWARM_API_HOST);
    const { name, port } = rule.http.paths[0].backend.service;
    const { targetPort } = find(all, `Service/${name}`)["spec"].ports.find(
      (each: Fields) => each["name"] === port.name,
    );
    assert.deepEqual(find(all, "NetworkPolicy/loadswarm-api")["spec"].ingress, [
      { ports: [{ port: targetPort }, { port: 15008 }] },
    ]);
    for (const { spec } of agentsOf(all)) {
      const { ports, env } = containerOf(spec);
      const { containerPort } = ports.find((each: Fields) => each["name"] === targetPort);
      const names = env.map((each: Fields) => each["name"]);
      assert.equal(env[names.indexOf("LOADSWARM_API")].value, `[::]:${containerPort}`);
      assert.ok(names.indexOf("POD_IP") < names.indexOf("LOADSWARM_LISTEN"), "a variable must precede its use");
    }
  });

  it("pod-monitor: scrapes a port that agents have", () => {
    const all = withComponents(["pod-monitor"]);
    const { selector, podMetricsEndpoints } = find(all, "PodMonitor/loadswarm")["spec"];
    const { metadata, spec } = agentsOf(all)[0]!;
    for (const [label, value] of Object.entries(selector.matchLabels)) assert.equal(metadata["labels"][label], value);
    assert.ok(containerOf(spec)["ports"].some((port: Fields) => port["name"] === podMetricsEndpoints[0].port));
  });

  it("priority: every agent has the class, which never evicts other pods", () => {
    const all = withComponents(["priority"]);
    assert.equal(find(all, "PriorityClass/loadswarm")["preemptionPolicy"], "Never");
    for (const { spec } of agentsOf(all)) assert.equal(spec["priorityClassName"], "loadswarm");
  });
});
