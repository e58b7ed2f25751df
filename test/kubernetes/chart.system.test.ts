// Tests that the Helm chart renders the same objects as Kustomize by default, and that its values have the documented
// effect.
// Needs: kubernetes

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { defaultMemoryMiB, MIB, minLimitsFor } from "../../node/budget/sizes.ts";
import { newOperator } from "../../node/wire/permit.ts";
import { runCli } from "../cli/fake-io.ts";
import { VERSION } from "../docs/version.ts";
import {
  type Fields,
  find,
  helm,
  helmMissing,
  K8S,
  kustomized,
  kustomizeMissing,
  type Manifest,
  memoryMiBOf,
  nameOf,
  objectsOf,
  podsOf,
  templated,
  withComponents,
} from "./manifest.ts";
import { refusalsOf } from "./restricted.ts";
import { errorsOf } from "./validate.ts";

const OPERATOR = newOperator().operator;

/** The chart has no Namespace, because Helm stores its own records there and needs it to exist already. */
const isInRelease = (object: Manifest): boolean => object.kind !== "Namespace";

const CHECKSUM = "loadswarm.io/checksum";

/** Leaves out the checksum, which Kustomize cannot compute. */
function byName(objects: readonly Manifest[]): Fields {
  const text = JSON.stringify(Object.fromEntries(objects.map((object) => [nameOf(object), object])));
  return JSON.parse(text, (key, value) => (key === CHECKSUM ? undefined : value));
}

const agentOf = (objects: readonly Manifest[]): Fields => podsOf(objects)[0]!.spec["containers"][0];
const configOf = (objects: readonly Manifest[]): Fields => find(objects, "ConfigMap/loadswarm")["data"];

// In CI a missing tool fails the tests instead of skipping them.
const skip = process.env["CI"] === undefined ? (helmMissing ?? kustomizeMissing ?? false) : false;

describe("the Helm chart", { skip }, () => {
  const same: readonly [string, Fields][] = [
    ["daemonset", {}],
    ["deployment", { "agents.mode": "deployment" }],
  ];
  for (const [overlay, values] of same) {
    it(`renders what overlays/${overlay} renders, object by object${overlay === "daemonset" ? ", by default" : ""}`, () => {
      const expected = kustomized(join(K8S, "overlays", overlay)).filter(isInRelease);
      const actual = templated(values);
      assert.equal(actual.length, expected.length);
      assert.deepEqual(byName(actual), byName(expected));
    });
  }

  it("leaves its test to a Job that only the installation runs", () => {
    const test = { "script.source": "export default () => {}", "script.env": { A: "$(B)" } };
    assert.throws(() => templated(test), /needs operators/);
    const objects = templated({ ...test, operators: [OPERATOR], api: { enabled: true, hosts: ["loadswarm-api"] } });
    const job = find(objects, "Job/loadswarm-publish");
    assert.equal(configOf(objects)["LOADSWARM_PUBLISH"], undefined);
    assert.equal(job.metadata.annotations["helm.sh/hook"], "post-install");
    const { args } = job["spec"].template.spec.containers[0];
    assert.deepEqual(args.slice(1, 4), ["/etc/loadswarm/plan/script.js", "--min-agents=2", "--env=A=$$(B)"]);
  });

  it("refuses a credential among the script's variables, and shows how to use a Secret", () => {
    const withEnv = (env) =>
      templated({ "script.source": "export default () => {}", "script.env": env, publishOnce: false });
    for (const env of [{ API_TOKEN: "t0ken" }, { SECRET_KEY_BASE: "4f9a1c77e2" }, { DB: "mysql://app:pw@db" }])
      assert.throws(() => withEnv(env), /create secret generic/);
    withEnv({ AUTH: "basic", USE_TOKEN: "1", SECRET_MANAGER_REGION: "us-east-1", PROJECT_KEY: "shop" });
  });

  it("gives an agent the default memory for its cores", () => {
    for (const cores of [1, 3, 16])
      assert.equal(
        memoryMiBOf(agentOf(templated({ "resources.cpu": cores })).resources.limits),
        defaultMemoryMiB(cores),
      );
  });

  it("refuses the memory that an agent would refuse, and names the least", () => {
    const leastMiB = minLimitsFor(1).memoryBytes / MIB;
    assert.doesNotThrow(() => templated({ "resources.memory": `${leastMiB}Mi` }));
    assert.throws(() => templated({ "resources.memory": `${leastMiB - 1}Mi` }), new RegExp(`at least ${leastMiB}Mi`));
  });

  it("renders what the components for a script, secrets, the API and the ingress render", () => {
    // Kustomize puts the items that a patch adds first, and the chart puts them last.
    const sorted = (objects: readonly Manifest[]) =>
      JSON.parse(JSON.stringify(byName(objects)), (_, value) =>
        Array.isArray(value) ? value.toSorted((a, b) => String(a.name).localeCompare(String(b.name))) : value,
      );
    const actual = templated({
      publishOnce: false,
      "script.source": readFileSync(join(K8S, "components/script/script.js"), "utf8"),
      "script.env": { TARGET: "http://loadswarm-target.loadswarm.svc.cluster.local:8080" },
      runSecrets: "loadswarm-run-secrets",
      api: { enabled: true, hosts: ["loadswarm.example.com"], ingress: { enabled: true } },
    });
    assert.deepEqual(
      sorted(actual),
      sorted(withComponents(["script", "secrets", "api", "ingress"]).filter(isInRelease)),
    );
  });

  const sites = [
    ["deployment", "", { mode: "closed" }],
    ["daemonset", "eu", { mode: "node", from: ["10.0.0.0/8", "fd00::/8"] }],
    ["deployment", "", { mode: "pod" }],
    ["deployment", '$(POD_IP): "no"', { mode: "outbound", join: ["a.test:7400", "[fd00::1]:7400"] }],
  ];
  for (const [mode, zone, mesh] of sites) {
    it(`renders what \`loadswarm up\` makes for a ${mode} with the mesh ${mesh.mode}, given the same settings`, async () => {
      const flags = "--image r.test/l:9 --cpu 4 --memory 3GiB --allow-target a.test --pull-secret p --locust --dry-run";
      const { out } = await runCli([
        "up",
        "k8s://loadswarm",
        ...flags.split(" "),
        ..."--allow-rate 0.5 --allow-vus 2000000 --allow-duration 90m".split(" "),
        `--daemonset=${mode === "daemonset"}`,
        `--zone=${zone}`,
        `--mesh=${mesh.mode}`,
        `--join=${mesh.join ?? ""}`,
        `--mesh-from=${mesh.from ?? ""}`,
      ]);
      const made = objectsOf(out).filter(isInRelease);
      assert.deepEqual(made.flatMap(errorsOf), []);
      const { LOADSWARM_OPERATORS, LOADSWARM_TOKEN_FILE } = configOf(made);
      const managed = { "app.kubernetes.io/managed-by": "loadswarm" };
      const expected = templated({
        "agents.mode": mode,
        zone,
        mesh,
        "image.tag": "9",
        locust: { enabled: true, repository: "r.test/l" },
        resources: { cpu: 4, memory: "3Gi" },
        allowTargets: ["a.test"],
        allowRate: 0.5,
        allowVus: 2_000_000,
        allowDuration: "1h30m",
        imagePullSecrets: [{ name: "p" }],
        api: { enabled: true, hosts: ["loadswarm-api"] },
        "networkPolicy.apiFrom": find(made, "NetworkPolicy/loadswarm-api")["spec"].ingress[0].from,
        options: { LOADSWARM_OPERATORS, LOADSWARM_TOKEN_FILE },
        commonLabels: managed,
      });
      delete find(made, "ConfigMap/loadswarm").metadata["annotations"];
      assert.deepEqual(byName(made), byName(expected));
    });
  }

  it("exposes only the mesh through a Service, and refuses settings of the mesh that would have no effect", () => {
    const advertise = "$(LOADSWARM_NODE).a.test:7400";
    const all = templated({
      mesh: { mode: "node", advertise, serviceType: "LoadBalancer", serviceAnnotations: { a: "b" } },
    });
    assert.deepEqual(all.flatMap(errorsOf), []);
    const { metadata, spec } = find(all, "Service/loadswarm-mesh");
    assert.deepEqual(
      [metadata.annotations, spec.type, spec.ports.map(({ port }) => port)],
      [{ a: "b" }, "LoadBalancer", [7400]],
    );
    assert.deepEqual(agentOf(all).env.at(-1), { name: "LOADSWARM_ADVERTISE", value: advertise });
    assert.deepEqual(
      find(all, "NetworkPolicy/loadswarm-mesh"),
      find(withComponents(["mesh"]), "NetworkPolicy/loadswarm-mesh"),
    );
    for (const mesh of [{ join: ["a.test:7400"] }, { mode: "outbound" }, { serviceType: "NodePort" }])
      assert.throws(() => templated({ mesh }), /needs? mesh\./);
    // An upgrade with --reuse-values lacks the values.
    assert.deepEqual(templated({ mesh: null, zone: null }), templated({}));
  });

  it("installs the alert rules as the component does", () =>
    assert.deepEqual(
      find(templated({ alerts: true }), "PrometheusRule/loadswarm"),
      find(withComponents(["alerts"]), "PrometheusRule/loadswarm"),
    ));

  it("adds labels and annotations without changing a selector, and renders Google's PodMonitoring", () => {
    const [labels, annotations] = [{ "sidecar.istio.io/inject": "false" }, { a: "b" }];
    const values = { podLabels: labels, podAnnotations: annotations, serviceAccount: { annotations } };
    const all = templated({ ...values, podMonitoring: true });
    for (const name of ["DaemonSet/loadswarm", "Deployment/loadswarm-extra"]) {
      const { selector, template } = find(all, name)["spec"];
      assert.partialDeepStrictEqual(template.metadata, { labels, annotations });
      assert.equal(template.metadata.annotations["traffic.sidecar.istio.io/excludeInboundPorts"], "7400");
      assert.deepEqual(selector, find(templated({}), name)["spec"].selector);
    }
    assert.deepEqual(find(all, "ServiceAccount/loadswarm")["metadata"].annotations, annotations);
    assert.deepEqual(
      find(all, "PodMonitoring/loadswarm"),
      find(withComponents(["pod-monitoring"]), "PodMonitoring/loadswarm"),
    );
    assert.throws(() => templated({ podLabels: { "app.kubernetes.io/name": "x" } }), /podLabels cannot set/);
  });

  it("renders what the component for Locust renders, with the image that has Python", () => {
    const read = (name: string) => readFileSync(join(K8S, "components/locust", name), "utf8");
    const actual = templated({
      locust: { enabled: true },
      publishOnce: false,
      plan: read("plan.yaml"),
      files: { "locustfile.py": read("locustfile.py") },
      options: { LOADSWARM_MIN_AGENTS: "2" },
    });
    assert.deepEqual(byName(actual), byName(withComponents(["locust"]).filter(isInRelease)));
    assert.match(agentOf(actual)["image"], /^loadswarm-locust:/);
    const dockerfile = readFileSync(join(K8S, "../Dockerfile"), "utf8");
    assert.equal(configOf(actual)["LOADSWARM_PYTHON"], /LOADSWARM_PYTHON=(\S+)/.exec(dockerfile)![1]);
  });

  it("gives the agents the image, the Chromium and the memory that `up --browser` gives them", async () => {
    const path = /LOADSWARM_BROWSER=(\S+)/.exec(readFileSync(join(K8S, "../Dockerfile"), "utf8"))![1];
    for (const [cpu, memory] of [
      [1, "1792Mi"],
      [2, "2048Mi"],
      [4, "2816Mi"],
    ]) {
      const made = objectsOf((await runCli(["up", "k8s://a", "--browser", "--cpu", `${cpu}`, "--dry-run"])).out);
      for (const objects of [made, templated({ browser: { enabled: true }, resources: { cpu } })]) {
        assert.match(agentOf(objects)["image"], /^loadswarm-browser:/);
        assert.equal(agentOf(objects)["resources"].limits.memory.replace("2Gi", "2048Mi"), memory);
        const { LOADSWARM_BROWSER, LOADSWARM_ALLOW_SCRIPTS } = configOf(objects);
        assert.deepEqual([LOADSWARM_BROWSER, LOADSWARM_ALLOW_SCRIPTS], [path, "true"]);
      }
    }
    assert.throws(
      () => templated({ browser: { enabled: true }, locust: { enabled: true } }),
      /one image that has both/,
    );
  });

  it("gives the agents the image and the JMeter that `up --jmeter` gives them", async () => {
    const made = objectsOf((await runCli(["up", "k8s://loadswarm", "--jmeter", "--dry-run"])).out);
    const home = /LOADSWARM_JMETER=(\S+)/.exec(readFileSync(join(K8S, "../Dockerfile"), "utf8"))![1];
    for (const objects of [made, templated({ jmeter: { enabled: true } })]) {
      assert.match(agentOf(objects)["image"], /^loadswarm-jmeter:/);
      const { LOADSWARM_JMETER, LOADSWARM_ALLOW_SCRIPTS } = configOf(objects);
      assert.deepEqual([LOADSWARM_JMETER, LOADSWARM_ALLOW_SCRIPTS], [home, "true"]);
    }
    assert.throws(() => templated({ jmeter: { enabled: true }, locust: { enabled: true } }), /one image that has both/);
    assert.match((await runCli(["up", "k8s://a", "--jmeter", "--locust", "--dry-run"])).err, /serves both/);
  });

  it("puts the values for scripts and the API where they belong", () => {
    const ingress = { enabled: true, className: "c", tlsSecret: "s", annotations: { a: "b" } };
    const objects = templated({
      publishOnce: false,
      script: { source: "a", name: "test.ts", minAgents: 7 },
      files: { "users.csv": "b" },
      runSecrets: "r",
      history: { claim: "h" },
      api: { enabled: true, tokenSecret: "t", hosts: ["a.test", "b.test"], serviceType: "NodePort", ingress },
    });
    assert.deepEqual(objects.flatMap(errorsOf), []);
    const { LOADSWARM_PUBLISH, LOADSWARM_MIN_AGENTS, LOADSWARM_API_HOST } = configOf(objects);
    assert.deepEqual(
      [LOADSWARM_PUBLISH, LOADSWARM_MIN_AGENTS, LOADSWARM_API_HOST],
      ["/etc/loadswarm/plan/test.ts", "7", "a.test,b.test"],
    );
    assert.deepEqual(find(objects, "ConfigMap/loadswarm-plan")["data"], { "test.ts": "a", "users.csv": "b" });
    assert.deepEqual(
      podsOf(objects)[0]!
        .spec["volumes"].slice(-2)
        .map(({ secret }: Fields) => secret.secretName),
      ["r", "t"],
    );
    assert.deepEqual(
      podsOf(objects)[0]!.spec["volumes"].find(({ name }: Fields) => name === "state"),
      { name: "state", persistentVolumeClaim: { claimName: "h" } },
    );
    assert.equal(find(objects, "Service/loadswarm-api")["spec"].type, "NodePort");
    const { metadata, spec } = find(objects, "Ingress/loadswarm-api");
    assert.deepEqual(
      [metadata["annotations"].a, spec.ingressClassName, spec.tls, spec.rules.map(({ host }: Fields) => host)],
      ["b", "c", [{ hosts: ["a.test", "b.test"], secretName: "s" }], ["a.test", "b.test"]],
    );
    assert.equal(configOf(templated({ allowScripts: true }))["LOADSWARM_ALLOW_SCRIPTS"], "true");
  });

  it("has no symbolic link, which an archive would lose", () => {
    const entries = readdirSync(K8S, { recursive: true, withFileTypes: true });
    assert.deepEqual(
      entries.filter((entry) => entry.isSymbolicLink()),
      [],
    );
  });

  it("replaces the pods when an option, the plan, the script or a file changes, and not for another size", () => {
    const checksumOf = (values: Fields) =>
      podsOf(templated({ publishOnce: false, ...values }))[0]!.metadata["annotations"][CHECKSUM];
    const changes = [{ allowScripts: true }, { plan: "a" }, { plan: "a", files: { f: "b" } }, { "script.source": "a" }];
    const checksums = [{}, ...changes, { "script.source": "b" }].map(checksumOf);
    assert.equal(new Set(checksums).size, checksums.length);
    assert.equal(checksumOf({ "agents.extraReplicas": 9 }), checksums[0]);
  });

  it("takes the settings of a platform team", () => {
    const digest = `sha256:${"a".repeat(64)}`;
    const match = { matchExpressions: [{ key: "arch", operator: "Exists" }] };
    const pod = {
      imagePullSecrets: [{ name: "login" }],
      affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [match] } } },
      priorityClassName: "batch",
    };
    const added = {
      env: [{ name: "AWS_REGION", value: "eu-west-1" }],
      envFrom: [{ secretRef: { name: "aws" } }],
      extraVolumes: [{ name: "ca", configMap: { name: "ca" } }],
      extraVolumeMounts: [{ name: "ca", mountPath: "/ca" }],
    };
    const [labels, annotations] = [{ team: "qa" }, { owner: "qa" }];
    const common = { commonLabels: labels, commonAnnotations: annotations, plan: "a", priorityClassName: "batch" };
    const all = templated({
      publishOnce: false,
      ...pod,
      ...added,
      ...common,
      "image.digest": digest,
      "demo.enabled": true,
    });
    assert.deepEqual(all.flatMap(errorsOf), []);
    for (const { metadata } of all) assert.partialDeepStrictEqual(metadata, { labels, annotations });
    for (const name of ["DaemonSet/loadswarm", "Deployment/loadswarm-extra"]) {
      const { metadata, spec } = find(all, name)["spec"].template;
      assert.partialDeepStrictEqual({ metadata, spec }, { metadata: { labels }, spec: pod });
      const { image, env, envFrom, volumeMounts } = spec.containers[0];
      assert.equal(image, `loadswarm:${VERSION}@${digest}`);
      assert.deepEqual(
        [env, envFrom, spec.volumes, volumeMounts].map((list) => list.slice(-1)),
        Object.values(added),
      );
    }
  });

  it("sets the pods' security context, and leaves the ids to OpenShift", () => {
    const contextsOf = (values: Fields) => podsOf(templated(values)).map(({ spec }) => spec["securityContext"]);
    const [own] = contextsOf({ podSecurityContext: { runAsUser: 1000680000, supplementalGroups: [7] } });
    assert.partialDeepStrictEqual(own, {
      runAsUser: 1000680000,
      fsGroup: 65532,
      supplementalGroups: [7],
      runAsNonRoot: true,
    });
    const none = { podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null }, "demo.enabled": true };
    for (const context of contextsOf(none))
      assert.deepEqual(
        Object.keys(context).filter((name) => name !== "sysctls"),
        ["runAsNonRoot", "seccompProfile"],
      );
  });

  it("gives each Service a selector of its own that matches all agents, as AKS Automatic demands", () => {
    const api = { enabled: true, hosts: ["a.test"] };
    const all = templated({ api, mesh: { mode: "pod", serviceType: "LoadBalancer" } });
    const selectors = all.filter(({ kind }) => kind === "Service").map(({ spec }) => spec.selector);
    assert.equal(new Set(selectors.map((selector) => JSON.stringify(selector))).size, 3);
    for (const name of ["DaemonSet/loadswarm", "Deployment/loadswarm-extra"])
      for (const selector of selectors)
        assert.partialDeepStrictEqual(find(all, name)["spec"].template.metadata.labels, selector);
  });

  it("gives the PodMonitor to Azure's managed Prometheus if the cluster lacks the operator", () => {
    const [azure, operator] = ["azmonitoring.coreos.com/v1", "monitoring.coreos.com/v1"];
    const versionWith = (apis: string) =>
      find(
        objectsOf(helm(["template", "loadswarm", `--api-versions=${apis}`], { podMonitor: true })),
        "PodMonitor/loadswarm",
      ).apiVersion;
    assert.deepEqual([versionWith(azure), versionWith(`${azure},${operator}`)], [azure, operator]);
  });

  it("narrows the network policy, opens it for EKS Pod Identity, or leaves it out", () => {
    const api = { enabled: true, hosts: ["a.test"] };
    const policiesOf = (networkPolicy: Fields) =>
      templated({ api, networkPolicy }).filter(({ kind }) => kind === "NetworkPolicy");
    const peers = [{ ipBlock: { cidr: "10.20.0.0/16" } }];
    const usual = find(policiesOf({}), "NetworkPolicy/loadswarm")["spec"];
    const all = policiesOf({
      egress: [{ to: peers }],
      extraIngress: [{ from: peers }],
      apiFrom: peers,
      eksPodIdentity: true,
    });
    const { egress, ingress } = find(all, "NetworkPolicy/loadswarm")["spec"];
    assert.equal(usual.egress[2].to[0].ipBlock.cidr, "0.0.0.0/0");
    assert.deepEqual(egress, usual.egress.with(2, { to: peers }));
    assert.deepEqual(ingress, [...usual.ingress, { from: peers }]);
    assert.deepEqual(find(all, "NetworkPolicy/loadswarm-api")["spec"].ingress[0].from, peers);
    const name = "NetworkPolicy/loadswarm-eks-pod-identity";
    assert.deepEqual(find(all, name), find(withComponents(["eks-pod-identity"]), name));
    assert.ok(!all.some(({ metadata }) => metadata.name === "loadswarm-ipv6"));
    assert.equal(policiesOf({}).length, 3);
    assert.deepEqual(policiesOf({ enabled: false, eksPodIdentity: true }), []);
  });

  it("renders the same without the values that earlier releases lack, as in an upgrade with --reuse-values", () => {
    const added =
      `image.digest locust.digest jmeter browser imagePullSecrets commonLabels commonAnnotations affinity env envFrom
      extraVolumes extraVolumeMounts networkPolicy priorityClassName podSecurityContext grafana`.split(/\s+/);
    assert.deepEqual(templated(Object.fromEntries(added.map((name) => [name, null]))), templated());
  });

  it("refuses a Grafana that is no URL or has a login", () => {
    for (const url of ["grafana:3000", "https://ana:pw@g.test"])
      assert.throws(() => templated({ "grafana.url": url }), /grafana.url/);
  });

  it("refuses values that do not go together", () => {
    assert.throws(() => templated({ env: [{ name: "LOADSWARM_API", value: "" }] }), /env cannot set LOADSWARM_API/);
    assert.throws(() => templated({ priorityClass: true, priorityClassName: "a" }), /either priorityClass or/);
    assert.throws(
      () => templated({ "locust.enabled": true, "image.digest": `sha256:${"a".repeat(64)}` }),
      /locust.digest/,
    );
    assert.throws(() => templated({ "api.enabled": true }), /tokens need TLS/);
    assert.throws(() => templated({ "api.ingress.enabled": true }), /needs api.enabled/);
    assert.throws(
      () => templated({ api: { enabled: true, hosts: ["a.test"], serviceType: "LoadBalancer" } }),
      /without TLS/,
    );
    assert.throws(() => templated({ plan: "a", "script.source": "b" }), /either plan or script/);
    assert.throws(() => templated({ runSecrets: "loadswarm-secrets" }), /a Secret of its own/);
  });

  const everything = {
    image: { repository: "registry.example.com/loadswarm", tag: "9", pullPolicy: "Always" },
    agents: { extraReplicas: 5, nodeSelector: { pool: "load" }, tolerations: [] },
    resources: { cpu: 15, memory: "4Gi" },
    "swarmKey.secret": "k",
    operators: [OPERATOR, OPERATOR],
    allowTargets: ["10.0.0.0/8", "shop.example.com"],
    logLevel: "debug",
    "remoteWrite.url": "http://metrics.example.com/api/v1/write",
    "grafana.url": "https://grafana.example.com/?orgId=2",
    "target.url": "http://shop.example.com/hit",
    options: { LOADSWARM_REMOTE_WRITE_HISTOGRAMS: "classic" },
    secrets: "o",
    plan: "name: p\n",
    publishOnce: false,
    clusterDomain: "corp.example",
    podMonitor: true,
    priorityClass: true,
    "demo.enabled": true,
  };

  it("passes helm lint --strict with the defaults, as a deployment and with every value set", () => {
    for (const values of [{}, { "agents.mode": "deployment" }, everything]) {
      assert.match(helm(["lint", "--strict"], values), /1 chart\(s\) linted, 0 chart\(s\) failed/);
    }
  });

  it("renders objects that the API server and the restricted profile accept, with every value set", () => {
    const objects = templated(everything);
    assert.deepEqual(objects.flatMap(errorsOf), []);
    for (const { owner, spec } of podsOf(objects)) assert.deepEqual(refusalsOf(spec), [], owner);
    for (const name of [
      "PodMonitor/loadswarm",
      "PriorityClass/loadswarm",
      "Deployment/loadswarm-target",
      "Deployment/loadswarm-redis",
    ]) {
      find(objects, name);
    }
  });

  it("puts every value where it belongs", () => {
    const objects = templated(everything);
    const { spec } = podsOf(objects).find(({ owner }) => owner === "DaemonSet/loadswarm")!;
    const agent = spec["containers"][0];
    assert.deepEqual([agent.image, agent.imagePullPolicy], ["registry.example.com/loadswarm:9", "Always"]);
    assert.deepEqual(agent.resources, { requests: { cpu: "15", memory: "4Gi" }, limits: { cpu: "15", memory: "4Gi" } });
    assert.deepEqual(
      [spec["nodeSelector"], spec["tolerations"], spec["priorityClassName"]],
      [{ pool: "load" }, [], "loadswarm"],
    );
    assert.equal(spec["volumes"][0].secret.secretName, "k");
    assert.equal(spec["volumes"][1].secret.secretName, "o");
    const join = agent.env.find((each: Fields) => each["name"] === "LOADSWARM_JOIN_DNS").value;
    assert.equal(join, "loadswarm.$(POD_NAMESPACE).svc.corp.example.:7400");
    assert.equal(find(objects, "Deployment/loadswarm-extra")["spec"].replicas, 5);
    assert.deepEqual(configOf(objects), {
      LOADSWARM_ALLOW_TARGET: "10.0.0.0/8,shop.example.com",
      LOADSWARM_GRAFANA_URL: "https://grafana.example.com/?orgId=2",
      LOADSWARM_LOG_LEVEL: "debug",
      LOADSWARM_OPERATORS: `${OPERATOR},${OPERATOR}`,
      LOADSWARM_PUBLISH: "/etc/loadswarm/plan/plan.yaml",
      LOADSWARM_REMOTE_WRITE_HISTOGRAMS: "classic",
      LOADSWARM_REMOTE_WRITE_URL: "http://metrics.example.com/api/v1/write",
      LOADSWARM_TARGET_URL: "http://shop.example.com/hit",
    });
    assert.deepEqual(find(objects, "ConfigMap/loadswarm-plan")["data"], { "plan.yaml": "name: p\n" });
  });

  it("uses an existing Redis instead of its own", () => {
    const objects = templated({ "demo.enabled": true, "demo.redisHost": "redis.example.com" });
    const { spec } = podsOf(objects).find(({ owner }) => owner === "Deployment/loadswarm-target")!;
    assert.deepEqual(spec["containers"][0].env, [{ name: "REDIS_HOST", value: "redis.example.com" }]);
    assert.ok(!objects.some((object) => nameOf(object) === "Deployment/loadswarm-redis"));
  });

  for (const mode of ["daemonset", "deployment"]) {
    it(`puts all agents of a ${mode} on the nodes that are chosen`, () => {
      const agents = podsOf(templated({ agents: { mode, nodeSelector: { pool: "load" } } }));
      assert.deepEqual(
        agents.map(({ spec }) => spec["nodeSelector"]),
        agents.map(() => ({ pool: "load" })),
      );
    });
  }

  it("refuses every option that the pods set themselves, since it would have no effect", () => {
    const { properties } = JSON.parse(readFileSync(join(K8S, "chart/values.schema.json"), "utf8"));
    const { env } = agentOf(templated());
    const own = env.map((each: Fields) => each["name"]).filter((name: string) => name.startsWith("LOADSWARM_"));
    assert.deepEqual(properties.options.propertyNames.not.enum.toSorted(), own.toSorted());
    assert.throws(() => templated({ options: { [own[0]]: "" } }), /values don't meet the specifications of the schema/);
  });

  it("sets the size of the Deployment", () => {
    const objects = templated({ agents: { mode: "deployment", replicas: 7 } });
    assert.equal(find(objects, "Deployment/loadswarm")["spec"].replicas, 7);
    assert.equal(agentOf(objects)["image"], `loadswarm:${VERSION}`);
  });

  for (const [what, values] of [
    ["an unknown value", { imagee: {} }],
    ["an unknown mode", { "agents.mode": "statefulset" }],
    ["a fraction of a core", { "resources.cpu": 1.5 }],
    ["a ceiling of 0", { allowRate: 0 }],
    ["a ceiling on the duration without a unit", { allowDuration: "60" }],
    ["an empty list of targets", { allowTargets: [] }],
    ["a malformed operator key", { operators: ["ed25519:short"] }],
    ["an environment variable that is not an agent option", { options: { PATH: "/" } }],
  ] as const) {
    it(`refuses ${what}`, () =>
      assert.throws(() => templated(values), /values don't meet the specifications of the schema/));
  }
});
