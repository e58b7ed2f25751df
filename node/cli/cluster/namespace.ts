// Finds out what a namespace holds, and what the user may do in it.

import { setTimeout as sleep } from "node:timers/promises";
import { kubectlText, loadswarmText, placeText } from "../../client/kubernetes/failures.ts";
import { type Kubectl, KubectlError } from "../../client/kubernetes/kubectl.ts";
import { LoadswarmError, invalidConfig } from "../../common/errors.ts";
import { isMadeByUp, type KubeObject, nameOf, someOf } from "./objects.ts";

/** The resource types that `up` creates. The text after the first dot is the API group. */
export const RESOURCES = [
  "serviceaccounts",
  "configmaps",
  "secrets",
  "services",
  "networkpolicies.networking.k8s.io",
  "deployments.apps",
  "daemonsets.apps",
  "poddisruptionbudgets.policy",
];

/** Objects that Kubernetes creates in every namespace. */
const OF_KUBERNETES = new Set(["serviceaccount/default", "configmap/kube-root-ca.crt"]);

/** Server-side apply avoids copying each object into an annotation. --force-conflicts overrides `kubectl scale`. */
export const APPLY = ["apply", "--server-side", "--force-conflicts", "--field-manager=loadswarm"];

/** The command gives up if no object has disappeared for this long. */
const GONE_WITHIN_MS = 120_000;

export type Right = readonly [verb: string, resource: string];

export async function list(kubectl: Kubectl, resources: readonly string[], ...flags: string[]): Promise<KubeObject[]> {
  return (await kubectl.get<{ items: KubeObject[] }>(resources.join(","), ...flags)).items;
}

/** Resolves to null if the namespace does not exist. If the user may not read it, `up` is assumed not to own it. */
export async function readNamespace(kubectl: Kubectl): Promise<KubeObject | null> {
  const name = kubectl.place.namespace;
  try {
    return await kubectl.find<KubeObject>("namespace", name);
  } catch (error) {
    if (error instanceof LoadswarmError && error.code === "UNAUTHORIZED")
      return { kind: "Namespace", metadata: { name } };
    throw error;
  }
}

/** Detects OpenShift, which gives each namespace a range of user ids and refuses pods with an id outside it. */
export async function assignsUserIds(kubectl: Kubectl): Promise<boolean> {
  return /^security\.openshift\.io\//m.test(await kubectl.run(["api-versions"]));
}

/** Checks with one kubectl call that the user has all of `rights`. @throws LoadswarmError UNAUTHORIZED */
export async function checkRights(kubectl: Kubectl, rights: readonly Right[]): Promise<void> {
  const reviews = rights.map(([verb, name]) => {
    const [, resource, group = "", subresource = ""] = /^(\w+)(?:\.(.+)|\/(.+))?$/.exec(name)!;
    const namespace = resource === "namespaces" ? "" : kubectl.place.namespace;
    const spec = { resourceAttributes: { verb, resource, group, subresource, namespace } };
    return { apiVersion: "authorization.k8s.io/v1", kind: "SelfSubjectAccessReview", spec };
  });
  const output = await send(
    kubectl,
    ["create", "--validate=false", '--output=jsonpath={.status.allowed}{"\\n"}'],
    reviews,
  );
  const answers = output.split("\n");
  const missing = rights.filter((_, i) => answers[i] !== "true").map((right) => right.join(" "));
  if (missing.length === 0) return;
  const more = missing.length > 3 ? `, and lack ${missing.length - 3} more rights` : "";
  throw new LoadswarmError(
    "UNAUTHORIZED",
    `you may not ${missing.slice(0, 3).join(" or ")} for ${placeText(kubectl.place)}${more}`,
    "Ask the cluster's administrator for an empty namespace in which you have the role admin. Nothing was changed.",
  );
}

/** Passes the objects to kubectl by file descriptor, because arguments or a file would expose keys to other users. */
export async function send(
  kubectl: Kubectl,
  args: readonly string[],
  items: readonly object[],
  hint = `Fix that, for the pods with --patch FILE, and run the command again, or remove the swarm: ${loadswarmText(kubectl.place, "down")}`,
): Promise<string> {
  try {
    return await kubectl.run(args, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  } catch (error) {
    if (!(error instanceof KubectlError && /^Error from server|is invalid|ValidationError/.test(error.reason)))
      throw error;
    // kubectl ends with advice about a flag of its own.
    const reason = error.reason.replace(/; if you choose to ignore.*/, "");
    const advice = reason.includes("exceeded quota") ? "Remove objects of that kind, or have the quota raised." : hint;
    throw invalidConfig(`the cluster refuses an object: ${reason}`, advice, error);
  }
}

/** Lets the API server check the patched workloads among `objects`, as only it knows every field. It stores nothing. */
export async function checkPatched(kubectl: Kubectl, objects: readonly KubeObject[]): Promise<void> {
  const workloads = objects.filter(({ kind }) => kind === "Deployment" || kind === "DaemonSet");
  const hint = "Correct the file of --patch. Nothing was changed.";
  const reasonOf = ({ cause }: Error): string => (cause instanceof KubectlError ? cause.reason : "");
  try {
    await send(kubectl, [...APPLY, "--dry-run=server"], workloads, hint);
  } catch (error) {
    if (!reasonOf(error as Error).includes("(NotFound)")) throw error;
    // The server checks values only in a namespace that exists. The rights and policies of `default` do not count.
    const moved = workloads.map((each) => ({ ...each, metadata: { ...each.metadata, namespace: "default" } }));
    await send(kubectl, ["create", "--namespace=default", "--dry-run=server"], moved, hint).catch((other: Error) => {
      if (/is invalid:\W+(metadata|spec)\./.test(reasonOf(other))) throw other;
    });
  }
}

/** Lists the objects in the namespace that `up` did not create. Objects that another object owns are left out. */
export async function objectsOfOthers(kubectl: Kubectl): Promise<KubeObject[]> {
  const names = await kubectl.run(["api-resources", "--namespaced", "--verbs=list,delete", "--output=name"]);
  const resources = names.split(/\s+/).filter((name) => name !== "" && !/^events(\.events\.k8s\.io)?$/.test(name));
  return (await list(kubectl, resources)).filter(
    (object) =>
      !isMadeByUp(object) && !object.metadata["ownerReferences"]?.length && !OF_KUBERNETES.has(nameOf(object)),
  );
}

/** For each kubectl, whether its `delete` has the flag --interactive. Older ones fail if they are given it. */
const canAsk = new WeakMap<Kubectl, Promise<boolean>>();

/**
 * Asks Kubernetes to delete objects, and does not wait for that. Flags override the defaults in the user's kuberc, with which
 * kubectl could ask a question that nobody sees, only pretend, or leave the pods. The caller still checks with `untilGone`.
 */
export async function remove(kubectl: Kubectl, ...args: readonly string[]): Promise<void> {
  const readHelp = async (): Promise<boolean> => (await kubectl.run(["delete", "--help"])).includes("--interactive");
  const noQuestion = (await canAsk.getOrInsertComputed(kubectl, readHelp)) ? ["--interactive=false"] : [];
  const flags = ["--wait=false", "--ignore-not-found", "--dry-run=none", "--cascade=background", ...noQuestion];
  await kubectl.run(["delete", ...args, ...flags]);
}

/** Each poll starts a kubectl and lists every pod, so a large swarm is polled less often. */
export function pollIntervalMs(pods: number): number {
  return Math.min(5000, Math.max(1500, 15 * pods));
}

/** Polls `find` until it returns no objects. `stalledMs` is the time since the last object disappeared. */
export async function untilGone(
  { place }: Kubectl,
  signal: AbortSignal,
  find: (stalledMs: number) => Promise<readonly KubeObject[]>,
): Promise<void> {
  let fewest = Infinity;
  for (let sinceMs = performance.now(); ; await sleep(pollIntervalMs(fewest), undefined, { signal })) {
    const left = await find(performance.now() - sinceMs);
    if (left.length === 0) return;
    if (left.length < fewest) sinceMs = performance.now();
    fewest = Math.min(fewest, left.length);
    if (performance.now() - sinceMs > GONE_WITHIN_MS) {
      const hint = `See why with \`${kubectlText(place, `describe ${nameOf(left[0]!)}`)}\`, and then run \`${loadswarmText(place, "down")}\` again.`;
      const message = `Kubernetes has not removed ${someOf(left)} within ${GONE_WITHIN_MS / 1000} s`;
      throw new LoadswarmError("UNREACHABLE", message, hint);
    }
  }
}
