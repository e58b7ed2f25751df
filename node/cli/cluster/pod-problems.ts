// Says in the user's terms why the pods of a swarm do not come up.

import { kubectlText, type Place } from "../../client/kubernetes/failures.ts";
import { nodeLabelsOf, type Workload } from "../../client/kubernetes/pods.ts";
import { shellWord } from "../../common/shell-word.ts";
import { PROGRAMS } from "../../tools/flags.ts";
import { isOnLaptop, loadImageText } from "./laptop.ts";
import { conditionOf, type Fields, type KubeObject, PACKAGE } from "./objects.ts";
import { POLICY_HINT } from "./pod-patch.ts";

/** The objects that one poll found in the namespace. */
export interface Observed {
  readonly place: Place;
  readonly workloads: readonly KubeObject[];
  /** The pods that are not terminating. */
  readonly pods: readonly KubeObject[];
  /** The subset of `pods` that were created from the current pod template. */
  readonly current: readonly KubeObject[];
  readonly events: readonly KubeObject[];
}

export interface Problem {
  readonly text: string;
  readonly hint: string;
  /** `up` gives up once the problem has lasted this long. Infinity if the problem may go away by itself. */
  readonly limitMs: number;
  /** Name of a crashed pod, whose last log lines are shown to the user. */
  readonly crashedPod?: string;
}

/** `up` fails only if a fatal problem lasts this long, because a registry may fail once and a status may be stale. */
const LASTING_MS = 10_000;
/** How long to wait for an autoscaler, which looks for unscheduled pods every 10 s and may wait to collect more. */
const AUTOSCALER_MS = 40_000;
/** The cluster autoscaler and Karpenter record these events for a pod when they add a node for it. */
const ADDS_NODE = /^(TriggeredScaleUp|Nominated)$/;
const PULL_FAILED = /^(ErrImagePull|ImagePullBackOff|InvalidImageName|ErrImageNeverPull)$/;
/**
 * Matches all pod warnings except two kinds. The scheduler's warnings are stale once the pod has a node, and failed
 * probes are normal during startup.
 */
const OF_A_NODE = /^(?!\d+\/\d+ nodes|\w+ probe )/;

/** Tells from the API server's reason who has refused a pod, and what helps. */
const REFUSERS = [
  [/failed quota/, "a quota", "Set what it asks for in the resources of the container agent, with --patch FILE."],
  [
    /exceeded quota.*(cpu|memory)=/,
    "a quota",
    "Ask for less with --agents, --cpu or --memory, or have the quota raised.",
  ],
  [/exceeded quota/, "a quota", "Ask for fewer pods with --agents, or have the quota raised."],
  [
    /violates PodSecurity/,
    "Pod Security",
    "The agents meet the restricted standard, so check your --patch, or ask the cluster's administrator what was added to them.",
  ],
  [/looking up service account/, "the cluster", "Make that service account, or name another in your --patch."],
  [/^/, "the cluster", POLICY_HINT],
] as const;

/** Returns the most important problem. A problem that affects at most `tolerated` pods does not make `up` fail. */
export function problemOf(observed: Observed, tolerated: number): Problem | null {
  const ofPods = observed.current.flatMap((pod) => problemOfPod(pod, observed) ?? []);
  const kinds = [...Map.groupBy(ofPods, ({ hint }) => hint).values()].sort((a, b) => b.length - a.length);
  const problems = [
    ...observed.workloads.flatMap((workload) => ofWorkload(workload, observed) ?? []),
    ...kinds.map((all) => (all.length > tolerated ? all[0]! : { ...all[0]!, limitMs: Infinity })),
  ];
  return problems.find(({ limitMs }) => limitMs < Infinity) ?? problems[0] ?? null;
}

export function problemOfPod(pod: KubeObject, observed: Observed): Problem | null {
  return ofImage(pod, observed) ?? ofContainer(pod, observed) ?? ofScheduling(pod, observed);
}

/** Returns true while an autoscaler adds a node for one of the pods. */
export function isScalingUp({ current, events }: Observed): boolean {
  const waiting = new Set(current.filter(({ spec }) => !spec.nodeName).map(({ metadata }) => metadata["uid"]));
  return events.some((event) => ADDS_NODE.test(event["reason"]) && waiting.has(event["involvedObject"].uid));
}

function lastWarning({ metadata }: KubeObject, { events }: Observed, message = /^/): string | undefined {
  return events
    .filter((event) => event["involvedObject"].uid === metadata["uid"])
    .filter((event) => event["type"] === "Warning" && message.test(event["message"]))
    .sort((a, b) => String(a["lastTimestamp"]).localeCompare(String(b["lastTimestamp"])))
    .at(-1)?.["message"];
}

function agentOf({ status }: KubeObject): Fields {
  return status?.containerStatuses?.find(({ name }: Fields) => name === "agent") ?? {};
}

/** Detects that pod creation was refused. A Deployment reports that in a condition, and a DaemonSet uses an event. */
function ofWorkload(workload: KubeObject, observed: Observed): Problem | null {
  const { desiredNumberScheduled: desired, currentNumberScheduled: current } = workload["status"] ?? {};
  if (desired === 0) {
    const labels = nodeLabelsOf(workload as unknown as Workload).join(" ");
    const label = kubectlText(observed.place, `label node NODE… ${labels}`);
    return {
      text: `no node has the label ${labels}, or all that have it are tainted`,
      hint: `Choose other nodes with --node-selector and --toleration, or label some: ${label}`,
      limitMs: LASTING_MS,
    };
  }
  const refusal: string | undefined =
    current < desired ? lastWarning(workload, observed) : conditionOf(workload, "ReplicaFailure")?.["message"];
  // Ignore the warning that a DaemonSet gives when it replaces a failed pod.
  if (refusal === undefined || refusal.startsWith("Found failed daemon pod")) return null;
  const reason = refusal.replace(/^.*? is forbidden: /, "");
  const [, who, hint] = REFUSERS.find(([pattern]) => pattern.test(reason))!;
  return { text: `${who} refuses the pods: ${reason}`, hint, limitMs: LASTING_MS };
}

/** The kubelet reports a failed pull in an event first, and in the pod's status some seconds later. */
function pullFailureOf(pod: KubeObject, observed: Observed): string | null {
  const { waiting } = agentOf(pod)["state"] ?? {};
  const isInStatus = PULL_FAILED.test(waiting?.reason);
  if (!isInStatus && waiting?.reason !== "ContainerCreating") return null;
  return lastWarning(pod, observed, /^Failed to pull/) ?? (isInStatus ? (waiting.message ?? waiting.reason) : null);
}

function ofImage(pod: KubeObject, observed: Observed): Problem | null {
  const reason = pullFailureOf(pod, observed);
  if (reason === null) return null;
  const { current, place } = observed;
  const { image } = pod["spec"].containers.find(({ name }: Fields) => name === "agent");
  const text = `the image ${image} cannot be pulled: ${reason}`;
  if (current.some((other) => agentOf(other)["imageID"])) {
    const hint = "Other nodes have pulled it, so the registry may limit the rate. The kubelet tries again.";
    return { text, hint, limitMs: Infinity };
  }
  // Give up only if most waiting pods fail to pull. A rate-limiting registry fails some pods but serves others.
  const waiting = current.filter((other) => agentOf(other)["state"]?.waiting);
  const failing = waiting.filter((other) => PULL_FAILED.test(agentOf(other)["state"].waiting.reason));
  return { text, hint: buildHint(place, image), limitMs: failing.length > waiting.length / 2 ? LASTING_MS : Infinity };
}

function buildHint(place: Place, image: string): string {
  const target = PROGRAMS.map(({ imageFlag }) => imageFlag.name).find((name) => new RegExp(`-${name}[:@]`).test(image));
  const source = `${target === undefined ? "" : `--target ${target} `}${shellWord(PACKAGE)}`;
  if (isOnLaptop(place)) {
    const commands = [`docker build -t ${image} ${source}`, loadImageText(place, image) ?? []].flat();
    return `Build it for this cluster, which needs no registry: ${commands.join(" && ")}`;
  }
  return (
    `Build and push it: docker buildx build -t REGISTRY/IMAGE --push ${source}\n` +
    "Give its name with --image, and a login for the registry with --pull-secret."
  );
}

function ofContainer(pod: KubeObject, observed: Observed): Problem | null {
  const { state, lastState, ready } = agentOf(pod);
  const ended = ready ? undefined : (state?.terminated ?? (state?.waiting && lastState?.terminated));
  if (ended?.reason === "OOMKilled")
    return {
      text: "the agents run out of memory and are killed (OOMKilled)",
      hint: "Give them more with --memory.",
      limitMs: LASTING_MS,
    };
  if (ended) {
    const hint =
      "Check that --image is loadswarm's and fits the nodes' architecture. With a flag such as --locust, it must contain that tool.";
    const text = `the agents exit with code ${ended.exitCode}${ended.message ? `: ${ended.message}` : ""}`;
    return { text, hint, limitMs: LASTING_MS, crashedPod: pod.metadata.name };
  }
  // Keep waiting on other errors, because volume and network setup often fail once on a busy node.
  const reason = state?.waiting ? (state.waiting.message ?? lastWarning(pod, observed, OF_A_NODE)) : undefined;
  if (reason === undefined) return null;
  return { text: `a node cannot start a pod: ${reason}`, hint: "Ask the cluster's administrator.", limitMs: Infinity };
}

function ofScheduling(pod: KubeObject, observed: Observed): Problem | null {
  const { reason, message = "" } = conditionOf(pod, "PodScheduled") ?? {};
  if (reason !== "Unschedulable") return null;
  const { cpu, memory } = pod["spec"].containers[0].resources.requests;
  const text = `no node has room for another agent with ${cpu} CPU and ${memory} of memory: ${message.replace(/\.? (no new claims|preemption:).*/s, "")}`;
  if (isScalingUp(observed)) return { text, hint: "An autoscaler is adding nodes.", limitMs: Infinity };
  const hasHostPort = pod["spec"].containers[0].ports?.some(({ hostPort }: Fields) => hostPort);
  return {
    text,
    hint: `Ask for less with --agents, --cpu or --memory, choose nodes with --toleration and --node-selector, or add nodes.${hasHostPort ? " With --mesh node, a node holds one agent." : ""}`,
    limitMs: AUTOSCALER_MS,
  };
}
