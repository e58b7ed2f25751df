// Implements `--to k8s://NAMESPACE`: it lists the ready agents of a namespace and keeps forwarded ports to them.

import type { KeyObject } from "node:crypto";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { exchange, SilenceError } from "../client.ts";
import type { Directory, Endpoint } from "../endpoint.ts";
import { kubectlText, placeText } from "./failures.ts";
import { type Forward, Kubectl, KubectlError } from "./kubectl.ts";
import {
  AGENT_LABEL,
  AGENT_SELECTOR,
  type AgentPod,
  agentPodOf,
  chooseSwarm,
  type FoundSwarm,
  MEMORY_HINT,
  noAgent,
  noReadyAgent,
  type PodObject,
  swarmsOf,
  testSwarmOf,
  type Workload,
} from "./pods.ts";
import { jobDeletion } from "./test-job.ts";

/**
 * `list` returns at most this many pods, because trying an unresponsive pod takes seconds.
 * Pods that were not tried come first in the next list.
 */
const MAX_LISTED = 4;
/** The name of the token to prefer among those in the Secret, so that the audit log does not name another user. */
const TOKEN_NAME = "kubernetes";

/** `address` is `k8s://NAMESPACE` or `k8s://NAMESPACE/NAME`. With a `token`, no Secret is read. */
export async function podDirectory(
  address: string,
  context: string | null,
  token: string | null,
  io: Io,
): Promise<Directory> {
  const [namespace, wanted = null] = address.slice("k8s://".length).split("/");
  return new PodDirectory(await Kubectl.open(namespace!, context, io), wanted, token, io);
}

/** Lists the swarms of a namespace, with those of `up --rm`. */
export async function findSwarms(namespace: string, context: string | null, io: Io): Promise<FoundSwarm[]> {
  const kubectl = await Kubectl.open(namespace, context, io);
  return swarmsOf((await kubectl.get<{ items: PodObject[] }>("pods", `--selector=${AGENT_LABEL}`)).items);
}

class PodDirectory implements Directory {
  readonly #kubectl: Kubectl;
  readonly #wanted: string | null;
  readonly #token: string | null;
  /** All pods listed so far, keyed by `pod/NAME`. */
  readonly #pods = new Map<string, AgentPod>();
  readonly #routes = new Map<string, Promise<Endpoint>>();
  /**
   * When each pod last failed. Kubernetes reports a pod as ready for most of a minute after its node goes down, and
   * such a pod delays a new command by 10 s.
   */
  readonly #failedAtMs = new Map<string, number>();
  /** The token that each Secret had when it was last read. */
  readonly #lastTokens = new Map<string, string | null>();
  readonly #io: Io;
  readonly #openedAtMs = Date.now();
  /** The user has been told that these pods were killed for their memory. */
  readonly #killed = new Set<string>();
  #swarm: string | null = null;
  #listing: Promise<readonly string[]> | null = null;

  constructor(kubectl: Kubectl, wanted: string | null, token: string | null, io: Io) {
    this.#io = io;
    this.#kubectl = kubectl;
    this.#wanted = wanted;
    this.#token = token;
  }

  list(): Promise<readonly string[]> {
    return (this.#listing ??= this.#list().finally(() => (this.#listing = null)));
  }

  open(name: string): Promise<Endpoint> {
    const pod = this.#pods.get(name)!;
    return reusing(this.#routes, name, async (forget) => {
      const fail = (): void => void (forget() && this.#failedAtMs.set(name, performance.now()));
      return this.#connect(name, pod, fail).catch((error: unknown) => {
        fail();
        throw error instanceof KubectlError ? new SilenceError(this.#described(name, pod), error.reason) : error;
      });
    });
  }

  async operatorKey(): Promise<KeyObject | null> {
    return (await import("./operator-key.ts")).readOperatorSecret(this.#kubectl, testSwarmOf(this.#wanted));
  }

  async warnOfKills(sinceMs: number): Promise<void> {
    // The run's result must not depend on whether the API server responds.
    const all = await this.#readPods().catch(() => []);
    const own = all.filter(({ swarm }) => swarm === this.#swarm);
    this.#warnOfKills(own, Math.min(sinceMs, this.#openedAtMs));
  }

  #warnOfKills(pods: readonly AgentPod[], sinceMs: number): void {
    // Kubernetes rounds the time down to a second.
    const killed = pods.filter(
      ({ name, memoryKill }) => memoryKill !== null && memoryKill.atMs + 1000 > sinceMs && !this.#killed.has(name),
    );
    const [first] = killed;
    if (first === undefined) return;
    for (const { name } of killed) this.#killed.add(name);
    const subject = `the pod ${first.name} ${killed.length === 1 ? "was" : `and ${killed.length - 1} more were`}`;
    this.#io.stderr.write(
      printableLines(`warning: ${subject} ${first.memoryKill!.text} (OOMKilled)\n  ${MEMORY_HINT}\n`),
    );
  }

  async #readPods(): Promise<AgentPod[]> {
    const selector = `--selector=${AGENT_LABEL}=${testSwarmOf(this.#wanted) ?? "true"}`;
    return (await this.#kubectl.get<{ items: PodObject[] }>("pods", selector)).items.map(agentPodOf);
  }

  async #list(): Promise<readonly string[]> {
    const { place } = this.#kubectl;
    const all = await this.#readPods();
    if (all.length > 0) this.#swarm ??= chooseSwarm(all, this.#wanted, place);
    else if (this.#swarm === null) await this.#checkNamespace();
    const own = all.filter(({ swarm }) => this.#swarm === null || swarm === this.#swarm);
    this.#warnOfKills(own, this.#openedAtMs);
    const ready = new Map(own.filter((pod) => pod.whyNotReady === null).map((pod) => [`pod/${pod.name}`, pod]));
    for (const [name, route] of this.#routes) if (!ready.has(name)) route.then((each) => each.close!()).catch(() => {});
    if (ready.size === 0) await this.#checkJob();
    if (own.length === 0) throw noAgent(await this.#workloads(), place);
    if (ready.size === 0) throw noReadyAgent(own, place);
    for (const [name, pod] of ready) this.#pods.set(name, pod);
    // Try the pod that the user named first, because agents on different sides of a partition give different responses.
    const isNamed = (name: string): boolean => name === `pod/${this.#wanted}` && !this.#failedAtMs.has(name);
    const inOrder = this.#inOrder([...ready.keys()]);
    return [...inOrder.filter(isNamed), ...inOrder.filter((name) => !isNamed(name))].slice(0, MAX_LISTED);
  }

  /**
   * Orders pods so that consecutive pods are on different Kubernetes nodes, and nodes with a failed pod come last.
   * Older pods come first, because a new pod may not have joined the swarm yet.
   */
  #inOrder(names: readonly string[]): string[] {
    const podOf = (name: string): AgentPod => this.#pods.get(name)!;
    const nodeFailedAtMs = new Map<string, number>();
    for (const [name, atMs] of this.#failedAtMs)
      nodeFailedAtMs.set(podOf(name).node, Math.max(atMs, nodeFailedAtMs.get(podOf(name).node) ?? 0));
    const failedAtMs = (name: string): number => this.#failedAtMs.get(name) ?? 0;
    const byAge = names.toSorted(
      (a, b) => failedAtMs(a) - failedAtMs(b) || podOf(a).createdAt.localeCompare(podOf(b).createdAt),
    );
    return [...Map.groupBy(byAge, (name) => podOf(name).node)]
      .flatMap(([node, all]) => all.map((name, turn) => ({ name, turn, atMs: nodeFailedAtMs.get(node) ?? 0 })))
      .sort((a, b) => a.turn - b.turn || a.atMs - b.atMs)
      .map(({ name }) => name);
  }

  /** Throws if the namespace does not exist. Permission errors are ignored, because few users may read namespaces. */
  async #checkNamespace(): Promise<void> {
    const { place } = this.#kubectl;
    if ((await this.#kubectl.find("namespace", place.namespace).catch(() => undefined)) !== null) return;
    const find = kubectlText(place, `get pods -A -l ${AGENT_SELECTOR}`);
    const hint = `Choose another context with --kube-context, or find the namespace of the agents: ${find}`;
    throw usageError(`${placeText(place)} does not exist`, hint);
  }

  /** Throws if the swarm is that of one test and its Job is gone, which explains why anything else of it is missing. */
  async #checkJob(): Promise<void> {
    const job = testSwarmOf(this.#wanted);
    const deletion = job === undefined ? null : await jobDeletion(this.#kubectl, job);
    if (deletion !== null) throw deletion;
  }

  /** Lists the agents' DaemonSets and Deployments. Returns an empty list on error, as the user may lack permission. */
  async #workloads(): Promise<readonly Workload[]> {
    const found = this.#kubectl.get<{ items: Workload[] }>(
      "daemonsets.apps,deployments.apps",
      `--selector=${AGENT_SELECTOR}`,
    );
    return (await found.catch(() => null))?.items ?? [];
  }

  #described(name: string, pod: AgentPod): { name: string; hint: string } {
    const look = kubectlText(this.#kubectl.place, `describe pod ${pod.name}`);
    return { name, hint: `Check the pod and its node: ${look}` };
  }

  /** Forwards a local port to the pod. `onClose` is called when the port forward has failed or was closed. */
  async #connect(name: string, pod: AgentPod, onClose: () => void): Promise<Endpoint> {
    const token = this.#token ?? (await this.#tokenOf(pod));
    const forwards: Forward[] = [];
    let isClosed = false;
    const close = (): void => {
      isClosed = true;
      onClose();
      for (const forward of forwards) forward.process.kill();
    };
    const forward = async (onEnd: () => void): Promise<number> => {
      const opened = await this.#kubectl.forward(pod.name, pod.apiPort);
      forwards.push(opened);
      if (isClosed) opened.process.kill();
      // Stop using the port when kubectl exits, because another program could take the port and receive the token.
      void opened.process.ended.then(onEnd);
      return opened.port;
    };
    try {
      const first = await withScheme({ ...this.#described(name, pod), token }, await forward(close));
      // Liveness probes use a second port forward, because an upload blocks all other connections of the same forward.
      const second = new Map<string, Promise<Endpoint>>();
      const secondRoute = () =>
        reusing(second, name, async (forget) => {
          const port = await forward(forget).catch((error: unknown) => {
            forget();
            throw error instanceof KubectlError ? new Error(error.reason) : error;
          });
          return { ...first, origin: first.origin.replace(/\d+$/, String(port)) };
        });
      return { ...first, secondRoute, close };
    } catch (error) {
      close();
      throw error;
    }
  }

  /** Reads the API token from its Secret each time, because tokens may be replaced during a long run. */
  async #tokenOf({ tokenSecret }: AgentPod): Promise<string | null> {
    if (tokenSecret === null) return null;
    const [{ chooseToken }, secret] = await Promise.all([
      import("../../api/access/tokens.ts"),
      this.#kubectl.find<{ data?: Record<string, string> }>("secret", tokenSecret),
    ]);
    const text = decodeText(Buffer.from(secret?.data?.["tokens"] ?? "", "base64"));
    // Agents that outlive their Secret still accept its token, and may have the result of their run.
    if (secret !== null) this.#lastTokens.set(tokenSecret, chooseToken(text, TOKEN_NAME));
    const token = this.#lastTokens.get(tokenSecret) ?? null;
    if (token !== null) return token;
    await this.#checkJob();
    throw new LoadswarmError(
      "UNAUTHORIZED",
      `the agents need a token, and ${placeText(this.#kubectl.place)} has no Secret ${tokenSecret} with one under the key "tokens"`,
      "Give a token with --token-file FILE or LOADSWARM_TOKEN.",
    );
  }
}

/**
 * Returns the cached endpoint for `name`, or calls `open` to create one. `open` is given a `forget` function, which
 * removes the endpoint from the cache and returns false if it had already been removed.
 */
function reusing(
  routes: Map<string, Promise<Endpoint>>,
  name: string,
  open: (forget: () => boolean) => Promise<Endpoint>,
): Promise<Endpoint> {
  const route: Promise<Endpoint> = routes.get(name) ?? open(() => routes.get(name) === route && routes.delete(name));
  routes.set(name, route);
  return route;
}

/** Detects whether the agent serves HTTP or HTTPS by trying both, as the pod's spec does not say. @throws SilenceError */
async function withScheme(agent: Omit<Endpoint, "origin">, port: number): Promise<Endpoint> {
  const probe = { method: "GET", path: "/livez" };
  const plain = { ...agent, origin: `http://127.0.0.1:${port}` };
  try {
    await exchange(plain, probe);
    return plain;
  } catch (error) {
    if (((error as Error).cause as Error).name === "TimeoutError") throw error;
    // Skip certificate verification, as no certificate names 127.0.0.1. kubectl has already verified the API server.
    const { Agent } = await import("undici");
    const dispatcher = new Agent({ allowH2: false, connect: { rejectUnauthorized: false } });
    const secure = { ...agent, origin: `https://127.0.0.1:${port}`, dispatcher };
    await exchange(secure, probe).catch(() => Promise.reject(error));
    return secure;
  }
}
