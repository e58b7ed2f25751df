// Inspects Kubernetes nodes to find out why they cannot run an agent.

import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { list } from "./namespace.ts";
import { conditionOf, type Fields, type KubeObject } from "./objects.ts";

/** Matches the taints of a node that is cordoned or short of resources. Every DaemonSet tolerates these taints. */
const TOLERATED_BY_DAEMON_SETS = /^node\.kubernetes\.io\/(unschedulable|\w+-pressure)$/;

/** Resolves to an empty list if the user may not list nodes, which is the case for the `admin` role. */
export function readNodes(kubectl: Kubectl): Promise<KubeObject[]> {
  return list(kubectl, ["nodes"]).catch(() => []);
}

export function isDown(node: KubeObject): boolean {
  return conditionOf(node, "Ready")?.["status"] !== "True";
}

export function isSelected({ metadata }: KubeObject, { nodeSelector = {} }: Fields): boolean {
  return Object.entries(nodeSelector).every(([key, value]) => metadata.labels?.[key] === value);
}

/** Returns a taint that keeps the DaemonSet's pods off the node, formatted as a value for --toleration. */
export function taintAgainst(node: KubeObject, { tolerations = [] }: Fields): string | null {
  const isTolerated = ({ key, value = "", effect }: Fields): boolean =>
    effect === "PreferNoSchedule" ||
    TOLERATED_BY_DAEMON_SETS.test(key) ||
    tolerations.some(
      (each: Fields) =>
        each["key"] === key &&
        (each["effect"] ?? effect) === effect &&
        (each["operator"] === "Exists" || (each["value"] ?? "") === value),
    );
  const taint: Fields | undefined = node["spec"]?.taints?.find((each: Fields) => !isTolerated(each));
  return taint === undefined ? null : `${taint["key"]}${taint["value"] ? `=${taint["value"]}` : ""}:${taint["effect"]}`;
}
