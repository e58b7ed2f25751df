// Lists the Kubernetes nodes that should run an agent but do not, and says why.

import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { whyNotReady } from "../../client/kubernetes/pods.ts";
import { firstLines } from "../../summary/selection.ts";
import { isDown, isSelected, readNodes, taintAgainst } from "./nodes.ts";
import { type KubeObject, nameOf } from "./objects.ts";
import { type Observed, problemOfPod } from "./pod-problems.ts";

/** Limits the output to a screenful. There can be one reason per pod, because some reasons contain the pod's name. */
const MAX_REASONS = 10;
const MAX_NAMES = 20;

/** Resolves to one line per reason why nodes have no agent. `agents` are the pods that have joined the swarm. */
export async function missingAgents(
  kubectl: Kubectl,
  observed: Observed,
  agents: readonly KubeObject[],
): Promise<string[]> {
  const nodes = await readNodes(kubectl);
  const reasons = new Map<string, string>();
  for (const pod of observed.pods.filter((each) => !agents.includes(each)))
    reasons.set(nodeOf(pod) ?? nameOf(pod), reasonOf(pod, observed));
  const template = observed.workloads.find(({ kind }) => kind === "DaemonSet")?.["spec"].template.spec;
  const withAgent = new Set(agents.map(nodeOf));
  for (const node of nodes) {
    const { name } = node.metadata;
    const lacksAgent = template !== undefined && isSelected(node, template) && !withAgent.has(name);
    const taint = lacksAgent ? taintAgainst(node, template) : null;
    if (isDown(node) && (lacksAgent || reasons.has(name))) reasons.set(name, "the node is not ready");
    else if (taint !== null) reasons.set(name, `the node has a taint, which needs --toleration ${taint}`);
    else if (lacksAgent) reasons.getOrInsert(name, "the node has no pod yet");
  }
  const lines = Array.from(
    Map.groupBy([...reasons.keys()].sort(), (name) => reasons.get(name)),
    ([reason, names]) => `${firstLines(names, MAX_NAMES, "node").join(", ")}: ${reason}`,
  );
  return firstLines(lines, MAX_REASONS, "reason");
}

/** Returns the pod's node. Until a DaemonSet's pod is scheduled, the node's name is only in its node affinity. */
function nodeOf({ spec }: KubeObject): string | undefined {
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return spec.nodeName ?? terms?.[0]?.matchFields?.[0]?.values[0];
}

function reasonOf(pod: KubeObject, observed: Observed): string {
  const why = whyNotReady(pod);
  if (why === null)
    return observed.current.includes(pod) ? "its agent has not joined the swarm" : "its pod has not been replaced yet";
  const state = why === "ContainerCreating" ? "still pulling the image or starting" : why;
  return problemOfPod(pod, observed)?.text ?? `its pod is ${state}`;
}
