// Reads from Kubernetes' pods which swarm each agent belongs to, whether it is ready, and how to reach its API.

import { LoadswarmError, usageError } from "../../common/errors.ts";
import { NoAgentsError } from "../endpoint.ts";
import { kubectlText, loadswarmText, type Place, placeText } from "./failures.ts";

/** Only agent pods have this label. The Kubernetes manifests and the Helm chart of every release set it. */
export const AGENT_LABEL = "loadswarm.io/agent";
export const AGENT_SELECTOR = `${AGENT_LABEL}=true`;
/** This pod annotation names the user who has started `up --rm`, for those who may not ask its agents. */
export const OWNER_ANNOTATION = "loadswarm.io/owner";
const DEFAULT_API_PORT = 7480;

/** The agents of `up --rm` have this name as their `AGENT_LABEL`, so no test is published to them by mistake. */
export const newTestSwarmName = (): string => `loadswarm-test-${crypto.randomUUID().slice(0, 8)}`;
export const testSwarmOf = (name: string | null): string | undefined =>
  name?.match(/^loadswarm-test-[\da-f]{8}\b/)?.[0];

export const MEMORY_HINT =
  "Raise --memory of `loadswarm up`, the chart's resources.memory, or the limit in the manifests.";

interface ContainerState {
  readonly waiting?: { readonly reason?: string };
  readonly terminated?: { readonly reason?: string; readonly finishedAt?: string };
}

/** The fields of a Kubernetes Pod that this module reads. */
export interface PodObject {
  readonly metadata: {
    readonly name: string;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly { readonly name: string }[];
  };
  readonly spec: {
    readonly nodeName?: string;
    readonly containers: readonly {
      readonly name?: string;
      readonly resources?: { readonly limits?: { readonly memory?: string } };
      readonly env?: readonly { readonly name: string; readonly value?: string }[];
    }[];
    readonly volumes?: readonly { readonly name: string; readonly secret?: { readonly secretName?: string } }[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string; readonly reason?: string }[];
    readonly containerStatuses?: readonly {
      readonly name?: string;
      readonly state?: ContainerState;
      readonly lastState?: ContainerState;
    }[];
  };
}

/** The fields of a DaemonSet or Deployment that this module reads. */
export interface Workload {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly replicas?: number;
    readonly template: { readonly spec: { readonly nodeSelector?: Readonly<Record<string, string>> } };
  };
  readonly status?: { readonly desiredNumberScheduled?: number };
}

export interface AgentPod {
  readonly name: string;
  /** The name of the pod's DaemonSet or Deployment, or the pod's name if it has neither. */
  readonly workload: string;
  readonly node: string;
  readonly createdAt: string;
  /** Identifies the pod's swarm. Agents form one swarm if they have the same join DNS name and swarm key. */
  readonly swarm: string;
  /** This is null if the pod is ready. */
  readonly whyNotReady: string | null;
  readonly memoryKill: MemoryKill | null;
  readonly apiPort: number;
  readonly tokenSecret: string | null;
}

export function agentPodOf(pod: PodObject): AgentPod {
  const { name, labels, ownerReferences, creationTimestamp = "" } = pod.metadata;
  const variables = pod.spec.containers.flatMap(({ env = [] }) => env);
  const variable = (wanted: string) => variables.find((each) => each.name === wanted)?.value ?? "";
  const secret = (volume: string) => pod.spec.volumes?.find((each) => each.name === volume)?.secret?.secretName ?? null;
  return {
    name,
    workload: ownerReferences?.[0]?.name.replace(`-${labels?.["pod-template-hash"]}`, "") ?? name,
    node: pod.spec.nodeName ?? "",
    createdAt: creationTimestamp,
    swarm: `${variable("LOADSWARM_JOIN_DNS")} ${secret("swarm-key")}`,
    whyNotReady: whyNotReady(pod),
    memoryKill: memoryKillOf(pod),
    apiPort: Number(/:(\d+)$/.exec(variable("LOADSWARM_API"))?.[1] ?? DEFAULT_API_PORT),
    tokenSecret: secret("api-tokens"),
  };
}

interface MemoryKill {
  readonly atMs: number;
  readonly text: string;
}

/** Returns null unless the pod's agent last ended for lack of memory. It may have been started again since. */
function memoryKillOf({ spec, status }: PodObject): MemoryKill | null {
  const { state, lastState } = status?.containerStatuses?.find(({ name }) => name === "agent") ?? {};
  const { reason, finishedAt = "" } = state?.terminated ?? lastState?.terminated ?? {};
  if (reason !== "OOMKilled") return null;
  const limit = spec.containers.find(({ name }) => name === "agent")?.resources?.limits?.memory;
  const text = `killed for lack of memory${limit === undefined ? "" : ` with a limit of ${limit}`}`;
  return { atMs: Date.parse(finishedAt) || 0, text };
}

/** Returns null if the pod is ready. */
export function whyNotReady({ metadata, status = {} }: Pick<PodObject, "metadata" | "status">): string | null {
  const { phase, conditions = [], containerStatuses = [] } = status;
  if (metadata.deletionTimestamp !== undefined) return "Terminating";
  if (conditions.some((each) => each.type === "Ready" && each.status === "True")) return null;
  const waiting = containerStatuses.map(({ state }) => state?.waiting?.reason).find((reason) => reason !== undefined);
  const unscheduled = conditions.find((each) => each.type === "PodScheduled")?.reason;
  return waiting ?? unscheduled ?? (phase === undefined || phase === "Running" ? "not ready" : phase);
}

/**
 * Returns the swarm of the workload or pod named `wanted`. Without `wanted`, returns the only swarm, or null if no
 * agent is ready. @throws LoadswarmError USAGE
 */
export function chooseSwarm(pods: readonly AgentPod[], wanted: string | null, place: Place): string | null {
  const named = pods.filter(({ name, workload }) => wanted === null || wanted === name || wanted === workload);
  // Pods that are leaving or cannot start do not make the choice ambiguous.
  const ready = named.filter((pod) => pod.whyNotReady === null);
  const swarms = new Set((ready.length > 0 || wanted === null ? ready : named).map(({ swarm }) => swarm));
  if (swarms.size === 1 || (swarms.size === 0 && wanted === null)) return [...swarms][0] ?? null;
  const choices = Array.from(
    Map.groupBy(pods, ({ swarm }) => swarm).values(),
    ([first]) => `--to k8s://${place.namespace}/${swarmNameOf(first!, pods)}`,
  );
  const problem = swarms.size === 0 ? `has no workload or pod of agents named ${wanted}` : `has ${swarms.size} swarms`;
  throw usageError(`${placeText(place)} ${problem}`, `Choose a swarm: ${choices.join(" or ")}`);
}

/** Returns a name that selects the swarm of `pod` among all `pods`. */
function swarmNameOf({ name, workload, swarm }: AgentPod, pods: readonly AgentPod[]): string {
  return pods.some((other) => other.workload === workload && other.swarm !== swarm) ? name : workload;
}

/** A swarm in a namespace. `name` selects it in `k8s://NAMESPACE/NAME`. */
export interface FoundSwarm {
  readonly name: string;
  readonly isOfOneTest: boolean;
  readonly owner: string | undefined;
}

/** Returns the swarms that have an agent that may be sending load. The lasting swarms come first. */
export function swarmsOf(objects: readonly PodObject[]): FoundSwarm[] {
  const running = objects.filter(mayRun);
  const pods = running.map(agentPodOf);
  const swarms = Array.from(Map.groupBy(pods, ({ swarm }) => swarm).values(), (all): FoundSwarm => {
    const pod = all.find((each) => each.whyNotReady === null) ?? all[0]!;
    const { labels, annotations } = running[pods.indexOf(pod)]!.metadata;
    const test = testSwarmOf(labels?.[AGENT_LABEL] ?? null);
    return {
      name: test ?? swarmNameOf(pod, pods),
      isOfOneTest: test !== undefined,
      owner: annotations?.[OWNER_ANNOTATION],
    };
  });
  return swarms.sort((a, b) => Number(a.isOfOneTest) - Number(b.isOfOneTest));
}

/** A pod that is terminating or not ready may still send load, unless its containers have not started or have ended. */
export function mayRun({ status = {} }: Pick<PodObject, "metadata" | "status">): boolean {
  const { phase = "Running", containerStatuses = [] } = status;
  const isWaiting =
    containerStatuses.length > 0 && containerStatuses.every(({ state }) => state?.waiting !== undefined);
  return (phase === "Running" || phase === "Unknown") && !isWaiting;
}

/** Returns the labels that a workload's nodes must have, as KEY=VALUE. */
export function nodeLabelsOf({ spec }: Workload): string[] {
  return Object.entries(spec.template.spec.nodeSelector ?? {}).map(([key, value]) => `${key}=${value}`);
}

export function noAgent(workloads: readonly Workload[], place: Place): LoadswarmError {
  const workload = workloads.find(({ kind }) => kind === "DaemonSet") ?? workloads[0];
  return new NoAgentsError("UNREACHABLE", `${placeText(place)} has no pods of agents`, remedyFor(workload, place));
}

function remedyFor(workload: Workload | undefined, place: Place): string {
  if (workload === undefined)
    return `Check the namespace and the context, or start agents: ${loadswarmText(place, "up")}`;
  const name = `${workload.kind.toLowerCase()}/${workload.metadata.name}`;
  if (workload.spec.replicas === 0)
    return `The Deployment has no replicas: ${kubectlText(place, `scale ${name} --replicas=3`)}`;
  if (workload.status?.desiredNumberScheduled !== 0)
    return `See why none is created: ${kubectlText(place, `describe ${name}`)}`;
  const label = kubectlText(place, `label node NODE ${nodeLabelsOf(workload).join(" ")}`);
  return `The DaemonSet runs only on labelled nodes whose taints it tolerates: ${label}`;
}

export function noReadyAgent(pods: readonly AgentPod[], place: Place): LoadswarmError {
  const states = Array.from(
    Map.groupBy(pods, (pod) => pod.memoryKill?.text ?? pod.whyNotReady),
    ([why, { length }]) => `${length} ${why}`,
  );
  const hint = pods.some(({ memoryKill }) => memoryKill !== null)
    ? MEMORY_HINT
    : `Wait for the pods to start, or see what stops them: ${kubectlText(place, `describe pod ${pods[0]!.name}`)}`;
  return new LoadswarmError("UNREACHABLE", `no agent is ready in ${placeText(place)} (${states.join(", ")})`, hint);
}
