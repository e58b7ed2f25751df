// Follows docs/kubernetes.md on a real cluster, with the images that the Dockerfile builds. Pods come and go while runs
// go on, and each run is judged by what the target received.
// Schedule: alone, because a control plane and three nodes need both cores.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, describe, it, type TestContext } from "node:test";
import { twice } from "../chaos/figures.ts";
import { ROOT } from "../conventions/repository.ts";
import { VERSION } from "../docs/version.ts";
import { RELEASED_COMMIT } from "../support/released-version.ts";
import { clusterMissing, REGISTRY } from "./cluster/cluster.ts";
import { blockBelow, documented } from "./cluster/manual.ts";
import { type Agent, assertExact, RATE, TARGET, Testbed } from "./cluster/testbed.ts";

const missing = clusterMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

const [BUILD, NAMESPACE, KEY, ...REST] = blockBelow("From nothing to a run").replaceAll("\\\n", "").trim().split("\n");
const ONE_CORE = { 15: "1" };
const DRAIN = "kubectl drain NODE --ignore-daemonsets --delete-emptydir-data";
const ROLLOUT = "kubectl -n loadswarm rollout status daemonset/loadswarm";
const STATUS = "loadswarm status --to k8s://loadswarm";
const STATUS_IN_POD = "kubectl -n loadswarm exec POD -- loadswarm status";

const SCRIPT = `
import exec from "k6/execution";
import http from "k6/http";

export const options = {
  scenarios: { hits: { executor: "constant-arrival-rate", rate: ${RATE}, duration: "3s", preAllocatedVUs: 100 } },
};

export default function () {
  http.get(\`\${__ENV.TARGET}/hit?run=script&k=\${exec.scenario.iterationInTest}\`);
}
`;
/** Each user ends after ten requests, so none is in flight when the run ends. */
const LOCUSTFILE = `
from locust import HttpUser, task
from locust.exception import StopUser

class Visitor(HttpUser):
    @task
    def visit(self):
        for k in range(10):
            self.client.get(f"/hit?run=locust&k={k}", name="hit")
        raise StopUser()
`;
const LOCUST_PLAN = `{ name: users, target: "${TARGET}", locust: { file: locustfile.py, users: 30, spawnRate: 30, duration: 5s } }`;

let bed: Testbed;
let hasFailed = false;

/** Defines a test that builds on those before it in its group. After a failure, the rest would only time out. */
function step(name: string, test: (t: TestContext) => Promise<void>): void {
  it(name, async (t) => {
    if (hasFailed) return t.skip("An earlier step has failed.");
    try {
      await test(t);
    } catch (error) {
      hasFailed = true;
      t.diagnostic(await bed.describe());
      throw error;
    }
  });
}

/** Defines a group of steps, which begins with an empty cluster. */
function group(name: string, steps: () => void): void {
  describe(name, () => {
    before(() => void (hasFailed = false));
    after(async () => {
      if (!hasFailed) return;
      await bed.cluster.run(`kubectl delete namespace loadswarm --ignore-not-found
        kubectl label node --all loadswarm.io/pool-
        kubectl get nodes -o name | xargs kubectl uncordon`);
    });
    steps();
  });
}

/** images.sh gives the image of the last release this tag. */
const RELEASED_TAG = RELEASED_COMMIT.slice(0, 8);

/** These are the commands in which the manifests and the chart differ. */
interface Installer {
  installRelease(): Promise<unknown>;
  upgrade(): Promise<unknown>;
  applyAgain(): Promise<unknown>;
  installWithScript(): Promise<unknown>;
  installWithLocustfile(): Promise<unknown>;
  /** Removes the agents and keeps the key. */
  removeAgents(): Promise<unknown>;
  uninstall(): Promise<unknown>;
}

const KUSTOMIZE: Installer = {
  installRelease() {
    const released = { "../k8s/": "../released/k8s/", [`newTag: ${VERSION}`]: `newTag: ${RELEASED_TAG}` };
    bed.write("my/kustomization.yaml", blockBelow("With Kustomize", { ...ONE_CORE, ...released }));
    return bed.type("kubectl apply -k my");
  },
  upgrade: () =>
    bed.type(
      "kubectl -n loadswarm set image daemonset/loadswarm deployment/loadswarm-extra agent=REGISTRY/loadswarm:NEW",
      { NEW: VERSION },
    ),
  applyAgain() {
    bed.write("my/kustomization.yaml", blockBelow("With Kustomize", ONE_CORE));
    return bed.type("kubectl apply -k my");
  },
  installWithScript: () => applyWithCopy("script", { "script.js": SCRIPT }, `s|TARGET=.*|TARGET=${TARGET}|`),
  installWithLocustfile: () =>
    applyWithCopy("locust", { "locustfile.py": LOCUSTFILE, "plan.yaml": LOCUST_PLAN }, `s|newName: |&${REGISTRY}/|`),
  removeAgents: () => bed.type("kubectl -n loadswarm delete daemonset,deployment --all"),
  uninstall: () => bed.type("kubectl delete -k my"),
};

/** Applies the settings with a copy of a component, which gets other files and an edit of its kustomization.yaml. */
async function applyWithCopy(component: string, files: Record<string, string>, edit: string): Promise<void> {
  await bed.cluster.run(`cp -r k8s/components/${component} my; sed -i '${edit}' my/${component}/kustomization.yaml`);
  for (const [name, text] of Object.entries(files)) bed.write(`my/${component}/${name}`, text);
  bed.write("my/kustomization.yaml", `${blockBelow("With Kustomize", ONE_CORE)}components: [${component}]\n`);
  await bed.type("kubectl apply -k my");
}

const HELM_INSTALL = "helm install loadswarm k8s/chart -n loadswarm -f values.yaml";
const HELM: Installer = {
  installRelease() {
    bed.write("values.yaml", blockBelow("With Helm", ONE_CORE));
    return bed.cluster.run(`${documented(HELM_INSTALL, { "k8s/": "released/k8s/" })} --set image.tag=${RELEASED_TAG}`);
  },
  upgrade: () => bed.type("helm upgrade loadswarm k8s/chart -n loadswarm -f values.yaml --force-conflicts"),
  applyAgain: () => HELM.upgrade(),
  installWithScript() {
    bed.write("script.js", SCRIPT);
    const script = `--set-file script.source=script.js --set script.env.TARGET=${TARGET}`;
    return bed.cluster.run(`${documented(HELM_INSTALL)} ${script}`);
  },
  installWithLocustfile() {
    const locust = { enabled: true, repository: `${REGISTRY}/loadswarm-locust` };
    const files = { "locustfile.py": LOCUSTFILE };
    bed.write(
      "locust.yaml",
      JSON.stringify({ locust, plan: LOCUST_PLAN, files, options: { LOADSWARM_MIN_AGENTS: "2" } }),
    );
    return bed.cluster.run(`${documented(HELM_INSTALL)} -f locust.yaml`);
  },
  removeAgents: () => bed.type("helm uninstall loadswarm -n loadswarm"),
  uninstall: () => bed.type("helm uninstall loadswarm -n loadswarm"),
};

const label = (NODE: string) => bed.type("kubectl label node NODE loadswarm.io/pool=true", { NODE });
const scale = (replicas: number) =>
  bed.type("kubectl -n loadswarm scale deployment/loadswarm-extra --replicas=50", { 50: String(replicas) });

/** Waits until a rollout has replaced all of these agents. */
async function replaced(old: readonly Agent[]): Promise<Agent[]> {
  return bed.cluster.until("all agents are new", async () => {
    const agents = await bed.agents(old.length);
    return agents.some(({ name }) => old.some((agent) => agent.name === name)) ? null : agents;
  });
}

/** Returns the agent whose API has a client. Nothing else connects to that port, which is 1D38 in hexadecimal. */
async function agentWithClient(agents: readonly Agent[]): Promise<Agent> {
  const sockets = await Promise.all(
    agents.map(({ name }) => bed.cluster.run(`kubectl -n loadswarm exec ${name} -- cat /proc/net/tcp`)),
  );
  const found = agents.filter((_, i) => /: 0100007F:1D38 \S+ 01 /.test(sockets[i]!));
  assert.equal(found.length, 1);
  return found[0]!;
}

/** A rollout takes 15 s for each node, so the DaemonSet has only two nodes then. */
function upgrade(installer: Installer): void {
  step("starts the last release on the labelled nodes", async () => {
    await bed.cluster.run(`${NAMESPACE}\nkubectl -n loadswarm delete secret --all\n${KEY}`);
    await installer.installRelease();
    await bed.type("kubectl label node NODE… loadswarm.io/pool=true", { "NODE…": "node1 node2" });
    await bed.type(ROLLOUT);
    const agents = await bed.agents(2);
    assert.deepEqual(agents.map(({ node }) => node).sort(), ["node1", "node2"]);
    for (const { image } of agents) assert.equal(image, `${REGISTRY}/loadswarm:${RELEASED_TAG}`);
  });

  step("loses no request in an upgrade", async () => {
    const old = await bed.agents(2);
    assertExact(await bed.during(old, () => installer.upgrade().then(() => replaced(old))));
    for (const { image } of await bed.agents(2)) assert.equal(image, `${REGISTRY}/loadswarm:${VERSION}`);
  });

  step("shows the swarm to a command outside of the cluster, and to one in a pod", async () => {
    const agents = await bed.agents(2);
    for (const output of await Promise.all([bed.type(STATUS), bed.type(STATUS_IN_POD, { POD: agents[0]!.name })]))
      for (const { name } of agents) assert.ok(output.includes(name), output);
  });
}

function changesOfPods(): void {
  step("loses no request when a node is labelled and the Deployment grows", async () => {
    const change = () => Promise.all([label("node3"), scale(2)]).then(() => bed.agents(5));
    assertExact(await bed.during(await bed.agents(2), change));
  });

  step("loses no request when the pod that publish talks to is deleted, and a node is drained", async () => {
    const old = await bed.agents(5);
    const { node } = old.find(({ name }) => name.includes("extra"))!;
    const change = async () => {
      const { name } = await agentWithClient(old);
      await Promise.all([bed.cluster.run(`kubectl -n loadswarm delete pod ${name}`), bed.type(DRAIN, { NODE: node })]);
      const agents = await bed.agents(5);
      assert.equal(agents.filter((agent) => agent.node === node).length, 1);
      return agents;
    };
    assertExact(await bed.during(old, change));
    await bed.cluster.run(`kubectl uncordon ${node}`);
  });

  step("lets publish print the whole summary although the node that it talks to falls silent", silentNode);

  step("loses no request when a node loses its label and the Deployment shrinks", async () => {
    const unlabel = () => bed.cluster.run("kubectl label node node3 loadswarm.io/pool-");
    const change = () => Promise.all([unlabel(), scale(1)]).then(() => bed.agents(3));
    assertExact(await bed.during(await bed.agents(5), change));
  });

  step("loses no request in a rolling restart, and Prometheus counts the same", async () => {
    const old = await bed.agents(3);
    const restart = "kubectl -n loadswarm rollout restart daemonset/loadswarm deployment/loadswarm-extra";
    const ended = await bed.during(old, () => bed.type(restart).then(() => replaced(old)));
    assertExact(ended);
    await bed.untilInPrometheus(ended);
  });
}

/** A node has room for two agents, so three of the five always remain. */
async function silentNode(t: TestContext): Promise<void> {
  const agents = await bed.agents(5);
  let silent: Agent[] = [];
  const change = async () => {
    const { node } = await agentWithClient(agents);
    silent = agents.filter((agent) => agent.node === node);
    await bed.cluster.silence(node);
    return agents.filter((agent) => agent.node !== node);
  };
  const reconnect = () => silent[0] && bed.cluster.reconnect(silent[0].node);
  const { code, stdout, stderr, summary, hits } = await bed.during(agents, change).finally(reconnect);
  const { scheduled, started, lost } = summary.iterations;
  t.diagnostic(
    `The target received ${hits.length} of ${scheduled} requests. ${started} count as started, and ${lost} as lost.`,
  );
  assert.match(stderr, /continuing with pod/);
  assert.match(stdout, new RegExp(`scheduled ${scheduled} = started ${started} .* lost ${lost}`));
  assert.deepEqual(
    [code, summary.state, summary.partial, summary.agents.lost],
    [111, "finished", undefined, silent.length],
    stdout,
  );
  assert.equal(twice(hits, 0, Infinity), 0);
  // The last requests of the silent agents reached the target, but their report did not reach the others.
  assert.ok(started <= hits.length && hits.length <= started + lost, stdout);
  // Their share may be missing for the 8 s of the guarantee "takeover".
  assert.ok(scheduled - hits.length <= (8 * RATE * silent.length) / agents.length, stdout);

  for (const { name } of silent) {
    await bed.cluster.until(`${name} is back in the swarm`, async () => {
      const { stdout: status } = await bed.cluster.attempt(documented(STATUS_IN_POD, { POD: name }));
      return agents.every((agent) => status.includes(agent.name)) && !/unreachable|running/.test(status);
    });
  }
}

function testsInConfigMaps(installer: Installer): void {
  /** Replaces the agents with some that publish a test themselves, and follows its run. */
  async function published(install: () => Promise<unknown>, name: string) {
    await installer.removeAgents();
    await bed.agents(0);
    bed.target.clearLog();
    await install();
    await bed.agents(2);
    await bed.cluster.until("the run begins", async () => bed.target.runs().includes(name));
    const ended = await bed.follow(documented("loadswarm watch --to k8s://loadswarm"), name);
    assert.equal(new Set(ended.hits.map(({ from }) => from)).size, 2, "One agent sent all requests.");
    return ended;
  }

  step("resets the size of the Deployment when it is applied again", async () => {
    await installer.applyAgain();
    assert.equal(await bed.cluster.run("kubectl -n loadswarm get deployment -o jsonpath={..spec.replicas}"), "0");
  });

  step("runs a k6 script from a ConfigMap once", async () => {
    const { code, stdout, summary, hits } = await published(installer.installWithScript, "script");
    assert.deepEqual([code, hits.length, summary.requests.total], [0, 3 * RATE, 3 * RATE], stdout);
    assert.equal(twice(hits, 0, Infinity), 0);
  });

  step("runs a locustfile from a ConfigMap once", async () => {
    const { code, stdout, summary, hits } = await published(installer.installWithLocustfile, "locust");
    assert.deepEqual([code, hits.length, summary.requests.total], [0, 300, 300], stdout);
  });

  step("leaves nothing behind", async () => {
    await installer.uninstall();
    await bed.type("kubectl label node --all loadswarm.io/pool-");
    await bed.agents(0);
    const kinds = "all,configmaps,serviceaccounts,networkpolicies,poddisruptionbudgets";
    assert.deepEqual(await bed.cluster.list(`${kinds} -A -l app.kubernetes.io/part-of=loadswarm`), []);
  });
}

describe("a real cluster", { skip }, () => {
  before(async () => {
    assert.equal(missing, null);
    bed = await Testbed.start();
    const archive = ["archive", "--prefix=released/", `--output=${bed.cluster.home}/released.tar`];
    execFileSync("git", [...archive, RELEASED_COMMIT, "k8s"], { cwd: ROOT });
    await bed.cluster.run("tar -xf released.tar");
  });
  after(() => bed?.stop());

  group("with the quick start", () => {
    step("gives a result after five commands", async () => {
      // The cluster's registry already has the image, which buildah has built in Docker's place.
      assert.equal(BUILD, `docker buildx build --platform linux/amd64 -t ${REGISTRY}/loadswarm:${VERSION} --push .`);
      assert.equal(REST.length, 2);
      await bed.cluster.run([NAMESPACE, KEY, REST[0]].join("\n"));
      const { code, stdout, summary } = await bed.follow(REST[1]!);
      assert.deepEqual([code, bed.target.count("/"), summary.requests.total], [0, 1000, 1000], stdout);
      assert.equal(summary.agents.reported, 3);
    });

    step("lets a user reach the swarm with the documented Role, and not without it", async () => {
      const asUser = `kubectl config view --flatten >user; export KUBECONFIG=user
        kubectl config set users.admin.act-as tester; ${documented(STATUS)}`;
      assert.match((await bed.cluster.attempt(asUser)).stderr, /tester may not list pods/);
      bed.write("role.yaml", blockBelow("Permissions"));
      await bed.cluster.run("kubectl apply -f role.yaml");
      const bind = "kubectl -n loadswarm create rolebinding loadswarm-user --role loadswarm-user --user NAME";
      await bed.type(bind, { NAME: "tester" });
      const status = await bed.cluster.run(asUser);
      for (const { name } of await bed.agents(3)) assert.ok(status.includes(name), status);
    });

    step("refuses a pod that is not restricted, and gives the agents no rights", async () => {
      const { stderr } = await bed.cluster.attempt("kubectl -n loadswarm run root --image=root --dry-run=server");
      assert.match(stderr, /Forbidden.*violates PodSecurity "restricted/);
      const asAgent = "kubectl -n loadswarm auth can-i get pods --as=system:serviceaccount:loadswarm:loadswarm";
      assert.equal((await bed.cluster.attempt(asAgent)).stdout, "no\n");
    });

    step("accepts the other overlays", async () => {
      for (const overlay of ["deployment", "dev"])
        await bed.cluster.run(`kubectl apply --dry-run=server --validate=strict -k k8s/overlays/${overlay}`);
      await HELM.uninstall();
      await bed.agents(0);
    });
  });

  for (const [name, installer] of Object.entries({ "with the chart": HELM, "with the manifests": KUSTOMIZE })) {
    group(name, () => {
      upgrade(installer);
      changesOfPods();
      testsInConfigMaps(installer);
    });
  }
});
