// Follows docs/kubernetes.md on a real API server with 200 nodes that KWOK simulates.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { loadswarm } from "../support/cli.ts";
import { Cluster, type CommandResult } from "./cluster.ts";
import { type Fields, K8S } from "./manifest.ts";

const NODES = 200;
const SETTLE_MS = 240_000;

export class WalkThrough {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async walk(): Promise<void> {
    await this.#nodes();
    await this.#install();
    await this.#placement();
    await this.#scaling();
    this.#refusals();
    await this.#draining();
    await this.#helm();
    await this.#deployment();
  }

  /** Runs a command and expects it to succeed or to be refused. */
  #type(line: string, expected: "done" | "refused" = "done"): CommandResult {
    const [program, ...args] = line.split(" ") as ["kubectl" | "helm", ...string[]];
    const result = this.#cluster[program](...args);
    assert.equal(result.code === 0 ? "done" : "refused", expected, `${line}: ${result.text}`);
    return result;
  }

  async #until(what: string, look: () => boolean): Promise<void> {
    const sinceMs = performance.now();
    while (!look()) {
      assert.ok(performance.now() - sinceMs < SETTLE_MS, `never: ${what}`);
      await sleep(500);
    }
  }

  #pods(selector = "app.kubernetes.io/name=loadswarm", namespace = "loadswarm"): Fields[] {
    const { items } = this.#cluster.get("pods", "-n", namespace, "-l", selector) as { items: Fields[] };
    return items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  }

  #ready(selector?: string, namespace?: string): number {
    const isReady = ({ status }: Fields) =>
      status.conditions?.some((each: Fields) => each["type"] === "Ready" && each["status"] === "True");
    return this.#pods(selector, namespace).filter(isReady).length;
  }

  /** Creates a pool of 16-core nodes in three zones, and three more nodes outside the pool. */
  async #nodes(): Promise<void> {
    const nodes = Array.from({ length: NODES + 3 }, (_, i) => ({
      apiVersion: "v1",
      kind: "Node",
      metadata: {
        name: i < NODES ? `pool-${i}` : `other-${i - NODES}`,
        labels: {
          "kubernetes.io/hostname": i < NODES ? `pool-${i}` : `other-${i - NODES}`,
          "topology.kubernetes.io/zone": `zone-${i % 3}`,
          ...(i < NODES ? { "loadswarm.io/pool": "true" } : {}),
        },
      },
      status: { capacity: SIZE, allocatable: SIZE },
    }));
    const file = join(this.#cluster.folder, "nodes.json");
    writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "List", items: nodes }));
    assert.equal(this.#cluster.kubectl("create", "-f", file).code, 0);
    await this.#until(`${NODES + 3} nodes are ready`, () => {
      const { items } = this.#cluster.get("nodes") as { items: Fields[] };
      return (
        items.filter(({ status }) =>
          status.conditions?.some((each: Fields) => each["type"] === "Ready" && each["status"] === "True"),
        ).length ===
        NODES + 3
      );
    });
  }

  /** Creates the swarm key and applies the default overlay. */
  async #install(): Promise<void> {
    const key = join(this.#cluster.folder, "swarm.key");
    await loadswarm("keygen", "--out", key);
    this.#type(`kubectl apply --server-side --validate=strict -f ${K8S}/base/namespace.yaml`);
    this.#type(`kubectl -n loadswarm create secret generic loadswarm-swarm-key --from-file=swarm.key=${key}`);
    const result = this.#type(`kubectl apply --server-side --validate=strict -k ${K8S}`);
    assert.doesNotMatch(result.text, /warn/i);
    for (const overlay of ["deployment", "dev"]) {
      this.#type(`kubectl apply --server-side --validate=strict --dry-run=server -k ${K8S}/overlays/${overlay}`);
    }
  }

  /** Checks that every node of the pool has one agent. */
  async #placement(): Promise<void> {
    await this.#until(`${NODES} agents are ready`, () => this.#ready() === NODES);
    this.#type("kubectl -n loadswarm get daemonset,deployment,poddisruptionbudget");
    const pods = this.#pods();
    assert.equal(pods.length, NODES);
    assert.equal(new Set(pods.map(({ spec }) => spec.nodeName)).size, NODES);
    assert.ok(pods.every(({ spec }) => spec.nodeName.startsWith("pool-")));
    assert.ok(pods.every(({ status }) => status.qosClass === "Guaranteed"));
    await this.#until(`the headless Service has ${NODES} addresses`, () => this.#addresses() === NODES);
  }

  #addresses(): number {
    const { items } = this.#cluster.get(
      "endpointslices",
      "-n",
      "loadswarm",
      "-l",
      "kubernetes.io/service-name=loadswarm",
    ) as { items: Fields[] };
    return items.flatMap((slice) => slice["endpoints"] as Fields[]).length;
  }

  /** Adds agents by scaling the Deployment and by labelling a node. */
  async #scaling(): Promise<void> {
    this.#type("kubectl -n loadswarm scale deployment/loadswarm-extra --replicas=50");
    await this.#until("50 more agents are ready", () => this.#ready("app.kubernetes.io/component=extra") === 50);
    await this.#until(`the headless Service has ${NODES + 50} addresses`, () => this.#addresses() === NODES + 50);
    this.#type("kubectl -n loadswarm scale daemonset/loadswarm --replicas=300", "refused");
    this.#type("kubectl label node other-0 loadswarm.io/pool=true");
    await this.#until(
      `${NODES + 1} agents of the DaemonSet`,
      () => this.#ready("app.kubernetes.io/component=agent") === NODES + 1,
    );
    this.#type("kubectl label node other-0 loadswarm.io/pool-");
    await this.#until(`${NODES} again`, () => this.#pods("app.kubernetes.io/component=agent").length === NODES);
  }

  /** Checks that the API server refuses a privileged pod, a misspelt field and access by the agents' account. */
  #refusals(): void {
    const pod = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "rogue", namespace: "loadswarm" },
      spec: { hostNetwork: true, containers: [{ name: "rogue", image: "rogue" }] },
    };
    this.#file("rogue.json", pod);
    const { text } = this.#type(`kubectl apply -f ${this.#cluster.folder}/rogue.json`, "refused");
    assert.match(text, /violates PodSecurity "restricted/);
    const { spec } = this.#cluster.get("daemonset", "loadswarm", "-n", "loadswarm") as Fields;
    spec.template.spec.terminationGracePeriodSecond = 30;
    this.#file("typo.json", {
      apiVersion: "apps/v1",
      kind: "DaemonSet",
      metadata: { name: "loadswarm", namespace: "loadswarm" },
      spec,
    });
    this.#type(
      `kubectl apply --server-side --validate=strict --dry-run=server --force-conflicts -f ${this.#cluster.folder}/typo.json`,
      "refused",
    );
    this.#type("kubectl auth can-i --list --as=system:serviceaccount:loadswarm:loadswarm -n loadswarm");
    this.#type("kubectl auth can-i get pods --as=system:serviceaccount:loadswarm:loadswarm -n loadswarm", "refused");
  }

  #file(name: string, object: object): void {
    writeFileSync(join(this.#cluster.folder, name), JSON.stringify(object));
  }

  /** Drains a node and checks that the extra agent on it moves elsewhere. */
  async #draining(): Promise<void> {
    const { spec } = this.#pods("app.kubernetes.io/component=extra")[0] as Fields;
    const node = spec["nodeName"] as string;
    this.#type(`kubectl drain ${node} --ignore-daemonsets --delete-emptydir-data --timeout=120s`);
    await this.#until("50 extra agents are ready, none there", () => {
      const pods = this.#pods("app.kubernetes.io/component=extra");
      return (
        this.#ready("app.kubernetes.io/component=extra") === 50 && pods.every((pod) => pod["spec"].nodeName !== node)
      );
    });
    this.#type(`kubectl uncordon ${node}`);
  }

  /** Installs, upgrades and removes the chart as a Deployment in a second namespace. */
  async #helm(): Promise<void> {
    const namespace = {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: "second", labels: { "pod-security.kubernetes.io/enforce": "restricted" } },
    };
    this.#file("second.json", namespace);
    this.#type(`kubectl apply -f ${this.#cluster.folder}/second.json`);
    this.#type(
      `helm install loadswarm ${K8S}/chart -n second --set agents.mode=deployment --set agents.replicas=5 --set priorityClass=true`,
    );
    await this.#until("5 agents are ready", () => this.#ready("app.kubernetes.io/name=loadswarm", "second") === 5);
    this.#type(
      `helm upgrade loadswarm ${K8S}/chart -n second --set agents.mode=deployment --set agents.replicas=8 --set priorityClass=true`,
    );
    await this.#until("8 agents are ready", () => this.#ready("app.kubernetes.io/name=loadswarm", "second") === 8);
    this.#type("helm uninstall loadswarm -n second");
    this.#type("kubectl delete namespace second --timeout=120s");
  }

  /** Removes the default overlay, then installs, scales and upgrades the overlay without a DaemonSet. */
  async #deployment(): Promise<void> {
    this.#type(`kubectl delete -k ${K8S} --timeout=240s`);
    this.#type(`kubectl apply --server-side --validate=strict -k ${K8S}/overlays/deployment`);
    await this.#until("3 agents are ready", () => this.#ready() === 3);
    this.#type("kubectl -n loadswarm scale deployment/loadswarm --replicas=30");
    await this.#until("30 agents are ready", () => this.#ready() === 30);
    const nodes = new Set(this.#pods().map(({ spec }) => spec.nodeName));
    assert.equal(nodes.size, 30);
    await this.#upgrade();
    this.#type(`kubectl delete -k ${K8S}/overlays/deployment --timeout=240s`);
    this.#type("kubectl get all --all-namespaces -l app.kubernetes.io/part-of=loadswarm");
  }

  /** Checks that a rolling upgrade replaces at most a tenth of the agents at a time. */
  async #upgrade(): Promise<void> {
    this.#type("kubectl -n loadswarm set image deployment/loadswarm agent=loadswarm:0.1.1");
    const isNew = ({ spec }: Fields) => spec.containers[0].image === "loadswarm:0.1.1";
    let fewest = Number.POSITIVE_INFINITY;
    await this.#until("30 agents are of the new version", () => {
      const pods = this.#pods();
      fewest = Math.min(fewest, this.#ready());
      return pods.length === 30 && pods.every(isNew);
    });
    assert.ok(fewest >= 27);
  }
}

const SIZE = { cpu: "16", memory: "64Gi", pods: "110" };
