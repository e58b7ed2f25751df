// Follows the manual with Kustomize and Helm on a real cluster. Pods come and go while runs go on, and each run is judged
// by what the target received.
// Kind: real-time, because its runs must keep their rates while the cluster needs both cores.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { before, type TestContext } from "node:test";
import { twice } from "../chaos/figures.ts";
import { ROOT } from "../conventions/repository.ts";
import { VERSION } from "../docs/version.ts";
import { checkOutRelease, RELEASED_COMMIT } from "../support/released-version.ts";
import { REGISTRY } from "./cluster/address.ts";
import { setUpCompany } from "./cluster/company.ts";
import { blockAfter, blockBelow, documented } from "./cluster/manual.ts";
import { bed, group, inCluster, step } from "./cluster/steps.ts";
import { type Agent, assertExact, RATE, TARGET } from "./cluster/testbed.ts";
import { startJob, verdictOf } from "./cluster/up-steps.ts";
import { LOCUSTFILE, scriptOf } from "./cluster/users-files.ts";

const ONE_CORE = { 15: "1" };
const DRAIN = "kubectl drain NODE --ignore-daemonsets --delete-emptydir-data";
const ROLLOUT = "kubectl -n loadswarm rollout status daemonset/loadswarm";
const STATUS = "loadswarm status --to k8s://loadswarm";
const STATUS_IN_POD = "kubectl -n loadswarm exec POD -- loadswarm status";

const LOCUST_PLAN = `{ name: users, target: "${TARGET}", locust: { file: locustfile.py, users: 30, spawnRate: 30, duration: 5s } }`;

/** images.sh gives the image of the last release this tag. */
const RELEASED_TAG = RELEASED_COMMIT.slice(0, 8);

/** These are the commands in which the manifests and the chart differ. */
interface Installer {
  installRelease(): Promise<unknown>;
  upgrade(): Promise<unknown>;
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
  uninstall: () => bed.type("kubectl delete -k my"),
};

const HELM_INSTALL = "helm install loadswarm k8s/chart -n loadswarm -f values.yaml";
const HELM: Installer = {
  async installRelease() {
    await bed.cluster.run(blockBelow("With Helm", ONE_CORE));
    return bed.cluster.run(`${documented(HELM_INSTALL, { "k8s/": "released/k8s/" })} --set image.tag=${RELEASED_TAG}`);
  },
  upgrade: () => bed.type("helm upgrade loadswarm k8s/chart -n loadswarm -f values.yaml --force-conflicts"),
  uninstall: () => bed.type("helm uninstall loadswarm -n loadswarm"),
};

const label = (NODE: string) => bed.type("kubectl label node NODE loadswarm.io/pool=true", { NODE });
const scale = (replicas: number) =>
  bed.type("kubectl -n loadswarm scale deployment/loadswarm-extra --replicas=50", { 50: String(replicas) });

/** Waits until a rollout has replaced all of these agents. */
async function replaced(old: readonly Agent[], count = old.length): Promise<Agent[]> {
  return bed.cluster.until("all agents are new", async () => {
    const agents = await bed.agents(count);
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
    const archive = ["archive", "--prefix=released/", `--output=${bed.cluster.home}/released.tar`];
    execFileSync("git", [...archive, RELEASED_COMMIT, "k8s"], { cwd: ROOT });
    await bed.cluster.run(`tar -xf released.tar\n${blockBelow("Helm and Kustomize")}`);
    await installer.installRelease();
    await bed.type("kubectl label node NODE… loadswarm.io/pool=true", { "NODE…": "node1 node2" });
    await bed.type(ROLLOUT);
    const agents = await bed.agents(2);
    assert.deepEqual(agents.map(({ node }) => node).sort(), ["node1", "node2"]);
    for (const { image } of agents) assert.equal(image, `${REGISTRY}/loadswarm:${RELEASED_TAG}`);
  });

  step("loses no request in an upgrade", async () => {
    const old = await bed.agents(2);
    // Only a command of their own release publishes to the old agents.
    const released = `${process.execPath} ${checkOutRelease(`${bed.cluster.home}/release-${crypto.randomUUID()}`)}`;
    assertExact(await bed.during(old, () => installer.upgrade().then(() => replaced(old)), released));
    for (const { image } of await bed.agents(2)) assert.equal(image, `${REGISTRY}/loadswarm:${VERSION}`);
  });

  step("shows the swarm to a command outside of the cluster, and to one in a pod", async () => {
    const agents = await bed.agents(2);
    for (const output of await Promise.all([bed.type(STATUS), bed.type(STATUS_IN_POD, { POD: agents[0]!.name })]))
      for (const { name } of agents) assert.ok(output.includes(name), output);
  });
}

function firstScript(): void {
  step("runs a k6 script with the manual's first values", async () => {
    bed.write("script.js", scriptOf("first", "1s"));
    await bed.type("loadswarm k6 run script.js --to k8s://loadswarm");
    assert.equal(bed.target.hits("first").length, RATE);
  });
}

function changesOfPods(): void {
  step(
    "loses no request when a node is labelled and the Deployment grows, and Prometheus counts the same",
    async () => {
      const change = () => Promise.all([label("node3"), scale(2)]).then(() => bed.agents(5));
      const ended = await bed.during(await bed.agents(2), change);
      assertExact(ended);
      await bed.untilInPrometheus(ended);
    },
  );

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
}

function changesOfValues(): void {
  step("loses no request while a changed value restarts the pods, and Prometheus counts the same", async () => {
    const old = await bed.agents(3);
    const change = async () => {
      await bed.cluster.run("echo 'options: { LOADSWARM_LOG_LEVEL: warn }' >> values.yaml");
      await HELM.upgrade();
      // The upgrade also resets the size of the Deployment.
      return replaced(old, 2);
    };
    const ended = await bed.during(old, change);
    assertExact(ended);
    await bed.untilInPrometheus(ended);
  });

  step("leaves the release alone when up or down is aimed at it", async () => {
    assert.match(
      (await bed.cluster.attempt("loadswarm up k8s://loadswarm")).stderr,
      /holds the Helm release loadswarm/,
    );
    assert.match((await bed.cluster.attempt("loadswarm down k8s://loadswarm")).stderr, /were not made by up/);
  });

  step("runs a k6 script from a ConfigMap once, and then a Job", async () => {
    await HELM.uninstall();
    await bed.cluster.run(blockAfter("A swarm from the chart"));
    bed.write("script.js", scriptOf("script", "3s"));
    const script = `--set-file script.source=script.js --set script.env.TARGET=${TARGET}`;
    // A release has the chart as an archive.
    await bed.cluster.run("helm package k8s/chart");
    const install = documented(HELM_INSTALL, { "k8s/chart": `./loadswarm-${VERSION}.tgz` });
    const { code, stdout, summary, hits } = await published(`${install} ${script}`, "script");
    assert.deepEqual([code, hits.length, summary.requests.total], [0, 3 * RATE, 3 * RATE], stdout);
    assert.equal(twice(hits, 0, Infinity), 0);

    await startJob(`${TARGET}/job --name url --rate 10 -d 1s`);
    const verdict = await verdictOf("url");
    assert.deepEqual([verdict.code, bed.target.count("/job")], [0, 10], verdict.stdout);
    await bed.cluster.run("kubectl -n loadswarm delete job url --cascade=foreground");
  });
}

function otherManifests(): void {
  step("accepts the other overlays", async () => {
    for (const overlay of ["deployment", "dev"])
      await bed.cluster.run(`kubectl apply --dry-run=server --validate=strict -k k8s/overlays/${overlay}`);
  });

  step("runs a locustfile from a ConfigMap once", async () => {
    await bed.type("kubectl -n loadswarm delete job,daemonset,deployment -l loadswarm.io/agent");
    await bed.cluster.run(
      `cp -r k8s/components/locust my; sed -i 's|newName: |&${REGISTRY}/|' my/locust/kustomization.yaml`,
    );
    bed.write("my/locust/locustfile.py", LOCUSTFILE);
    bed.write("my/locust/plan.yaml", LOCUST_PLAN);
    bed.write("my/kustomization.yaml", `${blockBelow("With Kustomize", ONE_CORE)}components: [locust]\n`);
    const { code, stdout, summary, hits } = await published(documented("kubectl apply -k my"), "locust");
    assert.deepEqual([code, hits.length, summary.requests.total], [0, 300, 300], stdout);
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

/** Once the old agents are gone, installs some that publish a test themselves, and follows its run. */
async function published(install: string, name: string) {
  await bed.agents(0);
  bed.target.clearLog();
  await bed.cluster.run(install);
  await bed.agents(2);
  await bed.cluster.until("the run begins", async () => bed.target.runs().includes(name));
  const ended = await bed.follow(documented("loadswarm watch --to k8s://loadswarm"), name);
  assert.equal(new Set(ended.hits.map(({ from }) => from)).size, 2, "One agent sent all requests.");
  return ended;
}

function uninstall(installer: Installer): void {
  step("leaves nothing behind", async () => {
    await installer.uninstall();
    await bed.type("kubectl label node --all loadswarm.io/pool-");
    await bed.agents(0);
    const kinds = "all,configmaps,serviceaccounts,networkpolicies,poddisruptionbudgets";
    assert.deepEqual(await bed.cluster.list(`${kinds} -A -l app.kubernetes.io/part-of=loadswarm`), []);
  });
}

inCluster(() => {
  before(setUpCompany);

  // chart.system.test.ts shows that the manifests make the same pods as the chart, so those come and go only once.
  group("with the manifests", () => {
    upgrade(KUSTOMIZE);
    otherManifests();
    uninstall(KUSTOMIZE);
  });

  group("with the chart", () => {
    upgrade(HELM);
    firstScript();
    changesOfPods();
    changesOfValues();
    uninstall(HELM);
  });
});
