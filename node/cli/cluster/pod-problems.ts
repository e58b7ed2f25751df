// Says in the user's terms why the pods of a swarm do not come up.

import { type Fields, type KubeObject, PACKAGE } from "./objects.ts";

export interface Problem {
  readonly text: string;
  readonly hint: string;
  /** Waiting mends a problem that is not lasting, as when an autoscaler adds a node. */
  readonly isLasting: boolean;
  /** The last lines of this pod's log tell more. */
  readonly crashedPod?: string;
}

const PULL_FAILED = /^(ErrImagePull|ImagePullBackOff|InvalidImageName|ErrImageNeverPull)$/;
/** The scheduler's warnings are over once a pod has a node, and every agent fails a probe while it starts. */
const OF_A_NODE = /^(?!\d+\/\d+ nodes|\w+ probe )/;

/** `pods` are those of the current template, and `warnings` are the namespace's events of that type. */
export function problemOf(
  workloads: readonly KubeObject[],
  pods: readonly KubeObject[],
  warnings: readonly KubeObject[],
): Problem | null {
  const problems = [
    ...workloads.map((workload) => ofWorkload(workload, warnings)),
    ...pods.map((pod) => ofContainer(pod, warnings) ?? ofScheduling(pod)),
  ].filter((problem) => problem !== null);
  return problems.find(({ isLasting }) => isLasting) ?? problems[0] ?? null;
}

function lastWarning(object: KubeObject, warnings: readonly KubeObject[], message = /^/): string | undefined {
  return warnings
    .filter((event) => event["involvedObject"].uid === object.metadata["uid"] && message.test(event["message"]))
    .sort((a, b) => String(a["lastTimestamp"]).localeCompare(String(b["lastTimestamp"])))
    .at(-1)?.["message"];
}

function conditionOf({ status }: KubeObject, type: string): Fields | undefined {
  return status?.conditions?.find((condition: Fields) => condition["type"] === type);
}

/** A pod that the API server refuses never exists. A Deployment has a condition for that, and a DaemonSet an event. */
function ofWorkload(workload: KubeObject, warnings: readonly KubeObject[]): Problem | null {
  const { desiredNumberScheduled: desired, currentNumberScheduled: current } = workload["status"] ?? {};
  if (desired === 0) {
    const hint = "Label the nodes for the agents: kubectl label node NODE… loadswarm.io/pool=true";
    return {
      text: "no node has the label loadswarm.io/pool=true, or all that have it are tainted",
      hint,
      isLasting: true,
    };
  }
  const refusal: string | undefined =
    current < desired ? lastWarning(workload, warnings) : conditionOf(workload, "ReplicaFailure")?.["message"];
  if (refusal === undefined) return null;
  const reason = refusal.replace(/^.*? is forbidden: /, "");
  const [who, hint] = /exceeded quota|failed quota/.test(reason)
    ? ["a quota", "Ask for less with --agents, --cpu or --memory, or have the quota raised."]
    : /violates PodSecurity/.test(reason)
      ? [
          "Pod Security",
          "The agents meet the restricted standard, so ask the cluster's administrator what was added to them.",
        ]
      : [
          "the cluster",
          "Ask the cluster's administrator. The chart can set what a policy demands: see docs/kubernetes.md.",
        ];
  return { text: `${who} refuses the pods: ${reason}`, hint, isLasting: true };
}

function ofContainer(pod: KubeObject, warnings: readonly KubeObject[]): Problem | null {
  const { state, lastState, ready, image } =
    pod["status"]?.containerStatuses?.find(({ name }: Fields) => name === "agent") ?? {};
  if (PULL_FAILED.test(state?.waiting?.reason)) {
    const reason = lastWarning(pod, warnings, /^Failed to pull/) ?? state.waiting.message;
    const hint =
      `Build and push it: docker buildx build -t REGISTRY/IMAGE --push ${PACKAGE}\n` +
      "Give its name with --image, and a login for the registry with --pull-secret.";
    return { text: `the image ${image} cannot be pulled: ${reason}`, hint, isLasting: true };
  }
  const ended = ready ? undefined : (state?.terminated ?? (state?.waiting && lastState?.terminated));
  if (ended?.reason === "OOMKilled")
    return { text: "the agents run out of memory", hint: "Give them more with --memory.", isLasting: true };
  if (ended) {
    const hint =
      "Check that --image is loadswarm's, for the nodes' architecture, and with --locust the one that has Python.";
    const text = `the agents exit with code ${ended.exitCode}${ended.message ? `: ${ended.message}` : ""}`;
    return { text, hint, isLasting: true, crashedPod: pod.metadata.name };
  }
  // Volumes and networks often fail once while a node is busy.
  const reason = state?.waiting ? (state.waiting.message ?? lastWarning(pod, warnings, OF_A_NODE)) : undefined;
  if (reason === undefined) return null;
  return { text: `a node cannot start a pod: ${reason}`, hint: "Ask the cluster's administrator.", isLasting: false };
}

function ofScheduling(pod: KubeObject): Problem | null {
  const { reason, message = "" } = conditionOf(pod, "PodScheduled") ?? {};
  if (reason !== "Unschedulable") return null;
  const { cpu, memory } = pod["spec"].containers[0].resources.requests;
  const hasHostPort = pod["spec"].containers[0].ports?.some(({ hostPort }: Fields) => hostPort);
  return {
    text: `no node has room for another agent with ${cpu} CPU and ${memory} of memory: ${message.replace(/\.? (no new claims|preemption:).*/s, "")}`,
    hint: `Ask for less with --agents, --cpu or --memory, or add nodes.${hasHostPort ? " With --mesh node, a node holds one agent." : ""}`,
    isLasting: false,
  };
}
